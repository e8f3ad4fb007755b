import { setTimeout as sleep } from 'node:timers/promises'
import type { Account } from './account.ts'

/** A call to Lambda, IAM or KMS. */
export interface Call {
  method: string
  /** The path and the query. */
  target: string
  /** The header `X-Amz-Target`, which KMS has. */
  operation: string | undefined
  body: string
}

/** Says whether a call fails, and whether it does so before or after it has taken effect. */
export type Faults = (call: Call) => 'before' | 'after' | undefined

/**
 * How long the changes that follow a new alias stay under way, milliseconds. Changes that a template
 * lets start together then do overlap.
 */
const CHANGE_MS = 400
const SLOW_CHANGE = /^(url|policy|event-invoke-config|provisioned-concurrency)$/

const FUNCTION = /^\/[\d-]+\/functions\/(?:arn:[^/]*:function:)?([\w-]+)[^/?]*\/?([\w-]*)/

const refuse = (status: number, type: string, message: string) =>
  Response.json({ __type: type, message }, { status, headers: { 'x-amzn-errortype': type } })

const refuseAsConflict = (message: string) => refuse(409, 'ResourceConflictException', message)

/**
 * Lambda answers 409 to a change of a function while another is under way, to a second URL, and to a
 * second statement of the same id. moto accepts all three. The result passes a call on with `send`.
 */
export function openLambdaRules(account: Account, faults?: Faults) {
  const changing = new Set<string>()

  async function findDuplicate(name: string, part: string, { method, target, body }: Call) {
    if (method !== 'POST' || (part !== 'url' && part !== 'policy')) return undefined
    const found = await account.send('lambda', target).catch(() => undefined)
    if (found === undefined) return undefined
    if (part === 'url') return `FunctionUrlConfig exists for this Lambda function: ${name}`
    const { StatementId } = JSON.parse(body)
    const statements: { Sid: string }[] = JSON.parse(JSON.parse(found).Policy).Statement
    if (!statements.some(({ Sid }) => Sid === StatementId)) return undefined
    return `The statement id (${StatementId}) provided already exists.`
  }

  async function pass(call: Call, send: () => Promise<Response>): Promise<Response> {
    const [, name, part = ''] = FUNCTION.exec(call.target) ?? []
    if (name === undefined || call.method === 'GET') return send()
    if (changing.has(name))
      return refuseAsConflict(
        'The function could not be updated due to a concurrent update operation.',
      )
    changing.add(name)
    try {
      const duplicate = await findDuplicate(name, part, call)
      if (duplicate !== undefined) return refuseAsConflict(duplicate)
      const [response] = await Promise.all([send(), SLOW_CHANGE.test(part) && sleep(CHANGE_MS)])
      return response
    } finally {
      changing.delete(name)
    }
  }

  return async (call: Call, send: () => Promise<Response>): Promise<Response> => {
    const fault = faults?.(call)
    if (fault === undefined) return pass(call, send)
    if (fault === 'after') await (await pass(call, send)).text()
    // The provider would repeat a call whose connection is cut, for minutes.
    return refuse(400, 'InjectedFault', `the call has failed ${fault} it took effect`)
  }
}
