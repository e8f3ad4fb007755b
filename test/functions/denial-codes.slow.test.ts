import { expect, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createApp } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { DRY_RUN_POD } from '#shared/admission/dry-run/pod.ts'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { deploymentOf, ENV, TOKEN } from '#test/contract/deploy.ts'
import { ask } from '#test/fakes/ask.ts'
import { review } from '#test/fakes/review.ts'
import { about, configure, label, mutating } from '#test/shared/engine/mutating/setup.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'

// Both hosts are only ever answered in this process.
const API = 'https://kubernetes.example'
const SERVICE = 'lookup.example.com'

const SECRET = {
  kind: 'Secret',
  metadata: { name: 'db', namespace: 'default' },
  data: { path: 'Tr0ub4dor' },
}

interface Scene {
  document: object
  route: string
  request?: Partial<AdmissionRequest>
}

/** The response while every lookup but that of the Secret gets this status. */
async function decide({ document, route, request }: Scene, status: number) {
  const deployment = await deploymentOf(
    [document],
    { http: { allow: [SERVICE] } },
    { api: { server: API, tokenEnv: 'API' } },
  )
  const platform = {
    env: { ...ENV, API: 'a' },
    now: Date.now,
    log: () => undefined,
    hash: nodeHash,
    maxBodyBytes: MAX_BODY_BYTES,
    fetch: async (url: string) =>
      url.endsWith('/secrets/db') ? Response.json(SECRET) : new Response('', { status }),
  }
  const body = JSON.stringify(review(request))
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body }
  const app = createApp(deployment, platform, ALL_PHASES)
  const answer = await ask(app, `/v1/prod/${TOKEN}/${route}`, init, {})
  return JSON.parse(await answer.text()).response
}

const validating = (expression: string, spec: object = {}): Scene => ({
  document: validatingDocument({ validations: [{ expression }], ...spec }),
  route: 'vpol/validate',
})

const CONFIG_MAP = "resource.Get('v1', 'configmaps', 'default', 'a').data.a"
const OF_SECRET = "resource.Get('v1', 'secrets', 'default', 'db').data.path"
const WIDGETS = {
  apiGroups: ['example.com'],
  apiVersions: ['v1'],
  operations: ['CREATE'],
  resources: ['widgets'],
}

test.each<[string, Scene]>([
  ['an object of the cluster', validating(`${CONFIG_MAP} == 'a'`)],
  ['its namespace', validating("namespaceObject.metadata.name == 'a'")],
  ['an HTTP service', validating(`http.Get('https://${SERVICE}/a').ok == true`)],
  [
    'an object in a match condition',
    validating('true', { matchConditions: [{ name: 'a', expression: `${CONFIG_MAP} == 'a'` }] }),
  ],
  ['a URL from a Secret', validating(`http.Get('https://${SERVICE}/' + ${OF_SECRET}).ok == true`)],
  [
    'an object for a mutation',
    { document: mutating('a', [label('a', `string(${CONFIG_MAP})`)]), route: 'mpol/mutate' },
  ],
  [
    'the CRD of a list to merge',
    {
      document: mutating('a', [configure("spec: Object.spec{parts: ['b']}")], {
        matchConstraints: { resourceRules: [WIDGETS] },
      }),
      route: 'mpol/mutate',
      request: about({
        apiVersion: 'example.com/v1',
        kind: 'Widget',
        metadata: { name: 'a', namespace: 'default' },
        spec: { parts: ['a'] },
      }),
    },
  ],
])('a policy that reads %s gives 503 in an outage, and 403 if it is refused', async (_, scene) => {
  const responses = [await decide(scene, 503), await decide(scene, 403)]
  expect(responses.map(({ status }) => status.code)).toEqual([503, 403])
  expect(JSON.stringify(responses)).not.toContain(SECRET.data.path)
})

test('the dry-run Pod of status and sync gets its answer with 403, also in an outage', async () => {
  const request = { name: DRY_RUN_POD, dryRun: true }
  const { status, warnings } = await decide({ ...validating(`${CONFIG_MAP} == 'a'`), request }, 503)
  expect(status.code).toBe(403)
  expect(warnings[0]).toMatch(/^countersign answered \w+$/)
})
