import type { Activation } from '../../../../../cel/run/frame.ts'
import type { RunResult } from '../../../../../cel/run/program.ts'
import type { Budget } from '../../../../../cel/types.ts'
import { Optional } from '../../../../../cel/values.ts'
import { stringAt } from '../../../../../json/fields.ts'
import { CEL_POLICY_COST } from '../../../../../limits/cel.ts'
import type { ChainContext } from '../../../context.ts'
import { fieldErrorText } from '../../../status.ts'
import { ObjectField } from '../field.ts'
import { getRules, type SchemaRule } from './compile.ts'
import { childNodes, isUnchanged, memberSchema, type SchemaNode } from './node.ts'
import { selfValue } from './self.ts'

const MAX_MESSAGE_CHARS = 5 * 1024

/** Evaluates the `x-kubernetes-validations` of one object, which share a cost budget. */
export class RuleRun {
  readonly #context: ChainContext
  readonly #budget: Budget = { limit: CEL_POLICY_COST, spent: 0 }
  #isStopped = false

  constructor(context: ChainContext) {
    this.#context = context
  }

  /** `isInherited`: the node is inside a value that the update leaves as it was. */
  check(node: SchemaNode, isInherited = false): void {
    const { field, schema, old = null } = node
    if (!field.isSet || this.#isStopped) return
    const isRatcheted = isInherited || isUnchanged(node)
    const rules = getRules(schema, field.path === '', this.#context.cluster.minor)
    if (rules.length > 0) {
      const self = selfValue(field.value, schema)
      const stored = old === null ? undefined : selfValue(old, schema, field.value)
      for (const rule of rules) {
        const oldSelf = rule.written.optionalOldSelf ? new Optional(stored) : stored
        if (this.#isStopped || (rule.isTransition && oldSelf === undefined)) continue
        this.#evaluate(rule, node, { self, oldSelf }, isRatcheted && !rule.isTransition)
      }
    }
    for (const child of childNodes(node)) this.check(child, isRatcheted)
  }

  #evaluate(rule: SchemaRule, node: SchemaNode, variables: Activation, isRatcheted: boolean): void {
    const fail = (detail: string) => node.field.invalid(detail, stringAt(node.schema, 'type'))
    if (typeof rule.program === 'string') {
      fail(`rule compile error: ${rule.program}`)
      return
    }
    const result = rule.program.evaluate(variables, { budget: this.#budget })
    if (result.kind === 'error') {
      this.#isStopped = result.code === 'cost'
      fail(
        errorText(
          result,
          (stringAt(rule.written, 'message') || stringAt(rule.written, 'rule')).trim(),
        ),
      )
    } else if (result.value !== true) {
      const { value, errors } = node.field
      const field = new ObjectField(value, reportedPath(rule, node), isRatcheted ? [] : errors)
      reportAs(
        stringAt(rule.written, 'reason'),
        { ...node, field },
        this.#messageOf(rule, variables),
      )
      if (isRatcheted) for (const error of field.errors) this.#context.warn(fieldErrorText(error))
    }
  }

  /** A `messageExpression` that fails, or gives no single line, falls back to the `message`. */
  #messageOf({ written, message }: SchemaRule, variables: Activation): string {
    const result =
      typeof message === 'object'
        ? message.evaluate(variables, { budget: this.#budget })
        : undefined
    const text = result?.kind === 'value' ? String(result.value).trim() : ''
    if (text && text.length <= MAX_MESSAGE_CHARS && !text.includes('\n')) return text
    return stringAt(written, 'message').trim() || `failed rule: ${stringAt(written, 'rule').trim()}`
  }
}

function errorText(
  { message, code, fault }: Extract<RunResult, { kind: 'error' }>,
  rule: string,
): string {
  if (fault?.kind === 'budget') return message
  if (code === 'cost')
    return `'${message}': no further validation rules will be run due to call cost exceeds limit for rule: ${rule}`
  if (fault?.kind !== 'overload') return `${message} evaluating rule: ${rule}`
  return `'${message}': call arguments did not match a supported operator, function or macro signature for rule: ${rule}`
}

/** The node's path, continued by the rule's `fieldPath`, such as `.limits['example.com/gpu']`. */
function reportedPath({ written }: SchemaRule, node: SchemaNode): string {
  let { field, schema } = node
  for (const [, plain, bracketed] of stringAt(written, 'fieldPath').matchAll(
    /\.([^.[]+)|\['([^']*)'\]/g,
  )) {
    const name = plain ?? bracketed ?? ''
    field = schema.properties ? field.at(name) : field.key(name)
    schema = memberSchema(schema, name) ?? {}
  }
  return field.path
}

function reportAs(reason: string, { field, schema }: SchemaNode, message: string): void {
  const shown = stringAt(schema, 'type')
  if (reason === 'FieldValueForbidden') field.forbidden(message)
  else if (reason === 'FieldValueRequired') field.missing(message)
  else if (reason === 'FieldValueDuplicate') field.report('Duplicate value', undefined, shown)
  else field.report('Invalid value', message, shown)
}
