import type { UserInfo } from '../../../../admission/types.ts'
import { NEWEST_MINOR } from '../../../../cel/compile/profiles.ts'
import { objectsAt, stringAt, withMetadata } from '../../../../json/fields.ts'
import { type JsonObject, parseJson } from '../../../../json.ts'
import { toTimestamp } from '../../../apiserver/generated.ts'
import { loadCatalog, TYPES_MINOR } from '../../../apiserver/kinds/load.ts'
import { createClusterState } from '../../../apiserver/server/cluster.ts'
import { pastContext, toCreateRequest } from '../../../apiserver/server/stored.ts'
import { StatusError } from '../../../apiserver/status.ts'
import { readHooks } from '../../../apiserver/webhooks/hook.ts'
import { selectHook } from '../../../apiserver/webhooks/select.ts'
import { dropPinnedOnly, findAskedHash } from '../../../webhook/verified-list/read.ts'
import { createList } from '../../rbac/verified-list.ts'
import { type Entry, formatRules } from '../role.ts'

/** A match condition of a cluster's webhook that looks requests up in the verified list. */
export interface AppliedCondition {
  hash: string
  /** True if the API server would skip the webhook for the creation of this Pod or Job. */
  skips: (object: JsonObject, user: UserInfo) => boolean
}

const EVERY_CREATION = {
  apiGroups: ['*'],
  apiVersions: ['*'],
  resources: ['*'],
  operations: ['CREATE'],
}

/**
 * Prepares the match conditions of a cluster's webhooks for evaluation against these entries, in
 * the model of the API server. They may be older than the project's files, so the files cannot be
 * used to predict which requests they skip.
 */
export async function readAppliedConditions(
  expressions: readonly string[],
  entries: readonly Entry[],
  now: number,
): Promise<AppliedCondition[]> {
  const catalog = await loadCatalog({ minor: TYPES_MINOR, definitions: [] })
  const getResource = (object: JsonObject) => {
    const resource = catalog.resourceOf(stringAt(object, 'apiVersion'), stringAt(object, 'kind'))
    if (resource === undefined) throw new TypeError('only built-in kinds are asked about')
    return resource
  }
  const { role, binding } = createList('')
  const stored = objectsAt(
    parseJson(JSON.stringify([{ ...role, rules: formatRules(entries) }, binding])),
  )
  const cluster = createClusterState(
    stored.map((object) => ({ object, resource: getResource(object) })),
    { minor: TYPES_MINOR, catalog, isComplete: true },
  )
  const context = { ...pastContext(cluster, now), isTraced: false }
  return [...new Set(expressions)].flatMap((expression) => {
    const hash = findAskedHash(expression)
    // Whether a webhook that pins exempt tags stops a Pod is forecast from its failure policy.
    const matchConditions = [{ name: 'applied', expression: dropPinnedOnly(expression) }]
    const webhook = { rules: [EVERY_CREATION], failurePolicy: 'Fail', matchConditions }
    // The cluster has accepted the condition, so it may use the CEL functions of any version.
    const [hook] = readHooks([{ object: { webhooks: [webhook] } }], 'validate', NEWEST_MINOR)
    if (hash === undefined || hook === undefined) return []
    const skips = (object: JsonObject, user: UserInfo) => {
      const created = withMetadata(object, { creationTimestamp: toTimestamp(now) })
      const request = { ...toCreateRequest(created, getResource(object)), user }
      try {
        return selectHook(hook, request, context) === undefined
      } catch (thrown) {
        if (thrown instanceof StatusError) return false
        throw thrown
      }
    }
    return { hash, skips }
  })
}
