import type { TextFile } from '#cli/files/read.ts'
import { type CompiledPolicy, type LoadedPolicies, policyId } from '#shared/policy/types.ts'
import type { Finding } from '../finding.ts'
import { findAbsentNames } from './absent-names.ts'
import { findIdentityMistakes, findLoneRoots, findOpenWorkflows } from './attestors.ts'
import { createLocator } from './locate.ts'
import { findLookupMistakes } from './lookups.ts'
import type { Mistake } from './mistake.ts'
import { findPayloadMistakes } from './payloads.ts'

/** Finds the mistakes that the loader does not report, and that therefore only `lint` shows. */
export async function findMistakes(
  { policies, background }: LoadedPolicies,
  files: readonly TextFile[],
): Promise<Finding[]> {
  const all = [...policies, ...background]
  const variants = new Map(
    all
      .filter(({ autogen }) => autogen && autogen !== 'extract')
      .map((each) => [policyId(each), each]),
  )
  const locate = createLocator(files)
  const found = all
    .filter(({ autogen }) => autogen === undefined)
    .map(async (policy) =>
      [
        ...findAbsentNames(policy, variants.get(policyId(policy))),
        ...findPayloadMistakes(policy),
        ...findLookupMistakes(policy),
        ...(await findIdentityMistakes(policy)),
        ...(await findOpenWorkflows(policy)),
        ...(await findLoneRoots(policy)),
      ].flatMap((mistake) => listOwners(policy, mistake).flatMap((each) => locate(each, mistake))),
    )
  const diagnostics = (await Promise.all(found)).flat()
  return [...new Map(diagnostics.map((each) => [JSON.stringify(each), each])).values()]
}

/** A mistake in a condition belongs to the exceptions that have it, if any do. They share its expression. */
function listOwners(policy: CompiledPolicy, { at }: Mistake) {
  const owners = policy.exceptions.filter(({ matchConditions }) =>
    matchConditions.some(({ expression }) => 'expression' in at && expression === at.expression),
  )
  return owners.length > 0 ? owners : [policy]
}
