import { utf8 } from '../../../bytes.ts'
import { trim } from '../../../cel/library/strings.ts'
import { MAX_VALUE_EXPRESSION_BYTES } from '../../../limits/api-server.ts'
import {
  type AdmissionExpression,
  compileExpression,
  type ExpressionTarget,
} from '../expressions/compile.ts'
import type { ObjectField } from '../kinds/validation/field.ts'
import { qualifiedNameErrors } from '../kinds/validation/names.ts'

/** Audit annotations of one ValidatingAdmissionPolicy; the API server's limit. */
const MAX_POLICY_ANNOTATIONS = 20

/** The reasons that a validation may give, with their HTTP status. */
export const REASON_CODES: ReadonlyMap<string, number> = new Map([
  ['Forbidden', 403],
  ['Invalid', 422],
  ['RequestEntityTooLarge', 413],
])

type Validation = AdmissionExpression & {
  /** Stands in when there is no `messageExpression`, or its result is of no use. */
  message: string
  reason: string
  /** Where in `messages` its `messageExpression` is. */
  messageIndex: number | undefined
}
type Annotation = AdmissionExpression & { key: string }

/** The three groups of expressions that a ValidatingAdmissionPolicy evaluates in turn. */
export interface PolicyChecks {
  validations: readonly Validation[]
  messages: readonly AdmissionExpression[]
  annotations: readonly Annotation[]
}

/** What the API server says of a blank validation or variable. */
export const NO_EXPRESSION = {
  type: 'Required value',
  detail: 'expression is not specified',
} as const

/** The validations and audit annotations of a policy. What the API server refuses is added to the errors of `spec`. */
export function compileChecks(
  spec: ObjectField,
  policyName: string,
  target: ExpressionTarget,
  forMessages: ExpressionTarget,
): PolicyChecks {
  const lists = [spec.at('validations'), spec.at('auditAnnotations')] as const
  if (!lists.some((list) => list.isFilled)) {
    for (const list of lists)
      list.missing('validations or auditAnnotations must contain at least one item')
  }
  const messages: AdmissionExpression[] = []
  const validations = lists[0].items.map((item, index): Validation => {
    const name = `validations[${index}]`
    const rules = { allowedTypes: ['bool'], whenBlank: NO_EXPRESSION }
    const expression = compileExpression(item.at('expression'), name, target, rules)
    const computed = compileMessage(item.at('messageExpression'), name, forMessages)
    const messageIndex = computed && messages.push(computed) - 1
    return { ...expression, messageIndex, ...readRefusal(item) }
  })
  return { validations, messages, annotations: compileAnnotations(lists[1], policyName, target) }
}

function compileMessage(
  field: ObjectField,
  validation: string,
  target: ExpressionTarget,
): AdmissionExpression | undefined {
  if (optionalText(field) === '') return undefined
  return compileExpression(field, `${validation}.messageExpression`, target, {
    allowedTypes: ['string'],
  })
}

function readRefusal(validation: ObjectField): Pick<Validation, 'message' | 'reason'> {
  const message = optionalText(validation.at('message'))
  if (/[\n\r]/.test(message)) validation.at('message').invalid('must not contain line breaks')
  validation.at('reason').ifSet?.oneOf(...REASON_CODES.keys())
  return {
    message: message || `failed expression: ${trim(validation.at('expression').text)}`,
    reason: validation.at('reason').text || 'Invalid',
  }
}

function optionalText(field: ObjectField): string {
  const text = trim(field.text)
  if (text === '') field.ifFilled?.invalid('must be non-empty if specified')
  return text
}

function compileAnnotations(
  list: ObjectField,
  policyName: string,
  target: ExpressionTarget,
): Annotation[] {
  if (list.size > MAX_POLICY_ANNOTATIONS) {
    const shown = list.items.map((item) => ({
      Key: item.at('key').text,
      ValueExpression: item.at('valueExpression').text,
    }))
    list.invalid(`must not have more than ${MAX_POLICY_ANNOTATIONS} auditAnnotations`, shown)
  }
  const seen = new Set<string>()
  return list.items.flatMap((item, index) => {
    const key = item.at('key')
    if (policyName === '') key.invalid('requires metadata.name be non-empty')
    else key.satisfies(qualifiedNameErrors, `${policyName}/${key.text}`)
    const value = compileValue(item.at('valueExpression'), `auditAnnotations[${index}]`, target)
    key.uniqueIn(seen)
    return value ? [{ ...value, key: key.text }] : []
  })
}

function compileValue(
  field: ObjectField,
  name: string,
  target: ExpressionTarget,
): AdmissionExpression | undefined {
  if (utf8(trim(field.text)).length > MAX_VALUE_EXPRESSION_BYTES) {
    field.missing(`must not exceed ${MAX_VALUE_EXPRESSION_BYTES} bytes in length`)
    return undefined
  }
  return compileExpression(field, name, target, {
    allowedTypes: ['string', 'null'],
    trims: 'checked',
    whenBlank: { type: 'Required value', detail: 'valueExpression is not specified' },
  })
}
