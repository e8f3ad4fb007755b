import { quoted } from '../../expression.ts'
import type { Origin } from '../../notes.ts'
import { hasVariables } from '../shapes.ts'
import { printReference } from './cel/print.ts'
import type { Scope } from './scope.ts'
import { Untranslatable } from './untranslatable.ts'
import type { Data, Value } from './values.ts'
import { splitVariables, substitute } from './variables.ts'

export type Message = { message: string } | { messageExpression: string }

/** Kubernetes refuses a message with a line break. */
export function toOneLine(message: string): string {
  return message.replaceAll(/\s+/g, ' ').trim()
}

/** The message of a validation. A variable that cannot be translated is left as it is written. */
export function translateMessage(written: string, scope: Scope, at: Origin): Message {
  const message = toOneLine(written)
  if (!hasVariables(message)) return { message }
  const orWritten = <T>(translate: () => T): T | undefined => {
    try {
      return translate()
    } catch (error) {
      if (!(error instanceof Untranslatable)) throw error
      return at.report(
        'note',
        'a variable of this message is not replaced: write it in messageExpression',
      )
    }
  }
  const parts = (orWritten(() => splitVariables(message)) ?? []).map((part) =>
    'text' in part
      ? { text: part.text }
      : {
          text: `{{ ${part.expression} }}`,
          cel: orWritten(() => translateVariable(part.expression, scope)),
        },
  )
  if (parts.every(({ cel }) => cel === undefined)) return { message }
  const joined = parts.map(({ text, cel }) => cel ?? quoted(text)).join(' + ')
  // A field has the type `dyn`, and a messageExpression must have the type `string`.
  return { messageExpression: parts.every(({ cel }) => cel) ? `string(${joined})` : joined }
}

/** CEL for the text of a variable that is one field, or a default where that is missing. */
function translateVariable(expression: string, scope: Scope): string {
  if (/^request\.operation( *\|\| *'\w*')?$/.test(expression)) return 'request.operation'
  const values: Value[] = []
  const collect = (value: Value) => values.push(value) > 0
  substitute(`{{${expression}}}`, scope, collect, false)
  const texts = values.flatMap((each) =>
    each.kind === 'constant' && typeof each.value !== 'object' ? String(each.value) : [],
  )
  // For `a || b`, the default `b` is collected before the empty values of `a`, so it is first.
  const fallback = quoted(texts[0] ?? '')
  const written = values.flatMap((each) =>
    each.kind === 'constant' ? [] : printText(each, fallback),
  )
  const [only, ...more] = new Set(written)
  if (only === undefined && new Set(texts).size === 1 && texts.length === values.length)
    return fallback
  if (only === undefined || more.length > 0) throw new Untranslatable('not one field')
  return only
}

function printText(value: Value, fallback: string): string {
  if (value.kind !== 'data' || value.type.types.join() === 'map')
    throw new Untranslatable('no text')
  const { types } = value.type
  if (types.join() === 'list' && value.type.getItems?.().types.join() === 'string')
    return `${printOptional(value, '[]')}.join(', ')`
  if (types.join() === 'string' && value.type.form !== 'quantity')
    return printOptional(value, fallback)
  return `string(${printOptional(value, `dyn(${fallback})`)})`
}

function printOptional({ reference, write, type }: Data, fallback: string): string {
  const isThere =
    reference.steps.length === 0 ||
    (type.isRequired &&
      /^(kind|apiVersion|metadata\.name(space)?|username)$/.test(reference.steps.join('.')))
  return write(printReference(isThere ? reference : { ...reference, optionalFrom: 0, fallback }))
}
