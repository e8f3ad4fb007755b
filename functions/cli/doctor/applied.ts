import { readText } from '#functions/disk/read.ts'
import { namedPolicies } from '#functions/door/named-policies.ts'
import { AdmissionError, toAdmissionError } from '#shared/errors.ts'
import { getOwn, isJsonObject, type JsonValue } from '#shared/json.ts'
import { parseJsonOrYaml } from '#shared/yaml.ts'
import type { AppliedWebhook } from './types.ts'

const KINDS: readonly unknown[] = ['MutatingWebhookConfiguration', 'ValidatingWebhookConfiguration']
/** Matches the end of a Countersign webhook URL; the endpoint may add a path prefix. */
const ROUTE = /\/v1\/([^/]+)\/[^/]+\/(n?ivpol)\/(mutate|validate)(?:\/.*)?$/

/**
 * Reads this cluster's Countersign webhooks from a file of webhook configurations or Lists of them.
 * Throws `CONFIG_INVALID` for any other content: the empty file that a failed kubectl leaves must
 * not look like a cluster without webhooks.
 */
export async function readApplied(file: string, cluster: string): Promise<AppliedWebhook[]> {
  const documents = documentsOf(file, (await readText(file, 'CONFIG_INVALID')).text)
  const objects = documents.flatMap((document) => listAt(document, 'items') ?? [document])
  const configurations = objects.filter((object) => KINDS.includes(at(object, 'kind')))
  const isEmptyList = documents.length > 0 && objects.length === 0
  if (configurations.length === 0 && !isEmptyList) {
    const message = `--applied ${file}: expected what \`kubectl get validatingwebhookconfigurations,mutatingwebhookconfigurations -o yaml\` prints`
    throw new AdmissionError('CONFIG_INVALID', message)
  }
  return configurations
    .flatMap((configuration) => listAt(configuration, 'webhooks') ?? [])
    .flatMap((webhook) => callOf(at(webhook, 'clientConfig'), cluster) ?? [])
}

function documentsOf(file: string, text: string): JsonValue[] {
  try {
    return parseJsonOrYaml(text)
  } catch (cause) {
    // Report only the position: the parser's message could quote a URL with the token.
    const place = toAdmissionError(cause, 'reading').faults[0]?.path ?? '1:1'
    const message = `--applied ${file}: neither YAML nor JSON at ${place}`
    throw new AdmissionError('CONFIG_INVALID', message, { cause })
  }
}

function callOf(clientConfig: JsonValue | undefined, cluster: string): AppliedWebhook | undefined {
  const called = at(clientConfig, 'url') ?? at(at(clientConfig, 'service'), 'path')
  const [path, caller, scope, phase] = (typeof called === 'string' && ROUTE.exec(called)) || []
  if (path === undefined || caller !== cluster) return undefined
  return {
    scope: scope === 'ivpol' ? 'ivpol' : 'nivpol',
    isValidating: phase === 'validate',
    names: namedPolicies(path),
  }
}

function at(value: JsonValue | undefined, key: string): JsonValue | undefined {
  return isJsonObject(value) ? getOwn(value, key) : undefined
}

function listAt(value: JsonValue, key: string): JsonValue[] | undefined {
  const list = at(value, key)
  return Array.isArray(list) ? list : undefined
}
