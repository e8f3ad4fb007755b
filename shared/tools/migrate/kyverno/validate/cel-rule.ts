import { given } from '../../signers.ts'
import { ANY } from './field-types.ts'
import { toOneLine } from './messages.ts'
import { type Scope, toPod } from './scope.ts'
import type { Cel } from './shapes.ts'
import { type Source, translatePreconditions } from './source.ts'
import { throwUntranslatable } from './untranslatable.ts'
import { fromRoot, printValue } from './values.ts'

/**
 * Copies the variables, validations and audit annotations of a `cel` rule. The lists are empty for
 * any other rule.
 *
 * @example
 * expression: "!has(object.spec.hostPID)"
 * // With autogen: !has(variables.pod.spec.hostPID)
 */
export function copyCel({ rule, at }: Source, scope: Scope) {
  const { cel = {} } = rule.validate
  if (cel.paramKind !== undefined)
    throwUntranslatable('a rule with params', at.at('validate', 'cel', 'paramKind'))
  return {
    variables: copyNamed(cel.variables, scope),
    validations: (cel.expressions ?? []).map(
      ({ expression, message, messageExpression, reason }) => ({
        expression: rewrite(expression, scope),
        ...given({
          message: toOneLine(message || rule.validate.message || ''),
          messageExpression: messageExpression && rewrite(messageExpression, scope),
          reason,
        }),
      }),
    ),
    auditAnnotations: (cel.auditAnnotations ?? []).map(({ key, valueExpression }) => ({
      key,
      valueExpression: rewrite(valueExpression, scope),
    })),
  }
}

/** Only a `cel` rule reads its `celPreconditions`. */
export function copyCelPreconditions(source: Source, scope: Scope) {
  const { rule, at, ignoresErrors } = source
  const preconditions = rule.validate.cel && rule.celPreconditions
  // Kyverno denies for an error in one of these, whatever the failurePolicy is.
  if (ignoresErrors && preconditions?.length)
    throwUntranslatable('celPreconditions under failurePolicy: Ignore', at.at('celPreconditions'))
  // Kyverno denies for an error in `preconditions` before it evaluates the `celPreconditions`.
  if (preconditions?.length && translatePreconditions(source, scope).isDecided !== true)
    throwUntranslatable(
      'celPreconditions together with a precondition whose variable can be missing',
      at.at('preconditions'),
    )
  return copyNamed(preconditions, scope)
}

function copyNamed(list: Cel['variables'] = [], scope: Scope) {
  return list.map(({ name, expression }) => ({ name, expression: rewrite(expression, scope) }))
}

/**
 * Points `object.spec` and `object.metadata` at the Pod template, by replacing text as autogen
 * does. It does not use `scope.pod`, because in a `cel` rule `object` is null on DELETE.
 */
function rewrite(expression: string, { targets, names }: Scope): string {
  if (!targets.some(({ templateType }) => templateType)) return expression.trim()
  return expression.trim().replaceAll(/\b(object|oldObject)(?=\.(spec|metadata))/g, (root) => {
    const own = root === 'object' ? names : names.forOldObject()
    return printValue(toPod(fromRoot(root, ANY, own), ANY))
  })
}
