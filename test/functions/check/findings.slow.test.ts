import { describe, expect, test } from 'vitest'
import { AdmissionError, type ErrorCode } from '#shared/errors.ts'
import { objectAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { IMAGE_VOLUMES } from '#shared/policy/analysis/image-volumes.ts'
import { readRunningPods, sampleRunningPods } from '#shared/tools/fleet/inspect/check/sample.ts'
import { labelling } from '#test/fakes/pod-mutations.ts'
import { withRecord } from '#test/fakes/running.ts'
import { podWith } from '#test/fakes/world.ts'
import { STATUS_SAYS } from '#test/sentences/status.ts'
import {
  createKms,
  images,
  inKms,
  KMS,
  pods,
  refuse,
  sealed,
  signed,
  useImages,
  validating,
  withhold,
  world,
} from './fixtures.ts'
import { listing, NAMESPACES, running, type Setup, startFunctions } from './setup.ts'

useImages()

type Row = [
  name: string,
  setup: () => Setup,
  pods: () => JsonObject[],
  said: string[],
  text?: RegExp,
]

function sealInKms(code: ErrorCode, failures = Infinity): Setup {
  let calls = 0
  const generateMac = async () => {
    if (calls++ < failures) throw new AdmissionError(code, 'no MAC')
    return new Uint8Array(32)
  }
  return {
    policies: [signed()],
    config: { ...KMS, outcomes: { key: { kms: 'awskms:///alias/seal' } } },
    platform: { kms: { ...createKms({ read: true }), generateMac } },
  }
}

const withVolumes = () =>
  signed(
    `  images: [{name: volumes, expression: ${JSON.stringify(IMAGE_VOLUMES)}}]`,
    '    - expression: (images.containers + images.volumes).all(i, verifyImageSignatures(i, [attestors.release]) > 0)',
  )

function mounting(): JsonObject {
  const pod = running('mounting', images.signed)
  const volumes = [{ name: 'data', image: { reference: images.other.pinned } }]
  return { ...pod, spec: { ...objectAt(pod, 'spec'), volumes } }
}

const ROWS: Row[] = [
  ['a signed image', () => ({ policies: [signed()] }), () => pods('signed'), []],
  [
    'a rule about tags beside the digests that mutate has added',
    () => ({
      policies: [
        signed(
          '',
          '    - expression: images.containers.all(i, i.endsWith(":1.0") && verifyImageSignatures(i, [attestors.release]) > 0)',
        ),
      ],
    }),
    () => [withRecord(running('signed', images.signed), [images.signed.pinned])],
    [],
  ],
  [
    'old unsigned workloads beside a signed one',
    () => ({ policies: [signed()] }),
    () => pods('unsigned', 'old', 'signed'),
    [],
  ],
  [
    'one old unsigned workload alone',
    () => ({ policies: [signed()] }),
    () => pods('unsigned'),
    ['note policy-rejects'],
    /countersign audit/,
  ],
  [
    'only unsigned workloads',
    () => ({ policies: [signed()] }),
    () => pods('unsigned', 'old'),
    ['fail policy-rejects'],
    new RegExp(STATUS_SAYS.rejectsAll('signed', 2)),
  ],
  [
    'a mistyped field',
    () => ({ policies: [signed('', '    - expression: object.spec.container.size() > 0')] }),
    () => pods('signed', 'old'),
    ['fail policy-fails'],
    new RegExp(`${STATUS_SAYS.endsInError('policy signed')} ${STATUS_SAYS.errorForAll(2)}`),
  ],
  [
    'only an unsupported signature',
    () => ({ policies: [signed()] }),
    () => pods('future'),
    ['fail policy-fails'],
    /a signature is not supported[,;] .*lists the images to sign again/,
  ],
  [
    'an unsupported signature beside a valid one',
    () => ({ policies: [signed()] }),
    () => pods('future', 'signed'),
    [],
  ],
  [
    'a wrong key',
    () => ({ policies: [signed()] }),
    () => pods('other'),
    ['fail policy-rejects'],
    /policy signed rejects Pod shop\/other.*correct the attestors/,
  ],
  [
    'a wrong key in a policy that audits',
    () => ({ policies: [signed('  validationActions: [Audit]')] }),
    () => pods('other'),
    ['note policy-rejects'],
  ],
  [
    'a wrong key in audit mode',
    () => ({ policies: [signed()], cluster: { mode: 'audit' } }),
    () => pods('other'),
    ['note policy-rejects'],
  ],
  [
    'a wrong key in a policy that selects namespaces by label',
    () => ({
      policies: [
        signed('    namespaceSelector: {matchLabels: {tier: prod}}').replace(
          /( {2}matchImageReferences.*\n)(.*\n)/,
          '$2$1',
        ),
      ],
    }),
    () => pods('other'),
    ['fail policy-rejects'],
  ],
  [
    'unsigned images where no webhook looks',
    () => ({ policies: [signed()] }),
    () => [running('a', images.other, { namespace: 'kube-system' })],
    [],
  ],
  [
    'a registry that refuses',
    () => ({ policies: [signed()], platform: { fetch: refuse('/v2/shop') } }),
    () => pods('signed'),
    ['fail registry-fails'],
    new RegExp(
      `${STATUS_SAYS.registryFails('signed', 'Pod shop/signed', '127')}.*${STATUS_SAYS.correctPassword}`,
    ),
  ],
  [
    'a registry that refuses under onMissing: deny',
    () => ({
      policies: [signed()],
      platform: { fetch: refuse('/v2/shop') },
      config: { outcomes: { onMissing: 'deny', key: { secrets: [{ id: 'a', env: 'SEAL' }] } } },
    }),
    () => pods('signed'),
    ['fail registry-fails'],
    /the mutate function/,
  ],
  [
    'a repository that refuses an image that was verified before',
    () => ({ policies: [signed()], platform: { fetch: refuse('/shop/old') } }),
    () => [...pods('signed'), sealed(running('old', images.old))],
    ['fail registry-fails'],
  ],
  [
    'a registry that withholds one image that was verified before',
    () => ({ policies: [signed()], platform: { fetch: withhold('/shop/old') } }),
    () => [...pods('signed'), sealed(running('old', images.old))],
    ['note registry-fails'],
    /cannot verify Pod shop\/old: registry \S+ refuses the image[,;] .*replace the image/,
  ],
  [
    'a repository that refuses one old workload',
    () => ({ policies: [signed()], platform: { fetch: refuse('/shop/old') } }),
    () => pods('old', 'signed'),
    ['note registry-fails'],
  ],
  [
    'a registry that is not allowed',
    () => ({ policies: [signed()], config: { registries: {} } }),
    () => pods('signed'),
    ['fail registry-fails'],
    /registries\.allow/,
  ],
  [
    'a Pod with a mistyped tag',
    () => ({ policies: [signed()] }),
    () => [podWith([`${images.signed.reference}:typo`])],
    [],
  ],
  [
    'a key that may not be read',
    () => ({ policies: [inKms()], config: KMS, platform: { kms: createKms({ read: false }) } }),
    () => pods('signed'),
    ['fail key-fails'],
    new RegExp(
      `${STATUS_SAYS.keyFails('signed', 'release')}.*awskms:.*alias/release.*kms:GetPublicKey`,
    ),
  ],
  [
    'such a key while nothing runs',
    () => ({ policies: [inKms()], config: KMS, platform: { kms: createKms({ read: false }) } }),
    () => [],
    ['fail key-fails'],
  ],
  [
    'a sealing key that is not set',
    () => ({ policies: [signed()], platform: { env: { SEAL: '' } } }),
    () => pods('signed'),
    ['fail key-fails'],
    /sealing key.*SEAL/,
  ],
  [
    'a sealing key that KMS refuses',
    () => sealInKms('KMS_REFUSED'),
    () => pods('signed'),
    ['fail key-fails'],
    /sealing key.*kms:GenerateMac/,
  ],
  [
    'a sealing key while KMS does not answer',
    () => sealInKms('KMS_UNAVAILABLE'),
    () => pods('signed'),
    ['fail key-fails'],
    /sealing key.*KMS did not answer/,
  ],
  ['a sealing key that times out once', () => sealInKms('DEADLINE_EXCEEDED', 1), () => [], []],
  ['a sealing key while KMS fails once', () => sealInKms('KMS_UNAVAILABLE', 1), () => [], []],
  [
    'a sealing key that KMS refuses once',
    () => sealInKms('KMS_REFUSED', 1),
    () => [],
    ['fail key-fails'],
  ],
  [
    'an image volume that was verified, and whose repository is now refused',
    () => ({ policies: [withVolumes()], platform: { fetch: refuse('/shop/other/') } }),
    () => [...pods('signed'), sealed(mounting(), [{ image: images.other.pinned }])],
    ['fail registry-fails'],
  ],
  [
    'a typo in an image policy',
    () => ({
      policies: [
        signed('', '    - expression: images.containers.all(i, object.spec.container.size() > 0)'),
      ],
    }),
    () => pods('signed'),
    ['fail policy-fails'],
    /container/,
  ],
  [
    'a typo in a ValidatingPolicy while nothing runs',
    () => ({ policies: [validating('object.spec.container.size() > 0')] }),
    () => [],
    ['fail policy-fails'],
    /ValidatingPolicy rule .*policy-0\.yaml/,
  ],
  [
    'a typo in a MutatingPolicy',
    () => ({ policies: [labelling('label', 'a', 'object.spec.container[0].name')] }),
    () => pods('signed'),
    ['fail policy-fails'],
    /MutatingPolicy label/,
  ],
  [
    'a label that no workload has',
    () => ({ policies: [validating("object.metadata.labels['taem'] != ''")] }),
    () => pods('signed', 'old'),
    ['fail policy-fails'],
  ],
  [
    'a label that only the test Pod lacks',
    () => ({ policies: [validating("object.metadata.labels['team'] != ''")] }),
    () => [running('a', images.old, { labels: { team: 'a' } })],
    [],
  ],
  [
    'such a label while nothing runs',
    () => ({ policies: [validating("object.metadata.labels['team'] != ''")] }),
    () => [],
    ['note policy-fails'],
  ],
  [
    'a ValidatingPolicy that rejects all that runs',
    () => ({ policies: [validating('false')] }),
    () => pods('signed', 'old'),
    ['fail policy-rejects'],
    /all 2 workloads.*correct the policy/,
  ],
  [
    'one that rejects the one old workload',
    () => ({ policies: [validating('false')] }),
    () => pods('old'),
    [],
  ],
  [
    'one that admits only what controllers create',
    () => ({ policies: [validating("request.userInfo.username.startsWith('system:')")] }),
    () => pods('signed', 'old'),
    [],
  ],
  [
    'an old unsigned workload whose seal is about no image',
    () => ({ policies: [signed()] }),
    () => [sealed(running('old', images.old), [])],
    ['note policy-rejects'],
  ],
  [
    'an unsigned image that was verified before',
    () => ({ policies: [signed()] }),
    () => [sealed(running('old', images.old))],
    ['fail policy-rejects'],
  ],
  [
    'such an image beside one that passes',
    () => ({ policies: [signed()] }),
    () => [...pods('signed'), sealed(running('old', images.old))],
    ['note policy-rejects'],
    /Pod shop\/old, which was verified/,
  ],
  [
    'more old unsigned workloads than are tried',
    () => ({ policies: [signed()] }),
    () =>
      [...'abcdef'].map((name) =>
        running(name, images.old, { owner: ['apps/v1', 'StatefulSet', name] }),
      ),
    ['note policy-rejects'],
  ],
]

describe('what a check finds', () => {
  test.each(ROWS)('%s', async (_, setup, list, expected, text) => {
    const { check } = await startFunctions(world, setup())
    const { said, problems } = await check(list())
    expect(said, JSON.stringify(problems)).toEqual(expected)
    if (text) expect(`${problems[0]!.message}: ${problems[0]!.fix}`).toMatch(text)
  })

  test.each([
    { onMissing: 'deny', secret: 't', said: ['fail key-fails'] },
    { onMissing: 'verify', secret: 't', said: ['note key-fails'] },
    { onMissing: 'deny', secret: 's', said: [] },
  ])('a replica with the secret $secret under $onMissing', async ({ onMissing, secret, said }) => {
    const outcomes = { onMissing, key: { secrets: [{ id: 'a', env: 'SEAL' }] } }
    const setup = { policies: [signed()], config: { outcomes } }
    const first = await startFunctions(world, setup)
    const env = { SEAL: btoa(secret.repeat(32)) }
    const second = await startFunctions(world, { ...setup, platform: { env } })
    const send = async (pod: JsonObject) => {
      const [a, b] = [await first.send(pod), await second.send(pod)]
      return { ...a, warnings: `${a.warnings}\n${b.warnings}` }
    }
    expect((await first.check(pods('signed'), { send })).said).toEqual(said)
  })

  test('asking until the rate limit is met turns a wrong key unknown, and not into a note', async () => {
    const { check } = await startFunctions(world, { policies: [signed()] })
    const all = [...'abcde'].map((name) =>
      running(name, images.other, { owner: ['apps/v1', 'StatefulSet', name] }),
    )
    const said = new Set<string>()
    await check(pods('other'))
    for (let run = 0; run < 7; run++) for (const each of (await check(all)).said) said.add(each)
    expect([...said]).toEqual(['fail policy-rejects', 'unknown policy-rejects'])
  })

  test('the sample has a bound, names idle policies, and says whether it saw all Pods', async () => {
    const idle = signed().replace('name: signed', 'name: idle').replace('/*', '/typo/*')
    const { subject } = await startFunctions(world, { policies: [signed(), idle] })
    const sample = async (count: number) => {
      const paths: string[] = []
      const many = Array.from({ length: count }, (_, at) =>
        running(`p${at}`, images.old, {
          namespace: 'default',
          owner: ['apps/v1', 'StatefulSet', `s${at}`],
        }),
      )
      const client = listing([...many, sealed(running('last', images.signed))], paths)
      const found = await sampleRunningPods({ ...subject, client, now: 0 }, NAMESPACES)
      const [group] = found.groups
      return [
        found.seen,
        paths.length,
        group!.pods.length,
        group!.pods[0]!.name,
        found.idle.map(({ name }) => name),
      ]
    }
    expect(await sample(10)).toEqual(['all', 1, 5, 'shop/last', ['idle']])
    expect(await sample(3000)).toEqual(['some', 2, 5, 'shop/last', ['idle']])
  })

  test('a namespace that the webhooks leave out is read in a large cluster too', async () => {
    const { subject } = await startFunctions(world, { policies: [signed()] })
    const many = Array.from({ length: 600 }, (_, at) =>
      running(`p${at}`, images.old, { namespace: 'default' }),
    )
    const client = listing([...many, running('hidden', images.old, { namespace: 'kube-system' })])
    const found = await readRunningPods({ ...subject, client, now: 0 }, NAMESPACES, () => true)
    expect(found.pods.map(({ name }) => name)).toContain('kube-system/hidden')
  })
})
