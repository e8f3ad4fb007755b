import { expect, test } from 'vitest'
import { PROVENANCE } from '#test/fakes/signed-referrer.ts'
import { keyAttestor, policyDocument } from '#test/shared/policy/documents.ts'
import type { Workload } from './cluster.ts'
import type { Files } from './files.ts'
import { openFleet } from './fleet.ts'
import { useRegistries, world } from './registries.ts'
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
