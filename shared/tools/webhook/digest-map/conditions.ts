import { MARK, MARK_ANNOTATION } from '../../../admission/digest-mark.ts'
import { NOT_MARKED } from '../../apiserver/verified-list.ts'
import type { WebhookCondition } from '../types.ts'

/**
 * CEL that is true for a Pod whose mark mutate has to answer. Once the map has supplied the
 * digests, a second call would only wait for the same timeout again.
 */
export const IS_MARKED = `[object.metadata.?annotations[?'${MARK_ANNOTATION}'].orValue('')].all(mark, mark != '' && !mark.startsWith('${MARK.used}'))`

/** The match condition by which a webhook that pins leaves marked Pods to its twin. */
export const NOT_MARKED_CONDITION: WebhookCondition = {
  name: NOT_MARKED,
  expression: `!(request.operation == 'CREATE' && request.resource.group == '' && request.resource.resource == 'pods' && request.?subResource.orValue('') == '' && ${IS_MARKED})`,
}
