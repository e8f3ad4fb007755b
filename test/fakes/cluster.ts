import { buildReportDocuments } from '#cli/commands/report/documents.ts'
import { isEvent } from '#cli/commands/report/event-guard.ts'
import { Fold } from '#cli/commands/report/fold.ts'
import { getCluster } from '#cli/commands/test/requests.ts'
import { hashToken } from '#cli/common/logins/token.ts'
import { getUrlHashes } from '#cli/common/webhooks/url-hashes.ts'
import { parseConfig } from '#cli/config/parse.ts'
import { type Admission, createApiServer } from '#cli/emulators/apiserver/server.ts'
import { createDevCertificates, type DevCertificates } from '#cli/emulators/tls.ts'
import type { Submission } from '#cli/http/submission.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import { tryParseJson } from '#shared/json/try-parse.ts'
import { isJsonObject, type JsonObject } from '#shared/json.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import type { PolicyFile } from '#shared/policy/document/options.ts'
import { ANY_REACH, isImagePolicy, type PolicyError } from '#shared/policy/types.ts'
import type { FetchPort } from '#shared/ports.ts'
import { parseYaml } from '#shared/yaml.ts'
import { RESOURCES } from './cluster-store.ts'
import type { Functions, Runtime } from './runtime.ts'

const TOKEN = 'tokentokentokentokentokentoken22'
const API_SERVER = 'kubernetes.example.com'
const ENV = { SEAL: Buffer.alloc(32, 7).toString('base64'), KUBERNETES: 'a-token' }

export interface ClusterOptions {
  /** Documents of policies and exceptions. */
  files: readonly PolicyFile[]
  /** Skip documents of other kinds instead of reporting them. */
  ignoreOtherKinds?: true
  /** The default namespace of objects and namespaced documents. */
  namespace: string
  /** What is in the cluster already. */
  existing?: readonly JsonObject[]
  /** Reaches registries. */
  fetch: FetchPort
  /** JSON of the root that stands for Sigstore's public-good instance. */
  trustedRoot?: string
  runtime: Runtime
  /** Config fields that extend or override the defaults. */
  config?: object
  /** Webhook names as denials show them, and optionally the only policy to evaluate. */
  webhooks?: { mutating?: string; validating?: string; policy?: string }
}

/** A fake cluster: created objects pass through both functions and are stored if admitted. */
export interface Cluster {
  create(submission: Submission, webhooks?: ClusterOptions['webhooks']): Promise<Admission>
  /** The stored objects, `existing` ones first. */
  readonly stored: readonly JsonObject[]
  /** Policy reports built from the functions' log, once `areAwaited` holds or the log ends. */
  reports(areAwaited: (reports: JsonObject[]) => boolean): Promise<JsonObject[]>
  close(): Promise<void>
}

/** A cluster with both functions behind TLS, or the errors of its policies. */
export async function createCluster(
  options: ClusterOptions,
): Promise<{ cluster: Cluster; errors: [] } | { errors: readonly PolicyError[] }> {
  const { fetch, namespace, runtime, trustedRoot } = options
  const { now } = runtime
  const loaded = await loadPolicies(options.files, {
    defaultNamespace: namespace,
    exceptions: ANY_REACH,
    ignoreOtherKinds: options.ignoreOtherKinds === true,
    now: now(),
    ...(trustedRoot !== undefined && { trustedRoot: () => trustedRoot }),
  })
  if (loaded.errors.length > 0) return { errors: loaded.errors }
  const config = parseConfig({
    policies: 'policies',
    endpoint: 'https://admission.example.com',
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
    events: { log: true },
    // Kyverno pins templates too, and its cases expect that.
    pin: 'workloads',
    clusters: [
      {
        name: 'prod',
        tokens: [await hashToken(TOKEN)],
        api: { server: `https://${API_SERVER}`, tokenEnv: 'KUBERNETES' },
      },
    ],
    ...options.config,
  })
  const deployment = await createDeployment(config, loaded.policies)
  const hashes = await getUrlHashes(deployment)
  const stored = [...(options.existing ?? [])]
  const outside: FetchPort = async (url, init) =>
    new URL(url).host === API_SERVER ? answerAsApiServer(stored, url) : fetch(url, init)
  const tls = await certificates()
  // Started with the first request: building takes a while, and many cases only load their policies.
  let functions: Promise<Functions> | undefined
  const isNamespaced = loaded.policies.some((policy) => policy.namespace !== undefined)
  const isValidating = loaded.policies.length > 0 && !loaded.policies.some(isImagePolicy)
  // The mutate function has no route for ValidatingPolicies, and finds no policy on its own.
  const scope = (verb: string) =>
    `${isNamespaced ? 'n' : ''}${isValidating && verb === 'validate' ? 'vpol' : 'ivpol'}`
  const webhook = (
    verb: 'mutate' | 'validate',
    { origins }: Functions,
    name: string,
    policy?: string,
  ) => ({
    name,
    url: `${origins[verb]}/v1/prod/${TOKEN}/${scope(verb)}/${verb}${policy ? `/${policy}/${hashes}` : ''}`,
    timeoutSeconds: 20,
    failurePolicy: 'Fail' as const,
  })
  return {
    errors: [],
    cluster: {
      stored,
      async create(submission, webhooks = options.webhooks ?? {}) {
        const { mutating = 'mutate.countersign.dev', validating = 'validate.countersign.dev' } =
          webhooks
        functions ??= runtime.start(deployment, { env: ENV, fetch: outside, tls })
        const server = createApiServer({
          ca: tls.ca,
          mutating: webhook('mutate', await functions, mutating, webhooks.policy),
          validating: webhook('validate', await functions, validating, webhooks.policy),
          now,
          objects: stored.filter(({ kind }) => kind === 'CustomResourceDefinition'),
        })
        try {
          const object = submission.object && inNamespace(submission.object, namespace)
          const admission = await server.admit({ ...submission, object })
          if (admission.allowed && admission.object !== null) stored.push(admission.object)
          return admission
        } finally {
          server.close()
        }
      },
      async reports(areAwaited) {
        const lines = await (await functions)?.logged((some) => areAwaited(reportsIn(some)))
        return reportsIn(lines ?? [])
      },
      close: async () => (await functions)?.close(),
    },
  }
}

function reportsIn(lines: readonly string[]): JsonObject[] {
  const fold = new Fold()
  const records: unknown[] = lines.map((line) => tryParseJson(line.slice(line.indexOf('{'))))
  for (const event of records.filter(isEvent)) fold.add(event)
  return [...buildReportDocuments('policyreport', fold.results())].flatMap((text) =>
    parseYaml(text).filter(isJsonObject),
  )
}

let made: Promise<DevCertificates> | undefined

/** Generated once per process, since that takes longer than a test case. */
function certificates(): Promise<DevCertificates> {
  made ??= createDevCertificates({ hosts: ['127.0.0.1'] })
  return made
}

/** An object as kubectl submits it in a context with this namespace. */
export function inNamespace(object: JsonObject, namespace: string): JsonObject {
  const metadata = isJsonObject(object.metadata) ? object.metadata : {}
  if (object.kind === 'Namespace') return object
  return { ...object, metadata: { ...metadata, namespace: metadata.namespace ?? namespace } }
}

/** An API server's response to a GET, given these objects. */
async function answerAsApiServer(stored: readonly JsonObject[], url: string): Promise<Response> {
  const { pathname, searchParams } = new URL(url)
  const resources = RESOURCES.filter(
    ({ apiVersion }) => pathname.replace(/^\/apis?\//, '') === apiVersion,
  )
  if (resources.length > 0)
    return Response.json({
      kind: 'APIResourceList',
      groupVersion: resources[0]!.apiVersion,
      resources,
    })
  const [, group, namespace = '', resource = '', name] =
    /^\/(api\/v1|apis\/[^/]+\/[^/]+)(?:\/namespaces\/([^/]+)(?=\/))?\/([^/]+)(?:\/([^/]+))?$/.exec(
      pathname,
    ) ?? []
  const apiVersion = (group ?? '').replace(/^apis?\//, '')
  const session = getCluster(stored).session({
    signal: new AbortController().signal,
    limit: (run) => run(),
    onRequest: () => undefined,
    onBytes: () => undefined,
  })
  const place = { apiVersion, resource, namespace }
  if (name === undefined) {
    const labels = Object.fromEntries(
      (searchParams.get('labelSelector') ?? '')
        .split(',')
        .filter(Boolean)
        .map((term) => term.split('=')),
    )
    return Response.json(await session.list(place, labels))
  }
  const found = await session.get(place, decodeURIComponent(name))
  if (found !== null) return Response.json(found)
  const status = {
    kind: 'Status',
    apiVersion: 'v1',
    status: 'Failure',
    reason: 'NotFound',
    code: 404,
    details: { name },
  }
  return Response.json(status, { status: 404 })
}
