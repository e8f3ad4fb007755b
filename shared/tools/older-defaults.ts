import { getName, stringAt } from '../json/fields.ts'
import type { JsonObject } from '../json.ts'
import { isDefaultDeny } from '../policy/default-deny.ts'
import { type CompiledPolicy, policyKey } from '../policy/types.ts'

// Commands without a config count signers as a new project does. The policies may belong to an older
// project all the same, so a failure of default deny is evaluated again by that project's rule.

/** The remark on an image that default deny fails only by the rule of a new project. */
export const OLDER_DEFAULTS_MAY_ADMIT =
  'a project with `defaults` before "0.9" may admit the image, because it counts any attestation as a signer: use your project\'s config to find out'

/** One policy's result for one request. */
interface PolicyResult {
  policy: string
  status: string
}

/** Lists the default-deny policies that an older project may evaluate differently. */
export function listAffectedByDefaults(policies: readonly CompiledPolicy[]): Set<string> {
  const hasAttestations = policies.some(({ attestations }) => attestations.length > 0)
  return new Set(hasAttestations ? policies.filter(isDefaultDeny).map(policyKey) : [])
}

/** Returns a note for each of the `affected` policies that fails an object, but not in an older project. */
export async function noteOlderDefaults(
  affected: ReadonlySet<string>,
  object: JsonObject,
  results: readonly PolicyResult[],
  evaluateAsOlder: () => Promise<readonly PolicyResult[]>,
): Promise<string[]> {
  const failing = results.filter(({ policy, status }) => status === 'fail' && affected.has(policy))
  if (failing.length === 0) return []
  const older = await evaluateAsOlder()
  const name = getName(object) || stringAt(object, 'metadata', 'generateName')
  const subject = `${stringAt(object, 'kind')} ${name}`.trim()
  return failing
    .filter(({ policy }) => older.some((each) => each.policy === policy && each.status !== 'fail'))
    .map(({ policy }) => `policy ${policy} fails ${subject}; ${OLDER_DEFAULTS_MAY_ADMIT}`)
}
