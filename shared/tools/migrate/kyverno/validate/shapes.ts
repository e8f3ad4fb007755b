import {
  anything,
  Diagnostics,
  flag,
  listOf,
  nonBlank,
  object,
  oneOf,
  optional,
  required,
  type Shape,
  text,
} from '#shared/policy/document/shape.ts'
import type { Origin } from '../../notes.ts'
import { action, match, overrides, type Read, ruleFields, unread, word } from '../shapes.ts'
import { Untranslatable } from './untranslatable.ts'

const named = listOf(object({ name: required(text), expression: required(text) }))

export const conditionShape = object({
  key: unread,
  operator: required(text),
  value: unread,
  message: word,
})

const contextEntry = object({
  name: required(text),
  variable: optional(object({ value: unread, jmesPath: word, default: unread })),
  configMap: unread,
  apiCall: unread,
  imageRegistry: unread,
  globalReference: unread,
})

const deny = object({ conditions: unread })

const checks = {
  pattern: unread,
  anyPattern: optional(listOf(anything)),
  deny: optional(deny),
  // Each entry is read when it is reached, since it may have a foreach of its own.
  foreach: optional(listOf(anything)),
}

const foreach = object({
  ...checks,
  list: required(nonBlank),
  elementScope: optional(flag),
  context: optional(listOf(contextEntry)),
  preconditions: unread,
})

const podSecurity = object({
  level: required(oneOf('baseline', 'restricted')),
  version: word,
  exclude: optional(listOf(anything)),
})

const cel = object({
  expressions: optional(
    listOf(
      object({ expression: required(text), message: word, messageExpression: word, reason: word }),
    ),
  ),
  variables: optional(named),
  auditAnnotations: optional(
    listOf(object({ key: required(text), valueExpression: required(text) })),
  ),
  paramKind: unread,
  paramRef: unread,
  generate: unread,
})

export const validateRuleShape = object({
  ...ruleFields,
  context: optional(listOf(contextEntry)),
  celPreconditions: optional(named),
  verifyImages: unread,
  validate: required(
    object({
      ...checks,
      message: word,
      failureAction: optional(action),
      failureActionOverrides: optional(overrides),
      allowExistingViolations: optional(flag),
      podSecurity: optional(podSecurity),
      cel: optional(cel),
      assert: unread,
      manifests: unread,
    }),
  ),
})

export const exceptionShape = object({
  exceptions: required(
    listOf(object({ policyName: required(text), ruleNames: required(listOf(text)) })),
  ),
  match: required(match),
  conditions: unread,
  podSecurity: optional(listOf(anything)),
  background: unread,
})

export type ContextEntry = Read<typeof contextEntry>
export type Deny = Read<typeof deny>
export type Foreach = Read<typeof foreach>
export type PodSecurity = Read<typeof podSecurity>
export type Cel = Read<typeof cel>
export type ValidateRule = Read<typeof validateRuleShape>

/** Parses a part of a rule. An unknown field could be a restriction, so it ends the translation. */
export function readPart<T>(shape: Shape<T>, value: unknown, at: Origin): T {
  const errors = new Diagnostics()
  const read = shape(value, [], errors)
  const [first] = errors.found
  if (read !== undefined && first === undefined) return read
  throw new Untranslatable(first?.message ?? 'Required value', at.at(...(first?.path ?? [])))
}

export function readForeach(value: unknown, at: Origin): Foreach {
  return readPart(foreach, value, at)
}
