import { stringAt } from '../../../../json/fields.ts'
import { hasNotMarked } from '../../../apiserver/verified-list.ts'
import { listOwnerKeys } from '../../../webhook/digest-map/format.ts'
import { isGone } from '../../digest-map/resolve.ts'
import type { Applied } from './applied.ts'
import { type Attempt, listBareTags } from './attempts.ts'
import { type Block, toBlock } from './reasons.ts'
import type { Call } from './server.ts'
import type { ExplainRun } from './shared.ts'

/** Says why a webhook got a tag that its policies leave to the digest map. Undefined if it got none. */
export function explainMap(
  attempt: Attempt,
  call: Call,
  { applied: { map }, cluster: { name } }: ExplainRun & { applied: Applied },
): Block[] | undefined {
  const lacking = listBareTags(attempt, attempt.pod.object)
  const own = listBareTags(attempt, call.object).filter(({ policies }) =>
    policies.some((each) => call.policies.includes(each)),
  )
  if (map === undefined || own.length === 0) return undefined
  const unresolved = own.flatMap(({ tag, current }) => {
    if (current === undefined || 'digest' in current || !lacking.some((it) => it.tag === tag))
      return []
    return isGone(current.error)
      ? toBlock('missing-tag', name, { detail: tag })
      : toBlock('unavailable', name, { detail: current.error.message })
  })
  if (unresolved.length > 0) return unresolved
  if (map.missing.length > 0)
    return map.missing.map((detail) => toBlock('no-map', name, { detail }))
  if (call.hook.phase === 'mutate' && !hasNotMarked(call.webhook))
    return [toBlock('map-not-synced', name)]
  const { pod } = attempt.sent
  if (pod.ownerKey === undefined) return [toBlock(pod.origin ? 'no-owner' : 'invalid-owner', name)]
  const namespace = stringAt(pod.object, 'metadata', 'namespace')
  const owners = listOwnerKeys(pod.object)
  const bare = own.filter((each) => lacking.includes(each))
  return bare.map(({ tag }) => {
    const isInMap = map.tags.some(
      (each) => each.tag === tag && each.namespace === namespace && owners.includes(each.owner),
    )
    const reason = isInMap ? 'map-skipped' : map.leftOut > 0 ? 'map-full' : 'not-mapped'
    return toBlock(reason, name, { detail: tag })
  })
}
