import { TEMPLATE_PATHS } from '../../admission/workloads.ts'
import type { Node } from '../../cel/ast.ts'
import { findAllChains } from '../../cel/chains.ts'
import { equals } from '../../cel/run/equality.ts'
import type { CheckedExpression } from '../../cel/types.ts'
import { getOwn, isJsonObject, type JsonValue } from '../../json.ts'
import type { PreparedPolicy } from '../prepare.ts'
import type { RequestView } from '../request-view.ts'
import { namespaceOf, selectsAll } from '../selector.ts'
import { type CompiledException, type CompiledPolicy, mayApplyIn } from '../types.ts'

/** A field path into the object; empty for the whole object. */
type Path = readonly string[]

/**
 * The fields that a policy reads. Messages and audit annotations are left out: they decide nothing.
 */
interface Reads {
  /** Read by the object selector and match conditions. */
  matching: readonly Path[]
  extracting: readonly Path[]
  /** Read for the verdict. */
  deciding: readonly Path[]
}

/** False for an UPDATE that changes nothing the policy reads, which then needs no evaluation. */
export function isAffected(prepared: PreparedPolicy, view: RequestView): boolean {
  return changesVerdict(prepared, view) || changes(readsOf(prepared).matching, view)
}

/**
 * False if the policy must give the old and the new object the same verdict, whatever registries
 * answer.
 */
export function changesVerdict(prepared: PreparedPolicy, view: RequestView): boolean {
  const [before, after] = [view.update?.unchanged.extraction, view.extraction]
  if (before?.status !== 'ok' || after.status !== 'ok') return true
  if (JSON.stringify(before.found.map) !== JSON.stringify(after.found.map)) return true
  return (
    changesExtracted(prepared, view) ||
    changes(readsOf(prepared).deciding, view) ||
    changes(prepared.eachConfig?.fields ?? [], view) ||
    changesExceptions(prepared.policy, view)
  )
}

/** True if an UPDATE changes a field that an exception of its namespace may read. */
export function changesExceptions({ exceptions }: CompiledPolicy, view: RequestView): boolean {
  const namespace = namespaceOf(view.request)
  return exceptions.some(
    (each) => mayApplyIn(each, namespace) && changes(readByException(each), view),
  )
}

/** False where the policy's own extractors read nothing that an UPDATE changes. */
export function changesExtracted(prepared: PreparedPolicy, view: RequestView): boolean {
  return changes(readsOf(prepared).extracting, view)
}

/** True if an UPDATE changes one of these fields. */
export function changes(paths: readonly Path[], { request }: RequestView): boolean {
  return paths.some(
    (path) => !equals(valueAt(request.oldObject, path), valueAt(request.object, path)),
  )
}

/** Cached, so that a policy's expressions are walked once. */
const known = new WeakMap<CompiledPolicy, Reads>()

function readsOf({ policy }: PreparedPolicy): Reads {
  const { matchConditions, images, variables, validations, attestors } = policy
  const reads = known.get(policy) ?? {
    matching: [
      ...(selectsObjects(policy) ? [['metadata', 'labels']] : []),
      ...readBy(matchConditions),
    ],
    extracting: readBy(images),
    deciding: readBy([
      ...variables,
      ...validations,
      ...attestors.flatMap((each) => (each.kind === 'unresolved' ? each.expressions : [])),
    ]),
  }
  known.set(policy, reads)
  return reads
}

/** True for a policy whose object selector leaves anything out. */
export function selectsObjects({ matchConstraints }: CompiledPolicy): boolean {
  return !selectsAll(matchConstraints.objectSelector)
}

/** The fields of the object that these expressions may read. */
export function readBy(expressions: readonly { expression: CheckedExpression }[]): Path[] {
  return expressions.flatMap(({ expression }) => pathsIn(expression.ast))
}

const knownOfExceptions = new WeakMap<CompiledException, Path[]>()

/** The fields that an exception may read. In a workload it also sees the Pod template. */
export function readByException(exception: CompiledException): Path[] {
  const paths =
    knownOfExceptions.get(exception) ??
    [[], ...TEMPLATE_PATHS].flatMap((start) =>
      readBy(exception.matchConditions).map((path) => [...start, ...path]),
    )
  knownOfExceptions.set(exception, paths)
  return paths
}

/** The fields of the object that an expression may read. */
export function pathsIn(ast: Node): Path[] {
  const ofRequest = findAllChains(ast, 'request').flatMap(({ steps }) => {
    const [first, ...rest] = steps
    // `request` used as a whole, or with a computed key, may read anything.
    if (first?.key === undefined) return [[]]
    return first.key === 'object' ? [pathOf(rest)] : []
  })
  return [...findAllChains(ast, 'object').map(({ steps }) => pathOf(steps)), ...ofRequest]
}

/** The literal prefix of a chain of selections. */
function pathOf(steps: readonly { key: string | undefined }[]): Path {
  const keys = steps.map(({ key }) => key)
  const end = keys.indexOf(undefined)
  return keys.slice(0, end < 0 ? keys.length : end).filter((key) => key !== undefined)
}

/**
 * The value at a path, wrapped in a list that is empty if it is absent. A list or scalar met on the
 * way is returned whole.
 */
export function valueAt(object: JsonValue, path: Path): JsonValue[] {
  let at = object
  for (const [depth, key] of path.entries()) {
    if (!isJsonObject(at)) return [depth, at]
    const next = getOwn(at, key)
    if (next === undefined) return []
    at = next
  }
  return [at]
}
