import { utf8 } from '../../bytes.ts'
import type { Environment } from '../../cel/compile/environment.ts'
import { quote, trim } from '../../cel/library/strings.ts'
import { goJson, type JsonObject } from '../../json.ts'
import {
  MAX_POLICY_ANNOTATIONS,
  MAX_VALUE_EXPRESSION_BYTES,
} from '../../limits/admission-policy.ts'
import { type AdmissionExpression, compileExpression } from '../expressions/compile.ts'
import { nameOf, objectsAt, stringAt } from '../fields.ts'
import { qualifiedNameErrors } from '../kinds/validation/names.ts'
import type { FieldError } from '../status.ts'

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

interface Compiler {
  minor: number
  environment: Environment
  forMessages: Environment
  errors: FieldError[]
}

/** The validations and audit annotations of a policy. What the API server refuses is added to `errors`. */
export function compileChecks(policy: JsonObject, compiler: Compiler): PolicyChecks {
  const messages: AdmissionExpression[] = []
  const validations = objectsAt(policy, 'spec', 'validations').map((each, index) =>
    compileValidation(each, `validations[${index}]`, messages, compiler),
  )
  const annotations = compileAnnotations(policy, compiler)
  if (validations.length + annotations.length === 0) {
    const detail = 'validations or auditAnnotations must contain at least one item'
    for (const path of ['spec.validations', 'spec.auditAnnotations']) {
      compiler.errors.push({ path, type: 'Required value', detail })
    }
  }
  return { validations, messages, annotations }
}

function compileValidation(
  validation: JsonObject,
  name: string,
  messages: AdmissionExpression[],
  compiler: Compiler,
): Validation {
  const { minor, environment, errors } = compiler
  const source = stringAt(validation, 'expression')
  const expression = compileExpression(
    { name, path: `spec.${name}.expression`, source },
    { minor, environment, allowedTypes: ['bool'], whenBlank: 'expression is not specified' },
  )
  if (expression.error) errors.push(expression.error)
  const computed = compileMessage(validation, `${name}.messageExpression`, compiler)
  const message = stringAt(validation, 'message')
  const reason = typeof validation.reason === 'string' ? validation.reason : 'Invalid'
  errors.push(
    ...messageErrors(message, `spec.${name}.message`),
    ...reasonErrors(reason, `spec.${name}.reason`),
  )
  return {
    ...expression,
    message: trim(message) || `failed expression: ${trim(source)}`,
    reason,
    messageIndex: computed && messages.push(computed) - 1,
  }
}

function compileMessage(
  validation: JsonObject,
  name: string,
  { minor, forMessages, errors }: Compiler,
): AdmissionExpression | undefined {
  const source = stringAt(validation, 'messageExpression')
  if (source === '') return undefined
  const path = `spec.${name}`
  const expression = compileExpression(
    { name, path, source },
    { minor, environment: forMessages, allowedTypes: ['string'] },
  )
  if (trim(source) === '') errors.push(invalidText(path, source, 'must be non-empty if specified'))
  else if (expression.error) errors.push(expression.error)
  return expression
}

function messageErrors(message: string, path: string): FieldError[] {
  const text = trim(message)
  if (message !== '' && text === '') {
    return [invalidText(path, message, 'message must be non-empty if specified')]
  }
  return /[\n\r]/.test(text)
    ? [invalidText(path, message, 'message must not contain line breaks')]
    : []
}

function reasonErrors(reason: string, path: string): FieldError[] {
  if (REASON_CODES.has(reason)) return []
  const detail = `supported values: ${[...REASON_CODES.keys()].map(quote).join(', ')}`
  return [{ path, type: 'Unsupported value', value: quote(reason), detail }]
}

function compileAnnotations(policy: JsonObject, compiler: Compiler): Annotation[] {
  const { errors } = compiler
  const written = objectsAt(policy, 'spec', 'auditAnnotations').map((each) => ({
    key: stringAt(each, 'key'),
    source: stringAt(each, 'valueExpression'),
  }))
  if (written.length > MAX_POLICY_ANNOTATIONS) {
    const value = goJson(written.map(({ key, source }) => ({ Key: key, ValueExpression: source })))
    const detail = `must not have more than ${MAX_POLICY_ANNOTATIONS} auditAnnotations`
    errors.push({ path: 'spec.auditAnnotations', type: 'Invalid value', value, detail })
  }
  const seen = new Set<string>()
  return written.map(({ key, source }, index) => {
    const name = `auditAnnotations[${index}]`
    const path = `spec.${name}.key`
    errors.push(...keyErrors(nameOf(policy), key, path))
    const expression = compileValue(source, name, compiler)
    if (seen.has(key)) errors.push({ path, type: 'Duplicate value', value: quote(key) })
    seen.add(key)
    return { ...expression, key }
  })
}

function keyErrors(policy: string, key: string, path: string): FieldError[] {
  if (policy === '') return [invalidText(path, key, 'requires metadata.name be non-empty')]
  const qualified = `${policy}/${key}`
  return qualifiedNameErrors(qualified).map((detail) => invalidText(path, qualified, detail))
}

function compileValue(
  source: string,
  name: string,
  { minor, environment, errors }: Compiler,
): AdmissionExpression {
  const path = `spec.${name}.valueExpression`
  const whenBlank = 'valueExpression is not specified'
  const expression = compileExpression(
    { name, path, source },
    { minor, environment, allowedTypes: ['string', 'null'], isTrimmed: true, whenBlank },
  )
  if (utf8(trim(source)).length > MAX_VALUE_EXPRESSION_BYTES) {
    const detail = `must not exceed ${MAX_VALUE_EXPRESSION_BYTES} bytes in length`
    errors.push({ path, type: 'Required value', detail })
  } else if (expression.error) errors.push(expression.error)
  return expression
}

function invalidText(path: string, text: string, detail: string): FieldError {
  return { path, type: 'Invalid value', value: quote(text), detail }
}
