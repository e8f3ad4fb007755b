import type { Node } from '../../cel/ast.ts'
import { allChainsOf } from '../../cel/chains.ts'
import { equals } from '../../cel/run/equality.ts'
import type { CheckedExpression } from '../../cel/types.ts'
import { getOwn, isJsonObject, type JsonValue } from '../../json.ts'
import type { PreparedPolicy } from '../prepare.ts'
import type { RequestView } from '../request-view.ts'
import type { CompiledPolicy } from '../types.ts'

/** Fields from the object down; the object itself has none. */
type Path = readonly string[]

/** What a policy reads of an object. Messages and audit annotations may read more, and decide nothing. */
interface Reads {
  /** To know whether it is about the object. */
  matching: readonly Path[]
  extracting: readonly Path[]
  /** For the verdict on an object that it is about. */
  judging: readonly Path[]
}

/** False for an UPDATE that leaves everything alone that the policy reads of the object: nobody has to be asked. */
export function isAffected(prepared: PreparedPolicy, subject: RequestView): boolean {
  return changesVerdict(prepared, subject) || changes(readsOf(prepared).matching, subject)
}

/** False where a policy that is about the old and the new object says the same of both, whatever registries would answer. */
export function changesVerdict(prepared: PreparedPolicy, subject: RequestView): boolean {
  const [before, after] = [subject.update?.unchanged.extraction, subject.extraction]
  if (before?.status !== 'ok' || after.status !== 'ok') return true
  if (JSON.stringify(before.found.map) !== JSON.stringify(after.found.map)) return true
  return changesExtracted(prepared, subject) || changes(readsOf(prepared).judging, subject)
}

/** False where the policy's own extractors read nothing that an UPDATE changes. */
export function changesExtracted(prepared: PreparedPolicy, subject: RequestView): boolean {
  return changes(readsOf(prepared).extracting, subject)
}

function changes(paths: readonly Path[], { request }: RequestView): boolean {
  return paths.some(
    (path) => !equals(valueAt(request.oldObject, path), valueAt(request.object, path)),
  )
}

/** By policy, so that its expressions are looked through once. */
const known = new WeakMap<PreparedPolicy, Reads>()

function readsOf(prepared: PreparedPolicy): Reads {
  const { matchConditions, images, exceptions, variables, validations, attestors } = prepared.policy
  const reads = known.get(prepared) ?? {
    matching: [
      ...(selectsObjects(prepared.policy) ? [['metadata', 'labels']] : []),
      ...readBy(matchConditions),
    ],
    extracting: readBy(images),
    judging: readBy([
      ...exceptions.flatMap((each) => each.matchConditions),
      ...variables,
      ...validations,
      ...attestors.flatMap((each) => (each.kind === 'unresolved' ? each.expressions : [])),
    ]),
  }
  known.set(prepared, reads)
  return reads
}

/** True for a policy whose object selector leaves anything out. */
export function selectsObjects({ matchConstraints }: CompiledPolicy): boolean {
  const { matchLabels = {}, matchExpressions = [] } = matchConstraints.objectSelector ?? {}
  return Object.keys(matchLabels).length + matchExpressions.length > 0
}

function readBy(expressions: readonly { expression: CheckedExpression }[]): Path[] {
  return expressions.flatMap(({ expression }) => pathsIn(expression.ast))
}

function pathsIn(ast: Node): Path[] {
  const ofRequest = allChainsOf(ast, 'request').flatMap(({ steps }) => {
    const [first, ...rest] = steps
    // Whoever does not say which part reads any.
    if (first?.key === undefined) return [[]]
    return first.key === 'object' ? [pathOf(rest)] : []
  })
  return [...allChainsOf(ast, 'object').map(({ steps }) => pathOf(steps)), ...ofRequest]
}

/** As far as the fields are written out. */
function pathOf(steps: readonly { key: string | undefined }[]): Path {
  const keys = steps.map(({ key }) => key)
  const end = keys.indexOf(undefined)
  return keys.slice(0, end < 0 ? keys.length : end).filter((key) => key !== undefined)
}

/** What stands at a path, in a list that is empty where nothing does. A list or a scalar on the way counts as a whole. */
function valueAt(object: JsonValue, path: Path): JsonValue[] {
  let at = object
  for (const [depth, key] of path.entries()) {
    if (!isJsonObject(at)) return [depth, at]
    const next = getOwn(at, key)
    if (next === undefined) return []
    at = next
  }
  return [at]
}
