import { findCounts } from '../analysis/evidence.ts'
import { isBlocked } from '../analysis/signature-counts.ts'
import { denies } from '../decide.ts'
import type { Path } from '../document/shape.ts'
import type { CompiledPolicy } from '../types.ts'
import { addRefusal, type Found } from './match-notes.ts'

const WHY = 'under outcomes.onMissing: deny the seal cannot show that a signature is absent'

/** Refuses a policy that has to know that a signature is absent. A seal holds only those that have verified. */
export function checkAbsences(policy: CompiledPolicy, path: Path, found: Found): void {
  const blocked = policy.attestors.filter((each) => isBlocked(policy, each))
  for (const attestor of blocked) {
    const at = [...path, 'attestors', policy.attestors.indexOf(attestor)]
    const message = `this block list also fails the images that attestor ${attestor.name} has not signed, because ${WHY}: set outcomes.onMissing to verify`
    addRefusal(found, denies(policy), at, message)
  }
  if (blocked.length > 0 || !mayNeedExactCount(policy)) return
  const message = `this policy fails an image that only some attestors of one list have signed, because it may need their exact number, and ${WHY}: set outcomes.onMissing to verify, or if one signature is enough, write each validation as \`….all(image, verifyImageSignatures(…) > 0 && …)\``
  addRefusal(found, denies(policy), [...path, 'attestors'], message)
}

/** True if one call counts several attestors, in a policy that a further signature could fail. */
function mayNeedExactCount(policy: CompiledPolicy): boolean {
  if (policy.moreNeverHurts) return false
  const calls = policy.attestors.flatMap((attestor) => findCounts(policy, attestor))
  return new Set(calls).size < calls.length
}
