import type { Cases } from './compare.ts'
import type { Request, User } from './kyverno.ts'
import { matching, toPolicy } from './policies.ts'

/** A name, the rule, and what else its policy has. */
export type Row = [
  name: string,
  rule: object,
  more?: { spec?: object; metadata?: object; exception?: object },
]

/** Cases with one policy for each row, in the order of `names`. */
export interface Table extends Cases {
  names: string[]
}

export const pods = (more: object = {}, subjects?: object) =>
  matching({ kinds: ['Pod'], ...more }, subjects)
export const NO_LATEST = { pattern: { spec: { containers: [{ image: '!*:latest' }] } } }

export function toTable(rows: readonly Row[], requests: Request[], user?: User): Table {
  const policies = rows.map(([, rule, more], at) => {
    const whole = { name: 'check', match: pods(), validate: NO_LATEST, ...rule }
    return toPolicy(`row${at}`, [whole], more?.spec, more?.metadata)
  })
  const exceptions = rows.flatMap(([, , { exception } = {}], at) => {
    if (exception === undefined) return []
    const { ruleNames = ['check'], ...spec } = exception as { ruleNames?: string[] }
    return {
      apiVersion: 'kyverno.io/v2',
      kind: 'PolicyException',
      metadata: { name: `row${at}`, namespace: 'kyverno' },
      spec: { background: false, exceptions: [{ policyName: `row${at}`, ruleNames }], ...spec },
    }
  })
  return {
    names: rows.map(([name]) => name),
    policies,
    exceptions,
    requests,
    ...(user && { user }),
  }
}

export function template(tag: string, metadata: object = {}) {
  return { metadata, spec: { containers: [{ name: 'app', image: `example.com/app:${tag}` }] } }
}

export const deny = (key: string, operator: string, value: unknown) => ({
  deny: { conditions: { all: [{ key: `{{ ${key} }}`, operator, value }] } },
})
export const cel = (expression: string, more: object = {}) => ({
  cel: { expressions: [{ expression }], ...more },
})
export const CEL_NO_LATEST = cel("object.spec.containers.all(c, !c.image.endsWith(':latest'))")
