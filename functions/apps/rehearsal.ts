import type { Platform } from '#functions/adapters/ports.ts'
import type { Config } from '#functions/deployment/config.ts'
import type { Deployment } from '#functions/deployment/deployment.ts'
import type { App, Reply } from '#functions/door/exchange.ts'
import { toHex, utf8 } from '#shared/bytes.ts'

const NAME = 'rehearsal'

const POD = { apiVersion: 'v1', kind: 'Pod', metadata: { name: NAME }, spec: { containers: [] } }

const REVIEW = JSON.stringify({
  apiVersion: 'admission.k8s.io/v1',
  kind: 'AdmissionReview',
  request: {
    uid: NAME,
    kind: { group: '', version: 'v1', kind: 'Pod' },
    resource: { group: '', version: 'v1', resource: 'pods' },
    namespace: NAME,
    operation: 'CREATE',
    userInfo: {},
    object: POD,
  },
})

/**
 * Has a throwaway app review a Pod without containers, under one of the deployment's policies,
 * because V8 compiles a function when it is first called. That app has none of the real one's
 * clusters, secrets, keys, caches or log, and can call nobody.
 */
export async function rehearse(
  create: (deployment: Deployment, platform: Platform) => App,
  route: 'ivpol/mutate' | 'ivpol/validate',
  deployment: Deployment,
  { hash, maxBodyBytes }: Platform,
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
  const refuse = () => Promise.reject(new Error('a rehearsal calls nobody'))
  const platform: Platform = {
    env: { [NAME]: 'A'.repeat(44) },
    log: () => undefined,
    hash,
    maxBodyBytes,
    fetch: refuse,
    kms: { getPublicKey: refuse, verify: refuse, generateMac: refuse },
  }
  const app = create({ ...deployment, config, policies: deployment.policies.slice(0, 1) }, platform)
  // The shortest deadline there is, so that no policy can hold up the start.
  return app.answer({
    method: 'POST',
    url: `https://${NAME}/v1/${NAME}/${NAME}/${route}?timeout=1ms`,
    header: (name) => (name === 'content-type' ? 'application/json' : undefined),
    body: REVIEW,
  })
}
