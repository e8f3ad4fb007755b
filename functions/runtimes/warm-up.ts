import type { Platform } from '#functions/adapters/ports.ts'
import { createApp, type Phases } from '#functions/app.ts'
import type { Reply } from '#functions/middleware/http.ts'
import { POD_TYPE } from '#shared/admission/pod-type.ts'
import type { Phase } from '#shared/admission/response.ts'
import { toHex, utf8 } from '#shared/bytes.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import type { JsonObject } from '#shared/json.ts'
import { type CompiledPolicy, isImagePolicy } from '#shared/policy/types.ts'
import { listSamples, preload } from './preload.ts'

const NAME = 'warm-up'

const POD = { apiVersion: 'v1', kind: 'Pod', metadata: { name: NAME }, spec: { containers: [] } }

/** Mutate seals a policy that matches no image only if it has something to tell, such as this. */
const NOTE: CompiledPolicy['auditAnnotations'][number] = {
  key: NAME,
  valueExpression: {
    source: `"${NAME}"`,
    type: 'string',
    ast: { id: 1, pos: [0, NAME.length + 2], k: 'const', value: { string: NAME } },
    needs: [],
  },
}

/** Loads and compiles the code that the first reviews will need. It makes no network call. */
export async function warmUp(
  deployment: Deployment,
  platform: Platform,
  phases: Phases,
): Promise<void> {
  await preload(deployment, platform, phases)
  for (const phase of ['mutate', 'validate'] as const) {
    if (phase in phases) await reviewEmptyPod(deployment, platform, phases, phase)
  }
}

/**
 * Has a throwaway app review a Pod without containers, under one of the deployment's policies,
 * because V8 compiles a function when it is first called.
 */
export function reviewEmptyPod(
  deployment: Deployment,
  platform: Platform,
  phases: Phases,
  phase: Phase,
): Promise<Reply> {
  const { config, hash } = deployment
  const samples = listSamples(deployment)
  const images = samples.filter(isImagePolicy)
  const scope = images.length === 0 && phase === 'validate' ? 'vpol' : 'ivpol'
  const policies = (scope === 'vpol' ? samples.filter((each) => !each.mutations) : images)
    .slice(0, 1)
    .map((each) => ({ ...each, auditAnnotations: [NOTE] }))
  const review = createThrowaway({ config, hash, policies }, platform, phases)
  // The shortest deadline there is, so that no policy can hold up the start.
  return review(`${scope}/${phase}?timeout=1ms`, POD)
}

const refuse = () => Promise.reject(new Error('the warm-up makes no network calls'))

/**
 * Returns a function that sends a Pod to a route of a new app. That app has none of the real one's
 * clusters, secrets, keys, caches or log, and calls nothing but `standIns`.
 */
export function createThrowaway(
  deployment: Deployment,
  { hash, maxBodyBytes, metrics = false }: Platform,
  phases: Phases,
  standIns?: Pick<Platform, 'fetch' | 'kms'>,
): (route: string, pod: JsonObject) => Promise<Reply> {
  const { policies: folder, endpoint, outcomes, clusters } = deployment.config
  const pin = clusters[0]?.pin
  const config: Config = {
    policies: folder,
    endpoint,
    outcomes: { ...outcomes, key: { kind: 'secrets', secrets: [{ id: NAME, env: NAME }] } },
    kms: { endpoints: [], verifyRemotely: false },
    registries: { plainHttp: [], credentials: [] },
    events: { log: true, batch: 1, sinks: [] },
    clusters: [
      { name: NAME, tokens: [toHex(hash.sha256(utf8(NAME)))], timeouts: {}, ...(pin && { pin }) },
    ],
  }
  const platform: Platform = {
    env: { [NAME]: 'A'.repeat(44) },
    log: () => undefined,
    hash,
    maxBodyBytes,
    metrics,
    fetch: refuse,
    kms: { getPublicKey: refuse, verify: refuse, generateMac: refuse },
    ...standIns,
  }
  const app = createApp({ ...deployment, config }, platform, phases)
  const headers = new Map([['content-type', 'application/json']])
  return async (route, object) => {
    const request = {
      uid: NAME,
      ...POD_TYPE,
      namespace: NAME,
      operation: 'CREATE',
      userInfo: {},
      object,
    }
    const body = JSON.stringify({
      apiVersion: 'admission.k8s.io/v1',
      kind: 'AdmissionReview',
      request,
    })
    const url = `https://${NAME}/v1/${NAME}/${NAME}/${route}`
    return app.fetch({ method: 'POST', url, headers }, { body })
  }
}
