import type { UserInfo } from '../../../../admission/types.ts'
import { stringAt, withMetadata } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { NAMESPACE_NAME_LABEL } from '../../../../policy/selector.ts'
import { type CompiledPolicy, isImagePolicy, isMutatingKind } from '../../../../policy/types.ts'
import { loadCatalog, TYPES_MINOR } from '../../../apiserver/kinds/load.ts'
import { bareNamespace, createClusterState } from '../../../apiserver/server/cluster.ts'
import { pastContext, toCreateRequest } from '../../../apiserver/server/stored.ts'
import { StatusError } from '../../../apiserver/status.ts'
import { readHooks } from '../../../apiserver/webhooks/hook.ts'
import { selectHook } from '../../../apiserver/webhooks/select.ts'
import { listNeededWebhooks, type NeededWebhook } from '../../../webhook/generate.ts'
import type { WebhookOptions } from '../../../webhook/types.ts'
import type { Namespaces } from '../../audit/coverage.ts'

export interface Calls {
  /** The policies that would deny the request during an outage if there were no verified list. */
  called: CompiledPolicy[]
  /** Those of `called` whose mutating webhook fails closed. */
  closedInMutate: CompiledPolicy[]
  /**
   * The policies whose match conditions fail in the API server, each with the error. The verified
   * list does not help there.
   */
  refusals: ReadonlyMap<CompiledPolicy, string>
  /**
   * The MutatingPolicies that fail open and may have changed a stored object. Their match
   * conditions and object selectors are ignored, because they often stop matching once the policy
   * has been applied.
   */
  skippedMutations: CompiledPolicy[]
}

/** Finds the policies whose webhooks are called for the creation or the deletion of a Pod or Job. */
export type CallFinder = (
  object: JsonObject,
  user: UserInfo,
  operation?: 'CREATE' | 'DELETE',
) => Calls

/** Uses the model of the API server, with one webhook for each policy and no break-glass labels. */
export async function createCallFinder(
  policies: readonly CompiledPolicy[],
  { replacements: _, ...options }: WebhookOptions,
  { namespaces, isAuditOnly }: { namespaces: Namespaces; isAuditOnly: boolean },
): Promise<CallFinder> {
  // Even if the webhook fails open, the functions deny an image whose registry does not answer.
  const mayStop = ({ source: { base }, webhook }: NeededWebhook) =>
    webhook.failurePolicy === 'Fail' ||
    (isImagePolicy(base) && base.validationActions.includes('Deny') && !isAuditOnly)
  const needed = await listNeededWebhooks(policies, options)
  // The conditions may use every CEL function that the cluster's version accepts.
  const minor = options.minor ?? TYPES_MINOR
  const hooks = needed.filter(mayStop).flatMap((each) => toHooks(each, minor))
  const mutating = needed
    .filter((each) => isMutatingKind(each.source.base.kind) && !mayStop(each))
    .flatMap(({ webhook: { matchConditions: _, ...webhook }, ...each }) =>
      toHooks({ ...each, webhook: { ...webhook, objectSelector: {} } }, minor),
    )
  const catalog = await loadCatalog({ minor: TYPES_MINOR, definitions: [] })
  const cluster = createClusterState([], { minor: TYPES_MINOR, catalog, isComplete: false })
  const context = {
    ...pastContext(cluster, 0),
    isTraced: false,
    namespace: (name: string) =>
      withMetadata(bareNamespace(name), {
        labels: { ...namespaces.getLabelsWithoutBreakGlass(name), [NAMESPACE_NAME_LABEL]: name },
      }),
  }
  return (object, user, operation = 'CREATE') => {
    const resource = catalog.resourceOf(stringAt(object, 'apiVersion'), stringAt(object, 'kind'))
    if (resource === undefined) throw new TypeError('only Pods and Jobs are asked about')
    const deleted = operation === 'DELETE' && { object: null, oldObject: object }
    const request = { ...toCreateRequest(object, resource), ...deleted, operation, user }
    const refusals = new Map<CompiledPolicy, string>()
    const reached = hooks.filter(({ hook, policy }) => {
      try {
        return selectHook(hook, request, context) !== undefined
      } catch (thrown) {
        if (!(thrown instanceof StatusError)) throw thrown
        refusals.set(policy, thrown.message)
        return true
      }
    })
    const skipped = mutating.filter(({ hook }) => selectHook(hook, request, context) !== undefined)
    const closed = reached.filter(
      ({ hook }) => hook.phase === 'mutate' && hook.failurePolicy === 'Fail',
    )
    return {
      called: listPolicies(reached),
      closedInMutate: listPolicies(closed),
      refusals,
      skippedMutations: listPolicies(skipped),
    }
  }
}

function toHooks({ webhook, phase, source }: NeededWebhook, minor: number) {
  const configuration = JSON.parse(JSON.stringify({ webhooks: [webhook] }))
  const hooks = readHooks([{ object: configuration }], phase, minor)
  return hooks.map((hook) => ({ hook, policy: source.base }))
}

function listPolicies(hooks: readonly { policy: CompiledPolicy }[]): CompiledPolicy[] {
  return [...new Set(hooks.map(({ policy }) => policy))]
}
