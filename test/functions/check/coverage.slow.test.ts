import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { printedBlock } from '#test/fakes/block.ts'
import { runningPod } from '#test/fakes/running.ts'
import { START } from '#test/fakes/world.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { STATUS_SAYS } from '#test/sentences/status.ts'
import { images, pods, signed, useImages, validating } from './fixtures.ts'
import { running } from './setup.ts'
import { examineScene, type Scene } from './status-setup.ts'

useImages()

const NAME = 'kubernetes.io/metadata.name'
const ALL_IMAGES = { matchImageReferences: [{ glob: '*' }] }
const AUDIT = { validationActions: ['Audit'] }
const NO_LABEL = { matchExpressions: [{ key: 'verify', operator: 'Exists' }] }

function policy(spec: object = {}, constraints: object = {}, name = 'signed') {
  const base = parse(signed())
  const matchConstraints = { ...base.spec.matchConstraints, ...constraints }
  return { ...base, metadata: { name }, spec: { ...base.spec, matchConstraints, ...spec } }
}

const exception = (spec: object = {}) => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'legacy', namespace: 'default' },
  spec: { policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'signed' }], ...spec },
})
const when = (expression: string) => ({ matchConditions: [{ name: 'when', expression }] })
const without = (name: string) => ({
  matchExpressions: [{ key: NAME, operator: 'NotIn', values: [name] }],
})
const leaveOut = (name: string) => ({ webhooks: { namespaceSelector: without(name) } })
const foreign = (namespace: string) =>
  runningPod('tool', [['other.example/tool:1', '']], { namespace })
const oursIn = (namespace: string) => [...pods('signed'), running('old', images.old, { namespace })]

const unrequired = (expression: string, more: object = {}, name = 'signed') =>
  policy(
    { validationConfigurations: { required: false }, validations: [{ expression }], ...more },
    {},
    name,
  )
const signatures = (test: string) =>
  `images.containers.all(i, verifyImageSignatures(i, [attestors.release]) ${test})`

type Row = [name: string, scene: () => Partial<Scene>, state: string, said: string[], text?: RegExp]

// The state is the enforcement, and then the images that are covered, partly covered and running.
const ROWS: Row[] = [
  ['a covered image', () => ({}), 'denies 1+0/1', []],
  [
    'an image of another registry',
    () => ({ objects: [...pods('signed'), foreign('shop')] }),
    'denies 1+0/2',
    [],
  ],
  [
    'a signer without `required`',
    () => ({ policies: [unrequired(signatures('> 0'))] }),
    'denies 1+0/1',
    [],
  ],
  [
    'a block list',
    () => ({ policies: [unrequired(signatures('== 0'))], objects: pods('other') }),
    'covers-nothing 0+0/1',
    [],
  ],
  [
    'a policy that reads only the names of images',
    () => ({ policies: [unrequired("images.containers.all(i, i.contains('/shop/'))")] }),
    'covers-nothing 0+0/1',
    [],
  ],
  [
    'a policy whose demand depends on what status does not read',
    () => ({
      policies: [
        unrequired(
          `images.containers.all(i, getImageData(i).config.config.User == 'x' || verifyImageSignatures(i, [attestors.release]) > 0)`,
        ),
      ],
    }),
    'covers-nothing 0+0/1',
    [],
  ],
  ['a new cluster', () => ({ objects: [foreign('kube-system')] }), 'denies 0+0/0', []],
  [
    'a login that may not list Pods',
    () => ({ forbidden: 'pods' }),
    'denies',
    ['note policy-not-tried'],
    STATUS_SAYS.podsNotListed('signed'),
  ],
  [
    'the same with many policies',
    () => ({
      forbidden: 'pods',
      policies: Array.from({ length: 11 }, (_, at) => policy({}, {}, `signed-${at}`)),
    }),
    'denies',
    ['note policy-not-tried'],
    /running images: (signed-\d+,? ){5}and 6 more/,
  ],
  ['a policy that audits', () => ({ policies: [policy(AUDIT)] }), 'audits 0+0/1, 1 on trial', []],
  ['audit mode', () => ({ cluster: { mode: 'audit' } }), 'audits 0+0/1, 1 on trial', []],
  [
    'a trial that leaves an image out',
    () => ({ policies: [policy(AUDIT)], objects: [...pods('signed'), foreign('shop')] }),
    'audits 0+0/2, 1 on trial',
    [],
  ],
  [
    'an auditing image policy beside another that denies',
    () => ({ policies: [policy(AUDIT), validating('true')] }),
    'covers-nothing 0+0/1, 1 on trial',
    [],
  ],
  [
    'a mistyped glob',
    () => ({ policies: [policy({ matchImageReferences: [{ glob: 'typo.example/*' }] })] }),
    'covers-nothing 0+0/1',
    ['note unused-policy'],
    new RegExp(`${STATUS_SAYS.coversNothing('signed', '1 workload')}: .*matchImageReferences`),
  ],
  [
    'a policy for one of two namespaces that run an image',
    () => ({
      policies: [policy({}, { namespaceSelector: without('payments') })],
      objects: [...pods('signed'), running('b', images.signed, { namespace: 'payments' })],
    }),
    'denies 0+1/1',
    [],
  ],
  [
    'covered images in an excluded namespace',
    () => ({ cluster: leaveOut('payments'), objects: oursIn('payments') }),
    'denies 1+0/2',
    ['note excluded-images'],
    /leaves out namespace payments, .*shop\/old.*PolicyException in namespace payments with its images .* request.namespace in \['payments'\]/,
  ],
  [
    'the same beside a block of their repository',
    () => ({
      policies: [policy(), printedBlock([images.unsigned.digest], [images.old.reference])],
      cluster: leaveOut('payments'),
      objects: oursIn('payments'),
    }),
    'denies 1+0/2',
    ['note excluded-images'],
    /spec.images, signed in policyRefs/,
  ],
  [
    'a blocked image in an excluded namespace',
    () => ({
      policies: [
        policy({ matchImageReferences: [{ glob: `${images.signed.reference}*` }] }),
        printedBlock([images.old.digest], [images.old.reference]),
      ],
      cluster: leaveOut('payments'),
      objects: oursIn('payments'),
    }),
    'denies 1+0/2',
    ['note excluded-images'],
    /^(?!.*PolicyException).*nothing stops its blocked image .*another release/s,
  ],
  [
    'an expired exception to a block',
    () => ({
      policies: [
        policy(),
        printedBlock([images.unsigned.digest], [images.signed.reference]),
        exception({
          policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'block' }],
          expiresAt: '2020-01-01T00:00:00Z',
        }),
      ],
    }),
    'denies 1+0/1',
    ['note exception-ended'],
    /take the block out of its policyRefs/,
  ],
  [
    'an excluded namespace under a policy for all images',
    () => ({
      policies: [policy(ALL_IMAGES)],
      cluster: leaveOut('payments'),
      objects: oursIn('payments'),
    }),
    'denies 1+0/2',
    ['note excluded-images'],
  ],
  [
    'the same with the exception that the note advises',
    () => ({
      policies: [
        policy(),
        exception({ ...when("request.namespace in ['payments']"), images: [images.old.pinned] }),
      ],
      cluster: leaveOut('payments'),
      objects: oursIn('payments'),
    }),
    'denies 1+0/2',
    [],
  ],
  [
    'other images in an excluded namespace',
    () => ({ cluster: leaveOut('payments'), objects: [...pods('signed'), foreign('payments')] }),
    'denies 1+0/2',
    [],
  ],
  [
    'covered images in kube-system',
    () => ({ objects: oursIn('kube-system') }),
    'denies 1+0/1',
    ['note excluded-images'],
    /system namespace kube-system/,
  ],
  [
    'the system namespaces under a policy for all images',
    () => ({
      policies: [policy(ALL_IMAGES)],
      cluster: leaveOut('calico-system'),
      objects: [...pods('signed'), foreign('kube-system'), foreign('calico-system')],
    }),
    'denies 1+0/1',
    [],
  ],
  [
    'an object selector of the webhooks that matches nothing',
    () => ({ cluster: { webhooks: { objectSelector: NO_LABEL } } }),
    'covers-nothing 0+0/1',
    ['note unused-selector'],
    /webhooks.objectSelector matches none/,
  ],
  [
    'one that matches some Pods',
    () => ({
      cluster: { webhooks: { objectSelector: NO_LABEL } },
      objects: [running('a', images.signed, { labels: { verify: 'yes' } }), ...pods('old')],
    }),
    'denies 1+0/2',
    ['note excluded-images'],
    /objectSelector leaves out Pods of namespace shop/,
  ],
  [
    'a namespace selector of the webhooks that matches no Pod',
    () => ({
      cluster: { webhooks: { namespaceSelector: without('shop') } },
    }),
    'covers-nothing 0+0/1',
    ['note unused-selector', 'note excluded-images'],
  ],
  [
    "a policy's object selector that matches nothing",
    () => ({ policies: [policy({}, { objectSelector: NO_LABEL })] }),
    'covers-nothing 0+0/1',
    ['note unused-policy'],
    /its objectSelector matches none/,
  ],
  [
    "a policy's namespace selector that matches no namespace",
    () => ({ policies: [policy({}, { namespaceSelector: NO_LABEL })] }),
    'covers-nothing 0+0/1',
    ['note unused-policy'],
    /matches no namespace/,
  ],
  [
    'the same in a new cluster',
    () => ({
      policies: [policy({}, { namespaceSelector: NO_LABEL })],
      objects: [foreign('kube-system')],
    }),
    'denies 0+0/0',
    [],
  ],
  [
    'one that matches only empty namespaces',
    () => ({ policies: [policy({}, { namespaceSelector: without('shop') })] }),
    'covers-nothing 0+0/1',
    ['note unused-policy'],
    /its namespaceSelector matches none/,
  ],
  [
    'an exception without conditions',
    () => ({ policies: [policy(), exception()] }),
    'covers-nothing 0+0/1',
    ['note exception-too-wide'],
    /default\/legacy has no conditions/,
  ],
  [
    'the same where Pods cannot be listed',
    () => ({ policies: [policy(), exception()], forbidden: 'pods' }),
    'covers-nothing',
    ['note policy-not-tried', 'note exception-too-wide'],
  ],
  [
    'the same for another cluster',
    () => ({ policies: [policy(), exception()], cluster: { exceptions: [] } }),
    'denies 1+0/1',
    [],
  ],
  [
    'an exception that has expired',
    () => ({ policies: [policy(), exception({ expiresAt: '2020-01-01T00:00:00Z' })] }),
    'denies 1+0/1',
    ['note exception-ended'],
  ],
  [
    'an exception for all images',
    () => ({ policies: [policy(), exception({ images: ['*'] })] }),
    'covers-nothing 0+0/1',
    ['note exception-too-wide'],
  ],
  [
    'an exception whose condition always holds',
    () => ({ policies: [policy(), exception(when('true'))] }),
    'covers-nothing 0+0/1',
    ['note unused-policy'],
    /narrow or delete default\/legacy/,
  ],
  [
    'an exception for one image',
    () => ({
      policies: [policy(), exception({ images: [`${images.old.reference}*`] })],
      objects: pods('signed', 'old'),
    }),
    'denies 1+0/2',
    [],
  ],
  [
    'a cluster that lacks the image policy',
    () => ({ policies: [policy(), validating('true')], cluster: { policies: ['rule'] } }),
    'covers-nothing 0+0/1',
    ['note missing-policy'],
    /does not list signed/,
  ],
  [
    'a project without an image policy',
    () => ({ policies: [validating('true')] }),
    'covers-nothing 0+0/1',
    [],
  ],
  [
    'a cluster that lacks the policy for some of its images',
    () => ({
      policies: [
        policy(),
        policy({ matchImageReferences: [{ glob: 'other.example/*' }] }, {}, 'tools'),
      ],
      cluster: { policies: ['signed'] },
      objects: [...pods('signed'), foreign('shop')],
    }),
    'denies 1+0/2',
    ['note missing-policy'],
    /does not list tools/,
  ],
  [
    'the same where a block list matches those images',
    () => ({
      policies: [unrequired(signatures('== 0'), {}, 'block'), policy({}, {}, 'tools')],
      cluster: { policies: ['block'] },
      objects: pods('other'),
    }),
    'covers-nothing 0+0/1',
    ['note missing-policy'],
    /does not list tools/,
  ],
  [
    'a cluster that lacks a stricter policy for all images',
    () => ({
      policies: [policy(), policy(ALL_IMAGES, {}, 'strict')],
      cluster: { policies: ['signed'] },
      objects: [...pods('signed'), foreign('shop')],
    }),
    'denies 1+0/2',
    [],
  ],
  [
    'an image policy that misses new Pods',
    () => ({ policies: [validating('true'), signed().replace('CREATE, ', '')] }),
    'covers-nothing 0+0/1',
    ['note missing-policy'],
    /matches the creation of Pods/,
  ],
  [
    'functions that deny by other policies',
    () => ({ deployed: { policies: [policy({}, {}, 'earlier')] } }),
    'denies',
    ['note policy-not-tried'],
  ],
  [
    'the same where Pods cannot be listed',
    () => ({
      deployed: {
        policies: [
          signed(
            '',
            '    - expression: images.containers.all(i, verifyImageSignatures(i, [attestors.release]) >= 1)',
          ),
        ],
      },
      forbidden: 'pods',
    }),
    'denies',
    ['note policy-not-tried'],
  ],
  [
    'functions whose policy still audits',
    () => ({ deployed: { policies: [policy(AUDIT)] } }),
    'unknown',
    [],
  ],
  [
    'functions whose policy still has a mistyped glob',
    () => ({
      deployed: { policies: [policy({ matchImageReferences: [{ glob: 'typo.example/*' }] })] },
    }),
    'unknown',
    ['note policy-not-tried'],
  ],
  [
    'functions that are still in audit mode',
    () => ({ deployed: { policies: [policy()], cluster: { mode: 'audit' } } }),
    'audits 0+0/1, 1 on trial',
    [],
  ],
  ['webhooks with another timeout', () => ({ edit: { timeoutSeconds: 3 } }), 'denies 1+0/1', []],
  [
    'webhooks that were edited to leave out an empty namespace',
    () => ({ edit: { namespaceSelector: without('payments') } }),
    'unknown 1+0/1',
    [],
  ],
  [
    'webhooks that were given a condition',
    () => ({ edit: when("request.namespace != 'shop'") }),
    'covers-nothing 0+0/1',
    [],
  ],
]

test.each(ROWS)('status reports %s', async (_, scene, state, said, text) => {
  const found = await examineScene({ policies: [policy()], objects: pods('signed'), ...scene() })
  const { enforcement, coverage: count } = found
  const counts = count ? ` ${count.denying}+${count.partly}/${count.images}` : ''
  const trial = count?.auditing ? `, ${count.auditing} on trial` : ''
  expect([enforcement + counts + trial, found.said], found.text).toEqual([state, said])
  if (text) expect(found.text).toMatch(text)
})

test.each([
  ['no image', {}, 0],
  ['its images if it names the signer', { 'countersign.dev/signer': 'scan' }, 1],
])('a required attestation covers %s', async (_, annotations, count) => {
  const expression =
    'images.containers.all(i, verifyAttestationSignatures(i, attestations.scan, [attestors.release]) > 0)'
  const attestations = [{ name: 'scan', intoto: { type: 'https://example.com/scan' } }]
  const scanned = policy({ attestations, validations: [{ expression }] })
  const { coverage } = await examineScene({
    policies: [{ ...scanned, metadata: { name: 'scanned', annotations } }],
    objects: pods('signed'),
  })
  expect(coverage).toMatchObject({ images: 1, denying: count })
})

const ENDED = '2020-01-01T00:00:00.000Z'

test.each([
  ['a running Pod', {}, STATUS_SAYS.exceptionEnded('default/legacy', ENDED, 'shop/signed')],
  [
    'Pods that cannot be listed',
    { forbidden: 'pods' },
    STATUS_SAYS.exceptionMayBeNeeded('default/legacy'),
  ],
])('status says what an ended exception means for %s', async (_, scene, says) => {
  const policies = [policy(), exception({ ...when('true'), expiresAt: ENDED })]
  const { problems } = await examineScene({ policies, objects: pods('signed'), ...scene })
  expect(problems.find(({ type }) => type === 'exception-ended')?.message).toMatch(says)
})

const inHours = (hours: number) => new Date(START + hours * 3_600_000).toISOString()
const until = (hours: number) =>
  unrequired(`${signatures('> 0')} && time.now() < timestamp('${inHours(hours)}')`)
const KEY = { secrets: [{ id: 'a', env: 'SEAL' }] }
const SEAL_ONLY = { outcomes: { key: KEY, onMissing: 'deny' } }

testVariants<[string, number, boolean, object]>(
  [
    ['a date that runs out soon', 5, true, {}],
    ['no date that is far', 100, false, {}],
    ['that date if only mutate verifies', 5, true, SEAL_ONLY],
  ],
  oneIn(3),
)('status notes %s', async (_, hours, isNoted, config) => {
  const scene = { policies: [until(hours)], config, objects: pods('signed') }
  const { said, text } = await examineScene(scene)
  const note = `Pod shop/signed will fail policy signed from ${inHours(5).replace('.000', '')}`
  expect(said, text).toEqual(isNoted ? ['note time-runs-out'] : [])
  expect(text.includes(note), text).toBe(isNoted)
})
