import { findAllChains } from '../../../cel/chains.ts'
import type { CheckedExpression } from '../../../cel/types.ts'
import type { Finding } from '../../../engine/finding.ts'
import { type JsonValue, stringifyJson } from '../../../json.ts'
import { getImages } from '../../../policy/images.ts'
import type { RequestView } from '../../../policy/request-view.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'

const DIGEST = /sha256:[0-9a-f]|[0-9a-f]{64}/
const IMAGE_FIELD = /"image":"[^"]*"/g

const known = new WeakMap<CheckedExpression, string>()

/** The source of a validation, followed by those of the variables that it may read. */
export function getSource({ validations, variables }: CompiledPolicy, index: number): string {
  const root = validations[index]?.expression
  if (root === undefined) return ''
  const source = known.get(root) ?? withVariables(root, variables)
  known.set(root, source)
  return source
}

function withVariables(root: CheckedExpression, variables: CompiledPolicy['variables']): string {
  const reached = new Set([root])
  for (const { ast } of reached) {
    for (const { steps } of findAllChains(ast, 'variables')) {
      const read = variables.filter(({ name }) => name === (steps[0]?.key ?? name))
      for (const { expression } of read) reached.add(expression)
    }
  }
  return [...reached].map(({ source }) => source).join('\n')
}

/** The images that a validation is about: those of the lists that it names, such as `initContainers`. */
export function findImagesRead(
  source: string,
  { prepared, images }: Finding,
  view: RequestView,
): readonly string[] {
  const found = getImages(prepared, view)
  if (found.status === 'error' || !/image/i.test(source)) return []
  const words = new Set(source.match(/[\w-]+/g))
  const named = new Set(
    Object.entries(found.map).flatMap(([list, all]) => (words.has(list) ? all : [])),
  )
  return named.size === 0 ? images : images.filter((image) => named.has(image))
}

/**
 * True if a validation could compare an image's digest with one in its source, in the objects that
 * it names or among the `given` values.
 */
export function mayCompareDigests(
  source: string,
  { request, namespace: { state } }: RequestView,
  given: JsonValue[],
): boolean {
  const texts = [
    source,
    stringifyJson(given),
    /\bobject\b/.test(source) ? stringifyJson(request.object).replace(IMAGE_FIELD, '') : '',
    source.includes('oldObject') ? stringifyJson(request.oldObject) : '',
    source.includes('namespaceObject') && state.status === 'known'
      ? stringifyJson(state.object)
      : '',
  ]
  return texts.some((text) => DIGEST.test(text))
}
