import { findAllChains } from '../../../cel/chains.ts'
import { isDecidedByCreation } from '../../../policy/analysis/creation.ts'
import { loadRuntime, type PreparedPolicy, preparePolicy } from '../../../policy/prepare.ts'
import type { CompiledPolicy, PlannedExpression } from '../../../policy/types.ts'
import { selectsObjects } from '../../../policy/update/affected.ts'
import type { ImageList } from '../../webhook/verified-list/lists.ts'

/**
 * Finds the policies whose twin gets every marked Pod of a namespace, if it gets one. Only their tags
 * may have a fallback. The API server takes a Pod that reaches no twin for one in an outage, so any
 * other fallback would pin Pods that a policy leaves out, even when there is no outage.
 */
export async function findGeneralPolicies(
  lists: readonly ImageList[],
): Promise<ReadonlySet<CompiledPolicy>> {
  const prepared = await Promise.all(
    lists
      .flatMap(({ digestMap }) => digestMap?.policies ?? [])
      .map(async (policy) => preparePolicy(policy, await loadRuntime(policy))),
  )
  return new Set(prepared.filter(treatsPodsAlike).map(({ policy }) => policy))
}

function treatsPodsAlike({ policy, matchConditions }: PreparedPolicy): boolean {
  return (
    !selectsObjects(policy) &&
    matchConditions.every(({ program }) => isDecidedByCreation(program) || readsOnlyCommon(program))
  )
}

/** What is the same in the creation of any Pod in one namespace. */
const COMMON =
  /^(request\.(namespace|operation|kind|resource)|object\.(kind|metadata\.namespace))\./

function readsOnlyCommon({ checked }: PlannedExpression): boolean {
  return ['object', 'request', 'authorizer']
    .flatMap((root) => findAllChains(checked.ast, root))
    .every(({ root, steps }) => COMMON.test([root, ...steps.map(({ key }) => key), ''].join('.')))
}
