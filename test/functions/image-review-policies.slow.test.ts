import { describe, expect, test } from 'vitest'
import type { Platform } from '#functions/adapters/ports.ts'
import { AdmissionError } from '#shared/errors.ts'
import { hashOf } from '#test/fakes/review.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import {
  audited,
  backend,
  configOf,
  inNamespace,
  LENIENT,
  lastRequestIn,
  policiesIn,
  policy,
  type Setup,
  served,
  signed,
  TOKEN,
  UNSIGNED,
  unsigned,
  useWorld,
} from './image-review-setup.ts'

useWorld()

function exception(spec: string, name = 'let'): string {
  return `
apiVersion: policies.kyverno.io/v1
kind: PolicyException
metadata: {name: ${name}, namespace: shop}
spec:
  policyRefs: [{name: signed, kind: ImageValidatingPolicy}]
${spec}
`
}

describe('which policies apply', () => {
  test('those of the cluster and those of the namespace, each in its own place', async () => {
    const own = inNamespace('shop', { name: 'own', attestors: ['audit'] })
    const { ask } = await backend({ policies: [policy(), own] })
    expect(await ask([audited.pinned])).toMatchObject({ allowed: true })
    expect(await ask([signed.pinned])).toMatchObject({
      allowed: false,
      reason: 'Policy own failed: every image must be signed',
    })
    expect(await ask([signed.pinned], { namespace: 'other' })).toMatchObject({ allowed: true })
    expect(await ask([unsigned.pinned])).toMatchObject({
      reason: `${UNSIGNED}; Policy own failed: every image must be signed`
        .split('; ')
        .sort()
        .join('; '),
    })
  })

  test('what a namespace verifies is no evidence for the cluster', async () => {
    const anything = policy({ validations: '    - {expression: "true"}' })
    const own = inNamespace('shop', { name: 'own' })
    const { ask } = await backend({ policies: [anything, own] })
    expect(await ask([signed.pinned])).toMatchObject({
      allowed: false,
      reason: `Policy signed failed: no policy names a signer for image ${signed.tagged}, and policy shop/own does not count for default deny, because it is namespaced: correct the name, or ask for a cluster-wide policy for the signer with a namespaceSelector for kubernetes.io/metadata.name: shop, or an exception to policy signed`,
    })
  })

  test('without a namespace the result is inconclusive whether policies of namespaces are about it', async () => {
    const { ask } = await backend({ policies: [policy(), inNamespace('shop', { name: 'own' })] })
    expect(await ask([signed.pinned], { namespace: undefined })).toMatchObject({
      status: 200,
      allowed: false,
      reason: 'the ImageReview has no namespace, which is needed to match policy shop/own',
    })
  })

  test('those that are listed for image reviews, of those that the cluster has', async () => {
    const strict = policy({ name: 'strict', attestors: ['audit'] })
    const lists = { policies: ['signed', 'strict'], imageReview: { policies: ['signed'] } }
    const { ask } = await backend({ policies: [policy(), strict], cluster: lists })
    expect(await ask([signed.pinned])).toMatchObject({ allowed: true })
    const all = await backend({ policies: [policy(), strict] })
    expect(await all.ask([signed.pinned])).toMatchObject({ allowed: false })
  })

  test.each<[string, object | undefined, string | undefined]>([
    ['prod', { tier: 'prod' }, UNSIGNED],
    ['lab', { tier: 'lab' }, undefined],
    ['unknown, because the cluster does not answer', undefined, 'Policy signed error: '],
  ])('by labels of the namespace, which are looked up: %s', async (_, labels, reason) => {
    const selector = 'matchConstraints:\n    namespaceSelector: {matchLabels: {tier: prod}}'
    const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop', labels } }
    const asked: string[] = []
    const fetchOf: Platform['fetch'] = async (url, init) => {
      const { host, pathname } = new URL(url)
      if (host !== 'kubernetes.example.com') return fetch(url, init)
      asked.push(pathname)
      return labels === undefined ? new Response('', { status: 503 }) : Response.json(namespace)
    }
    const api = { server: 'https://kubernetes.example.com', tokenEnv: 'KUBERNETES' }
    const cluster = { name: 'prod', tokens: [hashOf(TOKEN)], imageReview: true, api }
    const { ask } = await backend({
      policies: [policy().replace('matchConstraints:', selector)],
      members: { clusters: [cluster] },
      platform: { env: { SEAL: btoa('s'.repeat(32)), KUBERNETES: 'token' }, fetch: fetchOf },
    })
    const answer = await ask([unsigned.pinned])
    expect(answer.allowed).toBe(reason === undefined)
    expect(answer.reason ?? '').toContain(reason ?? '')
    expect(asked[0]).toBe('/api/v1/namespaces/shop')
  })

  test('what they see: namespace, annotations, and what they are named by', async () => {
    const seen = policy({
      spec: `${LENIENT}
  matchConditions:
    - {name: ticket, expression: "!has(object.metadata.annotations) || !('prod.image-policy.k8s.io/ticket' in object.metadata.annotations)"}`,
      validations: `    - {expression: "request.namespace == 'shop' && object.metadata.namespace == 'shop'", message: elsewhere}`,
    })
    const { ask } = await backend({ policies: [seen] })
    expect(await ask([signed.pinned])).toMatchObject({ allowed: true })
    expect(await ask([signed.pinned], { namespace: 'other' })).toMatchObject({ allowed: false })
    const annotations = { 'prod.image-policy.k8s.io/ticket': '1' }
    expect(await ask([unsigned.pinned], { namespace: 'other', annotations })).toMatchObject({
      allowed: true,
    })
  })

  test.each<[string, () => string[]]>([
    ['none is about Pods', () => [policy().replace('pods, pods/ephemeralcontainers', 'nodes')]],
    ['none is among those that are listed', () => [policy({ name: 'other' })]],
    ['there are none', () => []],
  ])('where %s, nothing is let in', async (_, texts) => {
    const policies = await policiesIn(texts())
    const config = configOf({ cluster: { imageReview: { policies: ['signed'] } } })
    const { ask } = served({ config, policies, hash: 'f'.repeat(64) })
    expect(await ask([signed.pinned])).toMatchObject({
      status: 200,
      allowed: false,
      reason: 'no policy of this cluster matches the creation of Pods',
    })
  })

  test('a policy that no review can decide denies, however it got there', async () => {
    const labels = policy({
      spec: LENIENT,
      validations: `    - {expression: "!has(object.metadata.labels)", message: labelled}`,
    })
    const policies = await policiesIn([labels])
    const { ask } = served({ config: configOf({}), policies, hash: 'f'.repeat(64) })
    expect(await ask([signed.pinned])).toMatchObject({
      status: 200,
      allowed: false,
      reason:
        'policy signed needs object.metadata.labels in spec.validations[0].expression, which an ImageReview does not include',
    })
  })
})

describe('what lets something in', () => {
  test('exceptions, for clusters that count them, and with an audit annotation', async () => {
    const policies = [policy(), exception('')]
    const { ask } = await backend({ policies })
    expect(await ask([unsigned.pinned])).toMatchObject({
      allowed: true,
      annotations: {
        'image-policy-exceptions': expect.stringContaining('shop/let'),
      },
    })
    const without = await backend({ policies, cluster: { exceptions: [] } })
    expect(await without.ask([unsigned.pinned])).toMatchObject({ allowed: false, reason: UNSIGNED })
  })

  test('exceptions for images and for an annotation', async () => {
    const images = exception(`  images: ["*/shop/unsigned@*"]`)
    const ticket = exception(
      `  matchConditions: [{name: t, expression: "has(object.metadata.annotations) && 'prod.image-policy.k8s.io/ticket' in object.metadata.annotations"}]`,
      'ticket',
    )
    const some = await backend({ policies: [policy(), images] })
    expect(await some.ask([signed.pinned, unsigned.pinned])).toMatchObject({ allowed: true })
    const { ask } = await backend({ policies: [policy(), ticket] })
    expect(await ask([unsigned.pinned])).toMatchObject({ allowed: false })
    const annotations = { 'prod.image-policy.k8s.io/ticket': 'break-glass' }
    expect(await ask([unsigned.pinned], { annotations })).toMatchObject({ allowed: true })
    const foreign = { 'image-policy.k8s.io/ticket': 'break-glass' }
    expect(await ask([unsigned.pinned], { annotations: foreign })).toMatchObject({ allowed: false })
  })

  test('audit mode, which says what it let in', async () => {
    const { ask, lines } = await backend({ cluster: { mode: 'audit' } })
    expect(await ask([unsigned.pinned])).toMatchObject({
      status: 200,
      allowed: true,
      reason: undefined,
      annotations: {
        'image-policy-audit-mode': expect.stringContaining(UNSIGNED),
        'image-policy-warnings': expect.stringContaining('no signature'),
      },
    })
    expect(lastRequestIn(lines)).toMatchObject({
      mode: 'audit',
      verdict: 'allow',
      cause: 'rejected',
    })
  })

  test('policies that only audit or warn', async () => {
    const { ask } = await backend({
      policies: [policy({ spec: '  validationActions: [Audit, Warn]' })],
    })
    expect(await ask([unsigned.pinned])).toMatchObject({
      allowed: true,
      annotations: {
        'image-policy-findings': expect.stringContaining(`${UNSIGNED} (image ${unsigned.pinned}: `),
        'image-policy-warnings': expect.stringContaining(UNSIGNED),
      },
    })
  })

  test.each([
    ['Ignore', true],
    ['Fail', false],
  ])(
    'conditions that cannot be determined, under failurePolicy: %s',
    async (failurePolicy, allowed) => {
      const spec = `  failurePolicy: ${failurePolicy}
  matchConditions: [{name: t, expression: "object.metadata.annotations['prod.image-policy.k8s.io/t'] == '1'"}]`
      const { ask } = await backend({ policies: [policy({ spec })] })
      const answer = await ask([signed.pinned])
      expect(answer.allowed).toBe(allowed)
      if (allowed) expect(answer.annotations).toHaveProperty('image-policy-failed-open')
    },
  )

  test('conditions that may fail only because every image is in every list are no reason to let it in', async () => {
    const created = (text: string) =>
      text
        .replace('operations: [CREATE, UPDATE]', 'operations: [CREATE]')
        .replace('pods, pods/ephemeralcontainers', 'pods')
        .replace(' + images.ephemeralContainers', '')
    const spec = `  failurePolicy: Ignore
  matchConditions: [{name: t, expression: "object.spec.containers.filter(c, 100 / (c.image.contains('/scanner') ? 0 : 1) > 0).size() > 0"}]`
    const { ask } = await backend({ policies: [created(policy({ spec }))] })
    expect(await ask([signed.pinned])).toMatchObject({ allowed: true })
    // In a container the first would be denied: that the condition fails for the other one says nothing of it.
    const answer = await ask([unsigned.pinned, 'registry.example/scanner'])
    expect(answer).toMatchObject({ status: 200, allowed: false })
    expect(answer.reason).toMatch(/^Policy signed error: .*match condition t/)
  })

  test('a policy for what is in a namespace, where the review names none', async () => {
    const text = policy().replace('operations:', 'scope: Namespaced, operations:')
    const { ask } = await backend({ policies: [text] })
    expect(await ask([signed.pinned])).toMatchObject({ allowed: true })
    const answer = await ask([unsigned.pinned], { namespace: null })
    expect(answer).toMatchObject({ status: 200, allowed: false })
    expect(answer.reason).toContain('the ImageReview has no namespace')
  })
})

describe('what is reported', () => {
  const WARNINGS = 'image-policy-warnings'

  test('a denial has the reason, the attestor and the image in an audit annotation', async () => {
    const { ask, lines } = await backend()
    const { allowed, annotations } = await ask([signed.pinned, unsigned.pinned])
    const [reason, whose] = annotations[WARNINGS]?.split(' (attestor ') ?? []
    expect([allowed, `(attestor ${whose}`]).toEqual([
      false,
      ADMISSION_SAYS.whose('release', unsigned.pinned),
    ])
    expect(reason).toMatch(
      /^no signature found for \S+\/shop\/unsigned: neither tag sha256-\w{7}…\.sig/,
    )
    expect(lastRequestIn(lines)).toMatchObject({ warnings: 1 })
  })

  test.each([
    ['once for two policies', 1, 'Deny', 'release', ['release']],
    ['for each attestor', 1, 'Deny', 'audit', ['audit', 'release']],
    ['of a policy that warns', 1, 'Warn', 'audit', ['audit', 'release']],
    ['of no policy that only audits', 1, 'Audit', 'audit', ['release']],
    ['for at most five images', 6, 'Deny', 'release', Array(5).fill('release')],
  ] as const)('that annotation has the failure %s', async (_, count, action, attestor, named) => {
    const spec = `  validationActions: [${action}]`
    const other = policy({ name: 'other', attestors: [attestor], spec })
    const { ask } = await backend({ policies: [policy(), other] })
    const images = Array.from({ length: count }, (_, at) =>
      unsigned.pinned.replace(/(:[\w.]+)?@/, `:${at}@`),
    )
    const { annotations } = await ask(images)
    expect(annotations[WARNINGS]?.match(/(?<=\(attestor )\w+/g)?.sort()).toEqual(named)
  })

  test('an admission without a failure has no such annotation', async () => {
    const { ask } = await backend()
    expect((await ask([signed.pinned])).annotations).not.toHaveProperty(WARNINGS)
  })

  test('one line of the log and an event for each policy, without name, user and operation', async () => {
    const { ask, lines } = await backend({ platform: { metrics: true } })
    const { annotations } = await ask([signed.pinned, unsigned.pinned])
    expect(annotations['image-policy-set']).toMatch(/^[0-9a-f]{12}$/)
    expect(lines).toHaveLength(2)
    const [decision, event] = lines
    expect(decision).toMatchObject({
      event: 'decision',
      cluster: 'prod',
      phase: 'image-review',
      verdict: 'deny',
      cause: 'rejected',
      namespace: 'shop',
      policySet: annotations['image-policy-set'],
      seal: 'unused',
      reviews: 1,
    })
    for (const name of ['user', 'operation', 'name', 'scope', 'asked']) {
      expect(decision?.[name], name).toBeUndefined()
    }
    expect(event).toMatchObject({
      event: 'policy',
      phase: 'image-review',
      verdict: 'deny',
      policy: 'signed',
      status: 'fail',
      action: 'deny',
      resource: {
        group: 'imagepolicy.k8s.io',
        version: 'v1alpha1',
        resource: 'imagereviews',
        kind: 'ImageReview',
        namespace: 'shop',
      },
      images: [{ image: signed.pinned }, { image: unsigned.pinned }],
    })
    expect(event?.operation).toBeUndefined()
    expect(decision?.uid).toBe(event?.uid)
    expect(JSON.stringify(lines)).not.toContain(TOKEN)
  })

  test.each([
    ['image-review', 1],
    ['validate', 0],
  ])('events of %s, where the config wants them', async (phase, count) => {
    const { ask, lines } = await backend({ members: { events: { phases: [phase] } } })
    await ask([signed.pinned])
    expect(lines.filter(({ event }) => event === 'decision')).toHaveLength(1)
    expect(lines.filter(({ event }) => event === 'policy')).toHaveLength(count)
  })
})

describe('clusters whose policies no review can decide', () => {
  const errorsOf = async (setup: Setup) => {
    const thrown = await backend(setup).then(
      () => undefined,
      (error: unknown) => error,
    )
    if (thrown === undefined) return []
    expect(thrown).toBeInstanceOf(AdmissionError)
    return (thrown as AdmissionError).errors.map(({ path, message }) => `${path}: ${message}`)
  }
  const FIX = 'list the policies for image reviews in clusters[0].imageReview.policies'
  const labels = () => policy({ name: 'labels', spec: LENIENT, validations: READS_LABELS })
  const READS_LABELS = `    - {expression: "!has(object.metadata.labels)"}`

  test.each<[string, () => Setup, string[]]>([
    ['one that can be decided', () => ({}), []],
    [
      'one that needs labels',
      () => ({ policies: [policy(), labels()] }),
      [
        `clusters[0].imageReview: policy labels (1.yaml:1) needs object.metadata.labels in spec.validations[0].expression, which is not part of an ImageReview: ${FIX}`,
      ],
    ],
    [
      'one that needs labels and is not listed',
      () => ({
        policies: [policy(), labels()],
        cluster: { imageReview: { policies: ['signed'] } },
      }),
      [],
    ],
    [
      'one that needs labels and is not of the cluster',
      () => ({ policies: [policy(), labels()], cluster: { policies: ['signed'] } }),
      [],
    ],
    [
      'an exception that needs the user, where it counts',
      () => ({
        policies: [
          policy(),
          exception(
            `  matchConditions: [{name: u, expression: "request.userInfo.username == 'a'"}]`,
          ),
        ],
      }),
      [
        `clusters[0].imageReview: policy signed (0.yaml:1) needs request.userInfo in exception shop/let: spec.matchConditions[0].expression, which is not part of an ImageReview: ${FIX}`,
      ],
    ],
    [
      'policies that are not there',
      () => ({
        policies: [policy(), policy({ name: 'other' })],
        cluster: {
          policies: ['signed'],
          imageReview: { policies: ['missing', 'signed', 'other'] },
        },
      }),
      [
        'clusters[0].imageReview.policies[0]: image policy "missing" not found; available image policies: other, signed',
        'clusters[0].imageReview.policies[2]: "other" is not among the policies of the cluster',
      ],
    ],
    [
      'none that is about Pods',
      () => ({ policies: [policy().replace('pods, pods/ephemeralcontainers', 'configmaps')] }),
      [
        'clusters[0].imageReview: none of its image policies matches Pod creation, so every image would be allowed: add such a policy, or remove imageReview',
      ],
    ],
  ])('%s', async (_, setup, errors) => {
    expect(await errorsOf(setup())).toEqual(errors)
  })
})
