import type {
  BundleSource,
  ClusterConfig,
  Config,
  EventsConfig,
  PolicyBundleConfig,
  SecretsConfig,
  SinkConfig,
} from '#shared/deployment/config.ts'
import { AdmissionError, toAdmissionError } from '#shared/errors.ts'
import { valueAt } from '#shared/json/fields.ts'
import { isRecord } from '#shared/json.ts'
import { DEFAULT_WRITES_PER_MINUTE } from '#shared/limits/events.ts'
import type { ExceptionLimit } from '#shared/policy/compile/exception-limit.ts'
import { resolveKeyReference, resolveKmsKey } from '#shared/signature/keys/kms-reference.ts'
import { findLoginErrors, resolveLogin } from './logins.ts'
import { toSource } from './registry-credentials.ts'
import { checkControllerSecrets } from './schema/controller.ts'
import { checkPullSecrets } from './schema/pull-secrets.ts'
import { splitRetired } from './schema/retired.ts'
import { CONFIG, type ConfigDocument } from './schema/root.ts'
import { checkStoredVariables } from './schema/secrets.ts'
import { checkFields, type Issue } from './schema/values.ts'
import { checkVerifiedList } from './schema/verified-list.ts'
import { describeIssue, listErrors } from './schema-errors.ts'

/** The schema, with the checks that span its sections. */
const CHECKED_CONFIG = CONFIG.check(
  checkFields(checkKmsKeys),
  checkFields(checkEndpoints),
  checkFields(checkKubernetesSink),
  checkFields(checkControllerSecrets),
  checkFields(checkPullSecrets),
  checkFields(checkVerifiedList),
  checkFields(checkStoredVariables),
)

export interface ParsedConfig {
  config: Config
  /** `exceptions.maxDays`, which only the command line reads. */
  exceptionLimit: ExceptionLimit
  written: Written
}

/** What the file says, where `Config` does not show it. It is no part of a deployment. */
export interface Written {
  /** The retired keys that the file has, with their values. */
  retired: Record<string, unknown>
  /** The names of the clusters whose `pin` the reader chose. */
  clustersWithoutPin: string[]
}

/**
 * The Config of an untrusted record (parsed YAML or JSON). Throws `CONFIG_INVALID` with every bad path and its fix at
 * once, unknown keys included.
 */
export function parseConfig(input: unknown): Config {
  return parseWholeConfig(input).config
}

/** Like `parseConfig`, but also returns what is no part of a deployment. */
export function parseWholeConfig(input: unknown): ParsedConfig {
  // A command reads one config, so compiling the schema would cost more than it saves.
  const options = { error: describeIssue, reportInput: true, jitless: true }
  const { retired, rest } = splitRetired(input)
  const { data: document, error } = CHECKED_CONFIG.safeParse(rest, options)
  const config = document && toConfig(document)
  const errors = config ? findLoginErrors(config) : listErrors(error?.issues ?? [])
  if (config && errors.length === 0) {
    const maxDays = document.exceptions?.maxDays
    const clustersWithoutPin = document.clusters
      .filter(({ pin = document.pin }) => pin === undefined)
      .map(({ name }) => name)
    return {
      config,
      exceptionLimit: maxDays === undefined ? {} : { maxExceptionDays: maxDays },
      written: { retired, clustersWithoutPin },
    }
  }
  const lines = errors.map(({ path, message }) => `${path}: ${message}`)
  throw new AdmissionError('CONFIG_INVALID', `invalid config:\n${lines.join('\n')}`, { errors })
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
  const additional = valueAt(document, 'kms', 'additionalKeys')
  const references = [
    ...['outcomes', 'policyBundle'].map((section) => ({
      path: [section, 'key', 'kms'],
      reference: valueAt(document, section, 'key', 'kms'),
    })),
    ...(Array.isArray(additional) ? additional : []).map((reference: unknown, index) => ({
      path: ['kms', 'additionalKeys', index],
      reference,
    })),
  ]
  return references.flatMap(({ path, reference }) => {
    // The schema reports a scheme that this field does not take.
    const schemes = path[0] === 'policyBundle' ? /^(?:aws|azure|gcp)kms:\/\// : /^awskms:\/\//
    if (typeof reference !== 'string' || !schemes.test(reference)) return []
    try {
      resolveKeyReference(reference, settings)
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

/** Checks that the `kubernetes` sink and the clusters' logins for it go together. */
function checkKubernetesSink({ clusters: listed, events }: Record<string, unknown>): Issue[] {
  const [clusters = [], sinks = []] = [listed, valueAt(events, 'sinks')].map((list): unknown[] =>
    Array.isArray(list) ? list : [],
  )
  const [first, ...more] = [...sinks.keys()].filter(
    (index) => valueAt(sinks[index], 'kind') === 'kubernetes',
  )
  const issues: Issue[] = []
  const add = (message: string, ...path: (string | number)[]) => issues.push({ path, message })
  for (const index of more) add('only one kubernetes sink is allowed', 'events', 'sinks', index)
  const ofPolicies = clusters.map((cluster) => valueAt(cluster, 'api', 'tokenEnv'))
  for (const [index, cluster] of clusters.entries()) {
    if (valueAt(cluster, 'events') === undefined) continue
    if (first === undefined)
      add('has no effect: add `kind: kubernetes` to events.sinks', 'clusters', index, 'events')
    const variable = valueAt(cluster, 'events', 'tokenEnv')
    if (variable === undefined || !ofPolicies.includes(variable)) continue
    const message = 'is also an api.tokenEnv, which policies use: give the sink a login of its own'
    add(message, 'clusters', index, 'events', 'tokenEnv')
  }
  if (first === undefined) return issues
  if (clusters.every((cluster) => valueAt(cluster, 'events') === undefined))
    add('this sink has no login to any cluster: set clusters[].events', 'events', 'sinks', first)
  const phases = valueAt(events, 'phases')
  if (Array.isArray(phases) && !phases.includes('validate'))
    add('must include validate, which the kubernetes sink reports on', 'events', 'phases')
  return issues
}

function toConfig(document: ConfigDocument): Config {
  const { key, ...outcomes } = document.outcomes
  const { credentials, ...registries } = document.registries
  const { policyBundle, pin, secrets, exceptions, ...rest } = document
  return {
    ...rest,
    ...(exceptions && withoutMaxDays(exceptions)),
    outcomes: {
      ...outcomes,
      key:
        key.kms === undefined
          ? { kind: 'secrets', secrets: key.secrets ?? [] }
          : { kind: 'kms', key: resolveKmsKey(key.kms, document.kms) },
    },
    registries: { ...registries, credentials: credentials.map(toSource) },
    ...(secrets && { secrets: toSecrets(secrets, document.kms.region) }),
    events: toEvents(document.events),
    ...(policyBundle && { policyBundle: toPolicyBundle(policyBundle) }),
    clusters: document.clusters.map((cluster) => ({
      pin: pin ?? choosePin(cluster),
      ...toCluster(cluster),
    })),
  }
}

/** Without a digest map, the verified list admits only Pods whose templates have digests. */
function choosePin({ replacements }: Pick<ClusterConfig, 'replacements'>): 'workloads' | 'pods' {
  return replacements && !replacements.tags ? 'workloads' : 'pods'
}

/** `maxDays` is no part of a deployment, so that setting it changes no hash. */
function withoutMaxDays({
  maxDays,
  ...exceptions
}: NonNullable<ConfigDocument['exceptions']>): Pick<Config, 'exceptions'> {
  return maxDays !== undefined && Object.keys(exceptions).length === 0 ? {} : { exceptions }
}

function toCluster(document: ConfigDocument['clusters'][number]): ClusterConfig {
  const { imageReview, api, events, pullSecrets, controller, ...cluster } = document
  return {
    ...cluster,
    ...(api && { api: resolveLogin(api, cluster) }),
    ...(events && { events: resolveLogin(events, cluster) }),
    ...(pullSecrets && { pullSecrets: resolveLogin(pullSecrets, cluster) }),
    ...(controller && { controller: resolveLogin(controller, cluster) }),
    ...(imageReview && { imageReview: imageReview === true ? {} : imageReview }),
    timeouts: cluster.timeouts ?? {},
  }
}

function toSecrets(
  { variables, region: named, ...ages }: NonNullable<ConfigDocument['secrets']>,
  kmsRegion: string | undefined,
): SecretsConfig {
  return {
    ...ages,
    variables: Object.entries(variables).map(([name, { secretsManager, parameter = '', key }]) => {
      const id = secretsManager ?? parameter
      const region = id.startsWith('arn:') ? id.split(':')[3] : (named ?? kmsRegion)
      const service = secretsManager === undefined ? 'ssm' : 'secretsmanager'
      return { name, service, id, ...(region && { region }), ...(key && { key }) }
    }),
  }
}

type Entry = ConfigDocument['events']['sinks'][number]

function toEvents(events: ConfigDocument['events']): EventsConfig {
  return { ...events, sinks: events.sinks.map(toSink) }
}

function toSink(entry: Entry): SinkConfig {
  const { url = '', bus = '', region, source, format, headers, kind } = entry
  if (kind === 'kubernetes') {
    const { reports = 'auto', perMinute = DEFAULT_WRITES_PER_MINUTE } = entry
    return { kind, reports, perMinute }
  }
  if (kind === 'http') {
    return { kind, url, format: format ?? 'ndjson', headers: headers ?? [] }
  }
  return { kind, bus, ...(region !== undefined && { region }), source: source ?? 'countersign' }
}

type Document = NonNullable<ConfigDocument['policyBundle']>

function toPolicyBundle(document: Document): PolicyBundleConfig {
  const { url, s3, region, endpoint, r2, key, ...rest } = document
  const { kms, file = '' } = key
  return {
    source: getSource({ url, s3, region, endpoint, r2 }),
    key: kms === undefined ? { file } : { kms },
    ...rest,
  }
}

function getSource({
  url = '',
  s3,
  region,
  endpoint,
  r2,
}: { [K in 'url' | 's3' | 'region' | 'endpoint' | 'r2']: Document[K] }): BundleSource {
  if (r2 !== undefined) return { kind: 'r2', ...r2 }
  const [, bucket, key] = /^s3:\/\/([^/]+)\/(.+)$/.exec(s3 ?? '') ?? []
  if (bucket === undefined || key === undefined) return { kind: 'url', url }
  return {
    kind: 's3',
    bucket,
    key,
    ...(region !== undefined && { region }),
    ...(endpoint !== undefined && { endpoint }),
  }
}
