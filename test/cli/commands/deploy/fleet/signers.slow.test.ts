import { expect, test } from 'vitest'
import { askAt, mint, mintRoot, pemOf } from '#test/fakes/pki.ts'
import { signNotary } from '#test/fakes/publish.ts'
import { PROVENANCE } from '#test/fakes/signed-referrer.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { keyAttestor, policyDocument } from '#test/shared/policy/documents.ts'
import type { Workload } from './cluster.ts'
import type { Files } from './files.ts'
import { openFleet } from './fleet.ts'
import { digests, useRegistries, world } from './registries.ts'
import { DEPLOYED, WEB } from './rows.ts'

useRegistries()

/** It has no Pod now, so only a comparison of the workloads finds it. */
const NIGHTLY: Workload = { name: 'nightly', image: 'built', kind: 'CronJob' }

/** Default deny, and a policy that admits `built` by its provenance. */
function createPolicies(isAnnotated: boolean): object[] {
  const check = 'verifyAttestationSignatures(i, attestations.provenance, [attestors.release]) > 0'
  const built = policyDocument({
    matchImageReferences: [{ glob: '*/built:*' }],
    attestors: [keyAttestor('release', { data: world.keys.release })],
    attestations: [{ name: 'provenance', intoto: { type: PROVENANCE } }],
    validations: [{ expression: `images.containers.all(i, ${check})` }],
  })
  const annotations = isAnnotated ? { 'countersign.dev/signer': 'provenance' } : {}
  return [
    { ...built, metadata: { name: 'built', annotations } },
    policyDocument({ attestors: [] }, 'default-deny'),
  ]
}

/** Whether the annotation is in the files, and in the bundle if the project has one. */
interface Annotated {
  files: boolean
  bundle?: boolean
}

function toFiles({ files, bundle }: Annotated): Files {
  return {
    spec: '  matchImageReferences: [{ glob: "*/both:*" }]',
    more: createPolicies(files),
    ...(bundle !== undefined && { bundled: createPolicies(bundle) }),
  }
}

const STOPPED = /policy default-deny denies CronJob shop\/nightly, which the serving version admits/

test.each<[string, Annotated, number, RegExp]>([
  ['is stopped if the files lack the annotation', { files: false }, 1, STOPPED],
  [
    'is stopped if only the bundle lacks the annotation',
    { files: true, bundle: false },
    1,
    STOPPED,
  ],
  ['is deployed once the bundle has the annotation', { files: true, bundle: true }, 0, DEPLOYED],
])(
  'an upgrade of functions that count a provenance for default deny %s',
  async (_, annotated, code, said) => {
    const counted = toFiles({ files: true, ...('bundle' in annotated && { bundle: true }) })
    const fleet = await openFleet({ ...counted, version: '0.10.0' }, { east: [WEB, NIGHTLY] })
    const running = ['east calls', 'east/web', 'east/nightly']
    expect(await fleet.replay()).toEqual(running)
    await fleet.edit(toFiles(annotated))
    expect(await fleet.deploy()).toEqual({
      code,
      hasMoved: code === 0,
      said: expect.stringMatching(said),
    })
    expect(await fleet.replay()).toEqual(running)
  },
)

test('an upgrade is stopped for a responder that revocation.allow lacks', FULL_ONLY, async () => {
  const { host } = world.registry
  const validity = [new Date('2020-01-01'), new Date('2049-01-01')] as const
  const ca = mintRoot({ validity })
  const leaf = mint({ issuer: ca, validity, extra: askAt({ crl: [`http://${host}/list`] }) })
  const { target, descriptor, digest } = await world.push('shop/unsigned', [])
  digests.set('unsigned', digest)
  await signNotary(target, descriptor, [leaf, ca])
  const check = 'verifyImageSignatures(i, [attestors.vendor]) > 0'
  const files: Files = {
    spec: '  matchImageReferences: [{ glob: "*/both:*" }]',
    more: [
      policyDocument(
        {
          matchImageReferences: [{ glob: '*/unsigned:*' }],
          attestors: [{ name: 'vendor', notary: { certs: { value: pemOf(ca) } } }],
          validations: [{ expression: `images.containers.all(i, ${check})` }],
        },
        'vendor',
      ),
    ],
  }
  const before = { ...files, version: '0.10.0', config: { revocation: { mode: 'skip' } } }
  const fleet = await openFleet(before, { east: [WEB, { ...NIGHTLY, image: 'unsigned' }] })
  await fleet.edit(files)
  const { code, hasMoved, said } = await fleet.deploy()
  expect([code, hasMoved], said).toEqual([1, false])
  expect(said).toContain(
    `'${host}' is not a public host name: if you trust it, add it to revocation.allow`,
  )
})
