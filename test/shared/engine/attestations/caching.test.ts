import { describe, expect, test } from 'vitest'
import { attested, byKey, only, policy, SLSA, useWorld, verdict } from './setup.ts'

useWorld()

describe('the cache of an instance', () => {
  test('keeps the results for different types and attestors apart', async () => {
    const one = await attested()
    const count = (attestation: string, attestor: string) =>
      `verifyAttestationSignatures(images.containers[0], attestations.${attestation}, [attestors.${attestor}])`
    const text = policy({
      attestors: [byKey('release'), byKey('audit')],
      attestations: [
        { name: 'slsa', intoto: { type: SLSA } },
        { name: 'vuln', intoto: { type: 'vuln' } },
      ],
      ...only(
        `[${count('slsa', 'release')}, ${count('vuln', 'release')}, ${count('slsa', 'audit')}] == [1, 0, 0]`,
      ),
    })
    expect(await verdict(text, one)).toBe('admitted')
  })
})
