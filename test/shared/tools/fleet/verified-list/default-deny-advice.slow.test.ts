import { expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { storedWorkload } from '#test/fakes/workloads.ts'
import { forEvery } from '#test/functions/default-deny/setup.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { useProject } from './default-deny-setup.ts'

const {
  acme,
  blocked,
  blockedDigest,
  defaultDeny,
  exempting,
  exporter,
  inNamespaces,
  matching,
  openCluster,
  pod,
  scan,
  selecting,
  shop,
  signer,
  stranger,
  timeout,
  tools,
  unsigned,
  WEB_TIER,
  web,
} = await useProject()

interface Advice {
  /** The workload that would not come back. */
  of: JsonObject
  /** The policies beside default deny and the signer of `shop`, before and after the edit. */
  before: object[]
  after: object[]
  fix: string
}

const VENDOR = pod(exporter.pinned, { labels: { tier: 'web' } })
const SIGNED = 'verifyImageSignatures(i, [attestors.project]) > 0'
const condition = (expression: string) => ({ matchConditions: [{ name: 'c', expression }] })
const RULE = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }
/** Its glob does not match the exempt image, but its pattern for the API server does. */
const lookalike = (spec: object = {}) => signer('init', 'other', { ...matching('init*'), ...spec })

const ADVICE: Record<string, Advice> = {
  'a signer with an objectSelector': {
    of: VENDOR,
    before: [acme(WEB_TIER)],
    fix: 'remove the objectSelector',
    after: [acme()],
  },
  'a signer whose condition names namespaces': {
    of: pod(exporter.tagged),
    before: [acme(condition("request.namespace == 'shop'"))],
    fix: 'write those into a namespaceSelector, with the label kubernetes.io/metadata.name',
    after: [acme({ matchConditions: [], ...inNamespaces('shop') })],
  },
  'a signer that excludes a name': {
    of: VENDOR,
    before: [acme(selecting({ excludeResourceRules: [{ ...RULE, resourceNames: ['a'] }] }))],
    fix: 'without resourceNames or excludeResourceRules',
    after: [acme()],
  },
  'a signer that reads labels': {
    of: VENDOR,
    before: [acme(forEvery(SIGNED, 'has(object.metadata.labels)'))],
    fix: 'move that check to a ValidatingAdmissionPolicy$',
    after: [acme(forEvery(SIGNED))],
  },
  'a signer whose condition only the functions evaluate': {
    of: VENDOR,
    before: [acme(condition("image(object.spec.containers[0].image).registry() != ''"))],
    fix: '^remove the condition, so that the policy verifies its images in every Pod$',
    after: [acme({ matchConditions: [] })],
  },
  'an exempt image that the pattern of a signer matches': {
    of: pod(tools.tagged),
    before: [lookalike(), exempting([tools.tagged])],
    fix: 'set webhookConfiguration.timeoutSeconds in policy init,',
    after: [lookalike(timeout(10)), exempting([tools.tagged])],
  },
  "an image that only its signer's policy exempts": {
    of: pod(unsigned.tagged),
    before: [exempting([unsigned.tagged], ['shop'])],
    fix: "^if the image is signed, .*; if policy default-deny is to exempt the image too, add it to the exception's policyRefs$",
    after: [exempting([unsigned.tagged], ['shop', 'default-deny'])],
  },
  'an image that fails its signer in another webhook': {
    of: pod(tools.pinned),
    before: [signer('acme', 'other', timeout(10))],
    fix: 'add an exception whose policyRefs name the policies acme and default-deny,',
    after: [
      signer('acme', 'other', timeout(10)),
      exempting([tools.pinned], ['acme', 'default-deny']),
    ],
  },
  'a signed image without a policy': {
    of: VENDOR,
    before: [],
    fix: 'if no policy names their signer, add one with `countersign verify --print-policy`',
    after: [acme()],
  },
  'an exempt image without a scan': {
    of: pod(tools.pinned),
    before: [scan(), exempting([tools.pinned])],
    fix: '^use images that pass the policy, or add an exception whose policyRefs name policy scan,',
    after: [scan(), exempting([tools.pinned], ['default-deny', 'scan'])],
  },
  'a block list without verifyDigest': {
    of: pod(web.tagged),
    before: [blockedDigest({ validationConfigurations: { required: false, verifyDigest: false } })],
    fix: "set verifyDigest: true in the policy's validationConfigurations",
    after: [blockedDigest()],
  },
}

testVariants(Object.entries(ADVICE), oneIn(3))(
  'the advice for %s works',
  async (_, { of, before, fix, after }) => {
    const cluster = openCluster([of, pod(web.pinned)])
    const { blocked: found } = await (
      await cluster.deploy([defaultDeny(), shop(), ...before])
    ).forecast()
    expect(found.map((each) => each.fix)).toContainEqual(expect.stringMatching(fix))

    const edited = await cluster.deploy([defaultDeny(), shop(), ...after])
    const sent = [of, pod(web.pinned), pod(stranger.pinned), pod(blocked.pinned)]
    expect(await edited.run(sent)).toEqual([true, true, false, false])
    expect(await edited.comeBack(sent)).toEqual([true, true, false, false])
  },
)

const OPEN = { failurePolicy: 'Ignore', matchConditions: [] }
const { resourceRules } = defaultDeny().spec.matchConstraints
const UNLABELLED = {
  objectSelector: { matchExpressions: [{ key: 'a', operator: 'DoesNotExist' }] },
}
const without = (resource: string) =>
  selecting({
    ...UNLABELLED,
    resourceRules: resourceRules.map((rule: { resources: string[] }) => ({
      ...rule,
      resources: rule.resources.filter((each) => each !== resource),
    })),
  })

testVariants<[string, JsonObject, object[], string, object[]]>([
  [
    'a signer that gets Jobs',
    storedWorkload('CronJob', 'report', [web.pinned]),
    [defaultDeny(selecting(UNLABELLED)), shop(selecting(UNLABELLED))],
    '^remove jobs from .*, and do the same in policy default-deny',
    [defaultDeny(without('jobs')), shop(without('jobs'))],
  ],
  [
    'a default-deny policy that fails open and leaves a twin no time',
    pod(web.tagged),
    [defaultDeny({ ...OPEN, ...timeout(30) }), shop()],
    '^set failurePolicy: Fail in policy default-deny and in the policies of its signers',
    [defaultDeny({ matchConditions: [], ...timeout(30) }), shop()],
  ],
])(
  'the advice for %s keeps default deny and its signer together',
  async (_, workload, before, fix, after) => {
    const cluster = openCluster([workload])
    const { blocked: found } = await (await cluster.deploy(before)).forecast()
    expect(found.map((each) => each.fix)).toContainEqual(expect.stringMatching(fix))

    const edited = await cluster.deploy(after)
    expect((await edited.forecast()).comeBack).toBe(1)
    expect(await edited.run([pod(web.tagged), pod(stranger.pinned)])).toEqual([true, false])
  },
)

async function listFixes(documents: object[], of: JsonObject) {
  const deployed = await openCluster([of]).deploy(documents)
  return (await deployed.forecast()).blocked.map(({ fix }) => fix)
}

test('nothing advises to exempt a blocked image', async () => {
  const documents = [defaultDeny(), exempting([blocked.pinned]), blockedDigest()]
  expect(await listFixes(documents, pod(blocked.pinned))).toEqual([
    'use images that pass the policy',
  ])
})
