import { expect, test } from 'vitest'
import { admit, podWith, said } from '#test/fakes/world.ts'
import { BUILT, image, only, policy, useWorld, VERIFIED } from '../../engine/attestations/setup.ts'
import { origin, pushCopy, startEngine, useOrigin } from './setup.ts'
import { COUNT, DENIED } from './verify-fixtures.ts'

useWorld()
useOrigin()

test.each([
  ['a signature', 'lacks', `${COUNT} > 0`],
  ['a signature', 'has', `${COUNT} > 0`],
  ['an attestation', 'lacks', VERIFIED],
  ['an attestation', 'has', VERIFIED],
  ['a payload', 'lacks', `${VERIFIED} && ${BUILT}`],
])(
  'each denial for %s says so if the origin %s the digest, without another request',
  async (_, origins, expression) => {
    const copy = origins === 'has' ? (await pushCopy()).copy : await image()
    const engine = await startEngine(policy(only(expression)))
    origin.requests.length = 0
    for (const _ of ['the first Pod', 'a Pod that the cache answers']) {
      const message = said((await admit(engine, podWith([copy.pinned]))).validated)
      expect(message).toContain(DENIED)
      expect(message.includes('does not have this digest')).toBe(origins === 'lacks')
    }
    const asked = origin.requests.filter(({ url }) => url.endsWith(`/manifests/${copy.digest}`))
    expect(asked).toHaveLength(1)
  },
)
