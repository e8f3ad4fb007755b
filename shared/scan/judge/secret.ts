import { objectAt } from '../../apiserver/fields.ts'
import { fromBase64, toBase64, utf8 } from '../../bytes.ts'
import type { JsonObject } from '../../json.ts'

/** Anything shorter turns up in a message by chance. */
const MIN_HIDDEN_CHARS = 6

/** Takes a Secret's values out of the messages about it: a `messageExpression` can quote them. */
export function createSecretMask(
  ...versions: readonly (JsonObject | undefined)[]
): (message: string) => string {
  const textsAt = (field: string) =>
    versions
      .flatMap((each) => Object.values(objectAt(each, field)))
      .filter((each) => typeof each === 'string')
  // CEL sees base64 alone, in its canonical form.
  const encoded = [
    ...textsAt('data').flatMap((each) => fromBase64(each.replace(/\s/g, '')) ?? []),
    ...textsAt('stringData').map(utf8),
  ]
    .map(toBase64)
    .filter(({ length }) => length >= MIN_HIDDEN_CHARS)
    .sort((a, b) => b.length - a.length)
  return (message) => encoded.reduce((rest, value) => rest.replaceAll(value, '(hidden)'), message)
}
