import type { Config } from '#functions/deployment/config.ts'
import { AdmissionError, toAdmissionError } from '#shared/errors.ts'
import { isRecord } from '#shared/json.ts'
import { resolveKmsKey } from '#shared/signature/keys/kms-reference.ts'
import { toEvents } from './events.ts'
import { toPolicyBundle } from './policy-bundle.ts'
import { toSource } from './registry-logins.ts'
import { CONFIG, type ConfigDocument } from './schema/root.ts'
import { checkFields, type Issue } from './schema/values.ts'
import { describeIssue, listErrors } from './schema-errors.ts'

/** The schema, with the checks that span its sections. */
const CHECKED_CONFIG = CONFIG.check(checkFields(checkKmsKeys), checkFields(checkEndpoints))

/**
 * The Config of an untrusted record (parsed YAML or JSON). Throws `CONFIG_INVALID` with every bad path and its fix at
 * once, unknown keys included.
 */
export function parseConfig(input: unknown): Config {
  // A command reads one config, so compiling the schema would cost more than it saves.
  const options = { error: describeIssue, reportInput: true, jitless: true }
  const result = CHECKED_CONFIG.safeParse(input, options)
  if (result.success) return toConfig(result.data)
  const errors = listErrors(result.error.issues)
  const lines = errors.map(({ path, message }) => `${path}: ${message}`)
  throw new AdmissionError('CONFIG_INVALID', `invalid config:\n${lines.join('\n')}`, { errors })
}

/** The value at a path of a document that may have any shape. */
function valueAt(document: unknown, ...path: string[]): unknown {
  return path.reduce((value, key) => (isRecord(value) ? value[key] : undefined), document)
}

/** Checks that the config's own KMS key references resolve with its `kms` settings. */
function checkKmsKeys(document: Record<string, unknown>): Issue[] {
  const region = valueAt(document, 'kms', 'region')
  const endpoints = valueAt(document, 'kms', 'endpoints')
  const settings = {
    ...(typeof region === 'string' && { region }),
    ...(Array.isArray(endpoints) && {
      endpoints: endpoints.filter((each) => typeof each === 'string'),
    }),
  }
  return ['outcomes', 'policyBundle'].flatMap((section) => {
    const path = [section, 'key', 'kms']
    const reference = valueAt(document, ...path)
    if (typeof reference !== 'string' || !reference.startsWith('awskms://')) return []
    try {
      resolveKmsKey(reference, settings)
      return []
    } catch (thrown) {
      return [{ path, message: toAdmissionError(thrown, 'the key').message }]
    }
  })
}

/** Checks that each cluster with `imageReview` has an endpoint for that function. */
function checkEndpoints({ clusters, endpoint: common }: Record<string, unknown>): Issue[] {
  const issues = new Map<string, Issue>()
  for (const [index, cluster] of (Array.isArray(clusters) ? clusters : []).entries()) {
    const own = valueAt(cluster, 'webhooks', 'endpoint')
    const endpoint = own ?? common
    const path = own === undefined ? ['endpoint'] : ['clusters', index, 'webhooks', 'endpoint']
    const isMissing = isRecord(endpoint) && !('imageReview' in endpoint)
    if (!valueAt(cluster, 'imageReview') || !isMissing || issues.has(path.join())) continue
    const message = `has no imageReview, which clusters[${index}].imageReview requires: add the URL of that function`
    issues.set(path.join(), { path, message })
  }
  return [...issues.values()]
}

function toConfig(document: ConfigDocument): Config {
  const { key, ...outcomes } = document.outcomes
  const { credentials, ...registries } = document.registries
  const { policyBundle, pin, ...rest } = document
  return {
    ...rest,
    outcomes: {
      ...outcomes,
      key:
        key.kms === undefined
          ? { kind: 'secrets', secrets: key.secrets ?? [] }
          : { kind: 'kms', key: resolveKmsKey(key.kms, document.kms) },
    },
    registries: { ...registries, credentials: credentials.map(toSource) },
    events: toEvents(document.events),
    ...(policyBundle && { policyBundle: toPolicyBundle(policyBundle) }),
    clusters: document.clusters.map(({ imageReview, ...cluster }) => ({
      ...(pin && { pin }),
      ...cluster,
      ...(imageReview && { imageReview: imageReview === true ? {} : imageReview }),
      timeouts: cluster.timeouts ?? {},
    })),
  }
}
