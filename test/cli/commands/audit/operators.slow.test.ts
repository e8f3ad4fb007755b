import { describe, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { OUTCOMES_ANNOTATION } from '#shared/seal/annotation.ts'
import {
  type PodOptions,
  runningPod,
  storedMetadata,
  storedNamespace,
} from '#test/fakes/running.ts'
import { ownedPod } from '#test/fakes/workloads.ts'
import { admit, podWith, policyText } from '#test/fakes/world.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { runs, type Setup, startAudits, WIDE_EXCEPTIONS } from './setup.ts'

const { world, signed, unsigned, run, audit } = await startAudits(WIDE_EXCEPTIONS)

const OPERATED: PodOptions = { owner: ['postgresql.cnpg.io/v1', 'Cluster', 'db'] }
const DENY = policyText(world.keys)
const withSpec = (spec: string) => policyText(world.keys, { spec: `  ${spec}` })
const AUDIT = withSpec('validationActions: [Audit]')
/** It verifies nothing, and pins the tags that are exempt from the other. */
const PINNING = policyText(world.keys, {
  name: 'pinning',
  spec: '  validationConfigurations: {required: false}',
  validations: '    - expression: "true"',
})

const exception = (spec: object) =>
  JSON.stringify({
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'vendors', namespace: 'shop' },
    spec: { policyRefs: [{ name: 'signed', kind: 'ImageValidatingPolicy' }], ...spec },
  })
const whatIf = (...proposed: string[]): Setup => ({
  policies: [AUDIT],
  proposed,
})
const db = (image = signed, options = OPERATED) => runningPod('db-1', [runs(image)], options)
const pinnedDb = runningPod('db-2', [[signed.pinned, '']], OPERATED)

async function listWarned(objects: object[], setup: Setup) {
  const { workloads, found } = await audit(objects, setup)
  const warned = workloads.flatMap(({ name, warnings = [] }) =>
    warnings.map(({ type, exceptions = [] }) => [name, type, ...exceptions].join(' ')),
  )
  return [...warned, found.at(-1)]
}

testVariants<[string, object[], Setup, (string | number)[]]>(
  [
    ['a signed tag is named', [db()], whatIf(DENY), ['db operator-tag', 0]],
    [
      'it is named once for all Pods, under pin: pods too',
      [db(), runningPod('db-2', [runs(signed), runs(signed)], OPERATED)],
      { ...whatIf(DENY), cluster: { pin: 'pods' } },
      ['db operator-tag', 0],
    ],
    [
      'it is named in a cluster that is in audit mode today',
      [db()],
      { proposed: [DENY], cluster: { mode: 'audit' } },
      ['db operator-tag', 0],
    ],
    ['a policy on trial pins nothing there', [db()], whatIf(AUDIT), [0]],
    [
      'it is named in a namespace under break-glass',
      [
        storedNamespace('glass', { 'countersign.dev/break-glass': 'true' }),
        db(signed, { ...OPERATED, namespace: 'glass' }),
      ],
      whatIf(DENY),
      ['db operator-tag', 0],
    ],
    [
      'an exempt tag is not pinned',
      [db(unsigned)],
      whatIf(DENY, exception({ images: [unsigned.tagged] })),
      [0],
    ],
    [
      'a tag is pinned if an exception names its digest',
      [db(unsigned)],
      whatIf(DENY, exception({ images: [unsigned.pinned] })),
      ['db operator-tag', 0],
    ],
    [
      'an exempt tag that another policy pins is named with its exception',
      [db(unsigned)],
      whatIf(DENY, PINNING, exception({ images: [unsigned.tagged] })),
      ['db operator-tag shop/vendors', 0],
    ],
    [
      'an exception for the whole repository needs no change',
      [db(unsigned)],
      whatIf(DENY, PINNING, exception({ images: [`${unsigned.reference}*`] })),
      ['db operator-tag', 0],
    ],
    [
      'an exception for the whole Pod pins nothing',
      [db(unsigned)],
      whatIf(DENY, exception({})),
      [0],
    ],
    ['a tag that would be denied has only its finding', [db(unsigned)], whatIf(DENY), [1]],
    ['Pods that are pinned already are not named', [pinnedDb], whatIf(DENY), [0]],
    ['nor is an older Pod beside a pinned one', [db(), pinnedDb], whatIf(DENY), [0]],
    ['a Pod without a controller is not named', [db(signed, {})], whatIf(DENY), [0]],
    [
      'nor is one of a built-in controller, beside an equal one of an operator',
      [runningPod('web', [runs(signed)], { owner: ['apps/v1', 'StatefulSet', 'web'] }), db()],
      whatIf(DENY),
      ['db operator-tag', 0],
    ],
    [
      'nor is one in a namespace that the webhooks leave out',
      [storedNamespace('kube-system'), db(signed, { ...OPERATED, namespace: 'kube-system' })],
      whatIf(DENY),
      [0],
    ],
    [
      'an image that no policy covers is not named',
      [db()],
      whatIf(withSpec('matchImageReferences: [{glob: "*/other*"}]')),
      [0],
    ],
    [
      'a policy that pins nothing names nothing',
      [db()],
      whatIf(withSpec('validationConfigurations: {mutateDigest: false, verifyDigest: false}')),
      [0],
    ],
    [
      'nor does one for the background only',
      [db()],
      whatIf(withSpec('evaluation: {admission: {enabled: false}}')),
      [0],
    ],
    ['an audit without --policies names nothing', [db()], {}, [0]],
  ],
  oneIn(3),
)('%s', async (_, objects, setup, expected) => {
  expect(await listWarned(objects, setup)).toEqual(expected)
})

test.each(['text', 'yaml', 'csv', 'html', 'policyreport'])(
  '-o %s has the image to copy',
  async (format) => {
    const { code, out } = await run([db()], whatIf(DENY), '-o', format)
    expect([code, out.replace(/\s+/g, ' ')]).toEqual([
      0,
      expect.stringContaining(`write ${signed.pinned} into the custom resource`),
    ])
  },
)

test.each([false, true])('the advice says if the tag has moved: %s', async (hasMoved) => {
  const image = await world.push(`moving-${hasMoved}`, [])
  if (hasMoved) await pushImage(image.target, { text: 'next', tag: '1.0' })
  const setup = whatIf(DENY, PINNING, exception({ images: [`${image.reference}*`] }))
  const [warning] = (await audit([db(image)], setup)).workloads[0]!.warnings!
  expect(warning!.fix.endsWith(`the Pod runs ${image.digest}`)).toBe(hasMoved)
})

test('an exception for a digest shows that the operator asks for it, and needs no tag', async () => {
  const image = await world.push('retired', [])
  const stored = world.registry.repositories.get('retired')
  stored?.tags.delete('1.0')
  const setup = { policies: [DENY, exception({ images: [image.tagged, image.pinned] })] }
  const pod = ownedPod('db', [image.pinned], { annotations: { [OUTCOMES_ANNOTATION]: '{}' } })
  expect(await listWarned([pod], setup)).toEqual(['db untagged-digest', 0])
  stored?.manifests.delete(image.digest)
  expect((await audit([pod], setup)).found).toEqual(['db skip', 'db cannot-restart', 1])
})

describe('the way out', () => {
  /** The image that an operator's Pod gets, or `denied`. */
  async function create(policies: string[], image: string) {
    const pod = podWith([image], storedMetadata('db-1', OPERATED))
    const { final, validated } = await admit(await world.engine(policies), pod)
    return validated.allowed ? final.spec : 'denied'
  }
  const asWritten = (image: string) => ({ containers: [{ image }] })

  test.each([
    ['a signed image', ['release'] as const, () => []],
    ["a vendor's tag", [], (tag: string) => [tag]],
    ["a vendor's repository", [], (tag: string) => [tag.replace(':1.0', '*')]],
  ])('for %s leaves the Pod as written after the tag has moved', async (name, keys, exempt) => {
    const image = await world.push(name.replace(/\W+/g, '-'), keys)
    const toPolicies = (images: string[]) => [
      DENY,
      ...(images[0] ? [PINNING, exception({ images })] : []),
    ]
    const before = toPolicies(exempt(image.tagged))
    expect(await create(before, image.tagged)).toMatchObject(asWritten(image.pinned))

    const { workloads } = await audit([db(image)], whatIf(...before))
    const [{ fix = '', exceptions = undefined } = {}] = workloads[0]?.warnings ?? []
    const copied = fix.split(' ')[1] ?? ''
    const after = toPolicies([...exempt(image.tagged), ...(exceptions ? [copied] : [])])
    expect(await create(after, copied)).toMatchObject(asWritten(copied))
    expect(
      await listWarned([runningPod('db-1', [[copied, '']], OPERATED)], whatIf(...after)),
    ).toEqual([0])

    await pushImage(image.target, { text: 'moved', tag: '1.0' })
    expect(await create(after, copied)).toMatchObject(asWritten(copied))
    // The exception has to change exactly where the warning says so.
    expect((await create(before, copied)) === 'denied').toBe(exceptions !== undefined)
    expect(await create(after, unsigned.tagged)).toBe('denied')
    const other = await pushImage(image.target, { text: 'other', tag: '2.0' })
    const isRepositoryExempt = exempt(image.tagged)[0]?.endsWith('*') === true
    expect((await create(after, `${image.tagged}@${other.digest}`)) !== 'denied').toBe(
      isRepositoryExempt,
    )
  })
})
