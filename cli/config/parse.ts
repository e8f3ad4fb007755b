import type { ClusterConfig, Config, HttpConfig } from '#functions/deployment/config.ts'
import { parseRange } from '#functions/door/address.ts'
import { AdmissionError, type Fault, toAdmissionError } from '#shared/errors.ts'
import { resolveKmsKey } from '#shared/signature/keys/kms-reference.ts'
import { sinkFaults, toEvents } from './events.ts'
import { checkSchema, type Formats } from './json-schema.ts'
import { policyBundleFaults, toPolicyBundle } from './policy-bundle.ts'
import { providerFaults, toSource } from './registry-logins.ts'
import { isEndpoint } from './schema/endpoint.ts'
import { CONFIG_SCHEMA, type ConfigDocument } from './schema/root.ts'
import { isMirror, mirrorOf } from './trust/mirror.ts'

/**
 * The Config of an untrusted record (parsed YAML or JSON). Throws `CONFIG_INVALID` with every bad path and its fix at
 * once, unknown keys included.
 */
export function parseConfig(input: unknown): Config {
  const { value, faults } = checkSchema(CONFIG_SCHEMA, input, FORMATS)
  const all = [
    ...faults,
    ...keyFaults(value),
    ...endpointFaults(value),
    ...cacheTtlFaults(value),
    ...mirrorFaults(value),
    ...metadataFaults(value),
    ...providerFaults(value?.registries?.credentials),
    ...sinkFaults(value?.events?.sinks),
    ...policyBundleFaults(value?.policyBundle),
  ]
  if (all.length > 0) {
    const lines = all.map(({ path, message }) => `${path}: ${message}`)
    throw new AdmissionError('CONFIG_INVALID', `invalid config:\n${lines.join('\n')}`, {
      faults: all,
    })
  }
  return toConfig(value)
}

const RFC3339 = /^(\d{4})-(\d{2})-(\d{2})T\d{2}:\d{2}:\d{2}(\.\d+)?(Z|[+-]\d{2}:\d{2})$/

/** Also checks the day, because `Date` rolls 30 February over into March. */
function isTime(text: string): boolean {
  const [, year, month, day] = RFC3339.exec(text)?.map(Number) ?? []
  if (year === undefined || month === undefined || Number.isNaN(Date.parse(text))) return false
  return new Date(Date.UTC(year, month - 1, day)).getUTCDate() === day
}

const FORMATS: Formats = {
  endpoint: isEndpoint,
  'ip-range': (text) => parseRange(text) !== undefined,
  mirror: isMirror,
  'date-time': isTime,
}

/** Checks that the config's own KMS key references resolve with its `kms` settings. */
function keyFaults(document: ConfigDocument | null | undefined): Fault[] {
  return [
    ...keyFault('outcomes.key.kms', document?.outcomes?.key?.kms, document),
    ...keyFault('policyBundle.key.kms', document?.policyBundle?.key?.kms, document),
  ]
}

function keyFault(
  path: string,
  // Runs on documents with other faults too, whose parts may be anything.
  reference: unknown,
  document: ConfigDocument | null | undefined,
): Fault[] {
  if (typeof reference !== 'string' || !reference.startsWith('awskms://')) return []
  try {
    const { region, endpoints } = document?.kms ?? {}
    resolveKmsKey(reference, {
      ...(typeof region === 'string' && { region }),
      ...(Array.isArray(endpoints) && { endpoints: endpoints.map(String) }),
    })
    return []
  } catch (thrown) {
    return [{ path, message: toAdmissionError(thrown, 'the key').message }]
  }
}

/** A cluster with `imageReview` needs an endpoint for that function. */
function endpointFaults(document: ConfigDocument | null | undefined): Fault[] {
  // Runs on documents with other faults too, whose parts may be anything.
  const clusters: unknown = document?.clusters
  const faults = new Map<string, Fault>()
  for (const [index, cluster] of (Array.isArray(clusters) ? clusters : []).entries()) {
    const own: unknown = cluster?.webhooks?.endpoint
    const endpoint = own ?? document?.endpoint
    const path = own === undefined ? 'endpoint' : `clusters[${index}].webhooks.endpoint`
    const lacks = typeof endpoint === 'object' && endpoint !== null && !('imageReview' in endpoint)
    if (!cluster?.imageReview || !lacks || faults.has(path)) continue
    const message = `has no imageReview, which clusters[${index}].imageReview asks for: add the URL of that function`
    faults.set(path, { path, message })
  }
  return [...faults.values()]
}

/** The API server rejects an ImagePolicyWebhook cache TTL of exactly one second. */
function cacheTtlFaults(document: ConfigDocument | null | undefined): Fault[] {
  // Runs on documents with other faults too, whose parts may be anything.
  const clusters: unknown = document?.clusters
  if (!Array.isArray(clusters)) return []
  return clusters.flatMap((cluster: Partial<ClusterConfig> | null, index) =>
    (['allowTTLSeconds', 'denyTTLSeconds'] as const).flatMap((key) =>
      cluster?.imageReview?.[key] === 1
        ? [
            {
              path: `clusters[${index}].imageReview.${key}`,
              message: 'API servers do not start with 1: say 2 or more, or 0 to keep nothing',
            },
          ]
        : [],
    ),
  )
}

/**
 * Finds duplicates that `x-uniqueKeys` misses: an absent mirror means the public-good one, and a
 * trailing slash is insignificant.
 */
function mirrorFaults(document: ConfigDocument | null | undefined): Fault[] {
  const entries: unknown = document?.trust
  if (!Array.isArray(entries)) return []
  const mirrors = entries.map((entry) => {
    const mirror: unknown = entry?.mirror
    return mirror === undefined || typeof mirror === 'string' ? mirrorOf(mirror) : undefined
  })
  return mirrors.flatMap((mirror, index) => {
    const first = mirrors.indexOf(mirror)
    if (mirror === undefined || first === index) return []
    const message = `is for the same mirror as trust[${first}]: keep the one whose trusted root counts`
    return [{ path: `trust[${index}]`, message }]
  })
}

/** Cloud metadata services, which hand out the machine's credentials. Kyverno blocks them too. */
const METADATA_HOST =
  /^(169\.254\.\d+\.\d+|metadata\.google\.internal|\[fd00:ec2::254\]|\[fe80:.*\])(:\d+)?$/

function metadataFaults(document: ConfigDocument | null | undefined): Fault[] {
  const http: unknown = document?.http
  return (['allow', 'plainHttp'] as const).flatMap((key) => {
    // Runs on documents with other faults too, whose parts may be anything.
    const hosts: unknown = (http as Partial<HttpConfig> | null | undefined)?.[key]
    return (Array.isArray(hosts) ? hosts : []).flatMap((host, index) =>
      METADATA_HOST.test(String(host))
        ? [
            {
              path: `http.${key}[${index}]`,
              message: 'gives out credentials of the machine: no policy may ask it',
            },
          ]
        : [],
    )
  })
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
