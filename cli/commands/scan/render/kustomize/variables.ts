import { fieldAt, objectAt, objectsAt } from '#shared/json/fields.ts'
import type { JsonValue } from '#shared/json.ts'
import { MIB } from '#shared/limits/units.ts'

/** What the values may add to one build, characters. Further variables stay, and are unknown. */
const MAX_ADDED_CHARS = 16 * MIB

/** `${name}`, `${name:=default}` and `${name:-default}`, or `$$`, which escapes a dollar sign. */
const VARIABLE = /\$\$|\$\{([A-Za-z_]\w*)(?::[=-]([^${}\\\n]*))?\}/g

const OPTED_OUT = /^ {4}kustomize\.toolkit\.fluxcd\.io\/substitute: disabled$/m

/** Kustomize indents all other text that could look like this line. */
const BEFORE_DOCUMENT = /^(?=---$)/m

/**
 * Fills in the variables whose values `postBuild.substitute` makes certain. Like Flux, it edits the
 * YAML text, so a value can be a number. The other variables are left for the scan to call unknown.
 */
export function substituteVariables(output: string, postBuild: JsonValue | undefined): string {
  const values = objectAt(postBuild, 'substitute')
  if (Object.keys(values).length === 0) return output
  const hasOthers = objectsAt(postBuild, 'substituteFrom').length > 0
  let charsLeft = MAX_ADDED_CHARS

  function getValue(found: string, name: string | undefined, fallback: string | undefined): string {
    if (name === undefined) return found
    const given = fieldAt(values, name)
    if (given === undefined) return hasOthers ? found : (fallback ?? found)
    if (typeof given !== 'string') return found
    charsLeft -= given.length
    return charsLeft < 0 ? found : given.replaceAll('\n', '') || (fallback ?? '')
  }
  return output
    .split(BEFORE_DOCUMENT)
    .map((text) => (OPTED_OUT.test(text) ? text : text.replaceAll(VARIABLE, getValue)))
    .join('')
}
