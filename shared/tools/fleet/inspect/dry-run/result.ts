import { DRY_RUN_POD } from '../../../../admission/dry-run/pod.ts'
import type { JsonObject } from '../../../../json.ts'
import { explainRefusal, readRefusedStatus } from '../functions/gateway-errors.ts'
import { formatProblem } from '../problems.ts'
import { DRY_RUN_IMAGE } from './pod.ts'
import type { WebhookGroup } from './webhook-groups.ts'

// This file tells from the API server's response what has happened to a dry-run Pod.

/**
 * The text of a refusal by RBAC. Such refusals do not count towards the limit on tries, because
 * they are quick, and a role may allow only one of many namespaces.
 */
const NOT_ALLOWED = 'cannot create resource "pods"'

export type DryRunResult =
  | 'answered'
  /** No Pod would reach the webhooks. */
  | 'not-sent'
  /** The login may create no Pod that would reach them. */
  | 'not-allowed'
  /** Something else refused the Pod first. */
  | 'refused'
  /** The API server could not call a function, and refused the Pod. */
  | 'call-failed'
  /** A function answered, and could not run its policies. */
  | 'not-evaluated'
  /** The Pod was admitted, or denied by one of our webhooks, without the functions' warning. */
  | 'unmarked'

function explainFailedCall({ isStatic, commit }: WebhookGroup, refusal = ''): string {
  if (refusal.includes('signed by unknown authority')) {
    const ofStored = commit ?? 'run `countersign sync`'
    const update = isStatic ? 'replace the files of the static webhooks' : ofStored
    return ` (the webhooks lack the CA of the endpoint's certificate: name it in webhooks.caFile, and ${update})`
  }
  const problem = explainRefusal(readRefusedStatus(refusal))
  return problem === undefined ? '' : `; ${formatProblem(problem)}`
}

export function readDryRun(
  { warnings, refusal }: DryRun,
  group: WebhookGroup,
  namespace: string,
): [DryRunResult, string] {
  // The API server names the webhook only in its message.
  const unreached = /failed calling webhook "([^"]+)"/.exec(refusal ?? '')?.[1] ?? ''
  if (group.isOurWebhook(unreached)) {
    return ['call-failed', `was denied: ${refusal}${explainFailedCall(group, refusal)}`]
  }
  const answers = [...warnings.matchAll(/countersign answered ([0-9a-f]+)(?:: ([^"]*))?/g)].filter(
    ([, hash = '']) => group.isOwnAnswer(hash),
  )
  const problem = answers.map(([, , text]) => text).find(Boolean)
  if (problem !== undefined) return ['not-evaluated', `was not evaluated: ${problem}`]
  if (answers.length > 0) return ['answered', 'was answered']
  if (refusal === undefined)
    return [
      'unmarked',
      "was admitted without an answer from the functions, so the API server cannot reach them and fails open: see the API server's log, or run `countersign doctor`",
    ]
  const denier = /admission webhook "([^"]+)" denied the request/.exec(refusal)?.[1]
  if (group.webhooks.some(({ name }) => name === denier))
    return ['unmarked', `was denied by functions that are older than this command: ${refusal}`]
  return [
    refusal.includes(NOT_ALLOWED) ? 'not-allowed' : 'refused',
    `was denied before it reached the functions: ${refusal}; let the Pod ${DRY_RUN_POD}, whose image is ${DRY_RUN_IMAGE}, pass in one namespace that Countersign's webhooks cover, such as ${namespace}`,
  ]
}

export interface DryRun {
  /** The `Warning` headers, as one text. */
  warnings: string
  /** The Pod as it was admitted. */
  body?: JsonObject
  refusal?: string
}

/** Whether the API server got 404, with which the functions refuse a token. These are its words. */
export function isTokenRefused({ result, text }: { result: DryRunResult; text: string }): boolean {
  return result === 'call-failed' && text.includes('could not find the requested resource')
}
