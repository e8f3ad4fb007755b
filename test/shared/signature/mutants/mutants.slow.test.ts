import { isDeepStrictEqual } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { AdmissionError } from '#shared/errors.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { Random } from '#test/generator/random.ts'
import { IS_FULL } from '#test/runner/full.ts'
import { SEED, scale } from '#test/runner/random.ts'
import { mutate } from './mutate.ts'
import { REPOSITORY_TARGETS } from './repositories.ts'
import { REVIEW_TARGETS } from './reviews.ts'
import { SIGNED_AFTERWARDS } from './signed-afterwards.ts'
import { SIGSTORE_TARGETS } from './sigstore.ts'
import type { Target } from './target.ts'
import { startWatchdog } from './watchdog.ts'
import { X509_TARGETS } from './x509.ts'

/** An ordinary run has only a second or two for these, so a full run multiplies them by more than other random cases. */
const FULL_FACTOR = IS_FULL ? 10 : 1

useHeldTimers()

let watchdog: ReturnType<typeof startWatchdog>
beforeAll(() => {
  watchdog = startWatchdog()
})
afterAll(async () => {
  await watchdog.stop()
})

/** What the verifier concludes from the document, and what the document really holds. Undefined if it is not accepted. */
async function examine(target: Target, document: Buffer) {
  try {
    const concluded = await target.verify(new Uint8Array(document))
    return concluded === undefined ? undefined : { concluded, signed: target.readSigned(document) }
  } catch (thrown) {
    if (thrown instanceof AdmissionError && target.listCodes(document).includes(thrown.code))
      return undefined
    throw new Error(`unexpected error for ${document.toString('base64')}`, { cause: thrown })
  }
}

const SIGNATURES = [...SIGSTORE_TARGETS, ...SIGNED_AFTERWARDS, ...X509_TARGETS]

for (const target of [...SIGNATURES, ...REVIEW_TARGETS, ...REPOSITORY_TARGETS]) {
  const count = scale(target.cases) * FULL_FACTOR
  const name = `${count} mutants of ${target.name} verify only if what is signed and its signer are unchanged`
  // The watchdog limits each mutant, so the test needs no timeout that a large scale would exceed.
  test(name, { timeout: 0 }, async () => {
    watchdog.watch(`The original of ${target.name}`)
    const original = Buffer.from(target.original)
    const donors = target.donors.map((donor) => Buffer.from(donor))
    const genuine = await examine(target, original)
    expect(genuine).toBeDefined()
    expect([genuine?.signed].flat()).not.toContain(false)
    for (const donor of donors) expect(await examine(target, donor)).toBeUndefined()

    const random = new Random(SEED)
    let refused = 0
    for (let at = 1; at <= count; at++) {
      watchdog.watch(`Mutant ${at} of ${target.name}, from seed ${SEED},`)
      const other = random.pick(donors)
      const isSwapped = target.mutatesDonors && random.chance(0.5)
      const [start, donor] = isSwapped ? [other, original] : [original, other]
      let mutant = mutate(random, start, donor)
      while (random.chance(0.3)) mutant = mutate(random, mutant, donor)
      const found = await examine(target, mutant)
      if (found === undefined) refused++
      else if (!isDeepStrictEqual(found, genuine))
        expect(found, `mutant ${at} was accepted: ${mutant.toString('base64')}`).toEqual(genuine)
    }
    // Otherwise the mutants would hardly differ from the original.
    expect(refused).toBeGreaterThan(count / 10)
  })
}
