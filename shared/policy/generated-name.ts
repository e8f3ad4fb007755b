import type { AdmissionRequest } from '../admission/types.ts'
import type { Node } from '../cel/ast.ts'
import { walk } from '../cel/tree.ts'
import { getName, stringAt, withMetadata } from '../json/fields.ts'
import { createView, type RequestView } from './request-view.ts'
import type { PlannedExpression } from './types.ts'

// The API server makes a name from `generateName` only after the mutating webhooks. So mutate
// evaluates image policies with a stand-in for that name, and pins if any name that the object may
// get needs it. Validate has the real name, and it alone gives the verdict.

/** The API server leaves out vowels and look-alikes. */
export const NAME_ALPHABET = 'bcdfghjklmnpqrstvwxz2456789'
/** A prefix and its suffix fill at most the 63 characters of a label. */
export const MAX_PREFIX_CHARS = 58
export const SUFFIX_CHARS = 5

/** Each suffix costs one more evaluation of a condition, also in the API server. */
const MAX_SUFFIXES = 32

const STAND_IN_SUFFIX = 'xxxxx'

/** The end of a word, as far as a suffix can spell it. */
const WORD_END = new RegExp(`[${NAME_ALPHABET}]{1,${SUFFIX_CHARS}}(?![a-z\\d])`, 'g')

/** Gives a creation the name that validate will see, or a stand-in if that name is yet to be drawn. */
export function withStandInName(request: AdmissionRequest): AdmissionRequest {
  const { operation, object, name } = request
  if (operation !== 'CREATE' || name || object === null) return request
  // A name that an earlier webhook has set is not in the request yet.
  if (getName(object) !== '') return { ...request, name: getName(object) }
  const namePrefix = stringAt(object, 'metadata', 'generateName').slice(0, MAX_PREFIX_CHARS)
  if (namePrefix === '') return request
  return withName({ ...request, namePrefix }, namePrefix + STAND_IN_SUFFIX)
}

function withName(request: AdmissionRequest, name: string): AdmissionRequest {
  return { ...request, name, object: withMetadata(request.object ?? {}, { name }) }
}

export function mayGenerate(namePrefix: string, name: string): boolean {
  const suffix = name.slice(namePrefix.length)
  return (
    name.startsWith(namePrefix) &&
    suffix.length === SUFFIX_CHARS &&
    [...suffix].every((each) => NAME_ALPHABET.includes(each))
  )
}

/**
 * Lists the suffixes that a condition may tell apart: one of letters, one of digits, and those that
 * complete a text of the condition. If it singles out another suffix, an object that gets that one
 * lacks its digests, and validate refuses it with the advice to try again.
 */
export function listSuffixes(ast: Node): string[] {
  const suffixes = new Set([STAND_IN_SUFFIX, '22222'])
  walk(ast, (node) => {
    const text = node.k === 'const' && 'string' in node.value ? node.value.string : ''
    for (const end of text.match(WORD_END) ?? []) {
      suffixes.add(end.padStart(SUFFIX_CHARS, 'x'))
      for (let at = 0; at < end.length; at++) suffixes.add(end.slice(at).padEnd(SUFFIX_CHARS, 'x'))
    }
  })
  return [...suffixes].slice(0, MAX_SUFFIXES)
}

/** True if the request has a stand-in name, and `test` holds under another name that it may get. */
export function holdsForOtherName(
  view: RequestView,
  { checked }: PlannedExpression,
  test: (renamed: RequestView) => boolean,
): boolean {
  const { request } = view
  if (request.namePrefix === undefined || !/(metadata|request)\W+name\b/.test(checked.source))
    return false
  return listSuffixes(checked.ast)
    .slice(1)
    .some((suffix) => test(createView(withName(request, request.namePrefix + suffix), view)))
}
