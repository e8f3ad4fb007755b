import type { Platform } from '#functions/adapters/ports.ts'
import { createApp, type Phases } from '#functions/app.ts'
import type { Reply } from '#functions/middleware/http.ts'
import { POD_TYPE } from '#shared/admission/pod-type.ts'
import type { Phase } from '#shared/admission/response.ts'
import { toHex, utf8 } from '#shared/bytes.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { isImagePolicy } from '#shared/policy/types.ts'
import { preload } from './preload.ts'

const NAME = 'warm-up'

const POD = { apiVersion: 'v1', kind: 'Pod', metadata: { name: NAME }, spec: { containers: [] } }

const REVIEW = JSON.stringify({
  apiVersion: 'admission.k8s.io/v1',
  kind: 'AdmissionReview',
  request: {
    uid: NAME,
    ...POD_TYPE,
    namespace: NAME,
    operation: 'CREATE',
    userInfo: {},
    object: POD,
  },
})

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
 * because V8 compiles a function when it is first called. That app has none of the real one's
 * clusters, secrets, keys, caches or log, and no network.
 */
export async function reviewEmptyPod(
  deployment: Deployment,
  { hash, maxBodyBytes }: Platform,
  phases: Phases,
  phase: Phase,
): Promise<Reply> {
  const { policies: folder, endpoint, outcomes } = deployment.config
  const config: Config = {
    policies: folder,
    endpoint,
    outcomes: { ...outcomes, key: { kind: 'secrets', secrets: [{ id: NAME, env: NAME }] } },
    kms: { endpoints: [], verifyRemotely: false },
    registries: { plainHttp: [], credentials: [] },
    events: { log: true, batch: 1, sinks: [] },
    clusters: [{ name: NAME, tokens: [toHex(hash.sha256(utf8(NAME)))], timeouts: {} }],
  }
  const refuse = () => Promise.reject(new Error('the warm-up makes no network calls'))
  const platform: Platform = {
    env: { [NAME]: 'A'.repeat(44) },
    log: () => undefined,
    hash,
    maxBodyBytes,
    fetch: refuse,
    kms: { getPublicKey: refuse, verify: refuse, generateMac: refuse },
  }
  const images = deployment.policies.filter(isImagePolicy)
  const scope = images.length === 0 && phase === 'validate' ? 'vpol' : 'ivpol'
  const policies = (
    scope === 'vpol' ? deployment.policies.filter((each) => !each.mutations) : images
  ).slice(0, 1)
  const app = createApp({ ...deployment, config, policies }, platform, phases)
  // The shortest deadline there is, so that no policy can hold up the start.
  const url = `https://${NAME}/v1/${NAME}/${NAME}/${scope}/${phase}?timeout=1ms`
  const headers = new Map([['content-type', 'application/json']])
  return app.fetch({ method: 'POST', url, headers }, { body: REVIEW })
}
