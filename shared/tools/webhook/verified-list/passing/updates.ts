import { spellField } from '../../../../cel/compile/parse/lexer.ts'
import { isJsonEqual } from '../../../../json.ts'
import { selectsAll } from '../../../../policy/selector.ts'
import type { CompiledPolicy } from '../../../../policy/types.ts'
import { findDecidingFields } from '../../../../policy/update/validating.ts'
import { PODS } from '../../workloads.ts'
import { type Action, matchNames } from './requests.ts'
import { and, FALSE, quote } from './text.ts'

// For some updates, the functions do not evaluate a policy. The match condition must skip the
// policy for those too, or an error in its copy would deny an update that the functions admit.

/** What decides whether the functions evaluate a policy for an update. */
export interface UpdateTests {
  /** CEL that is true if the policy matches the object's creation. Otherwise no update is excused. */
  isCreated: string
  /** The functions admit an update that changes none of these fields. */
  paths: readonly (readonly string[])[]
  /**
   * The functions certainly evaluate the policy for any other update of which `IS_NEVER_EXCUSED` is
   * true. Without this, every other update goes to them.
   */
  isExact: boolean
}

/** Lists the CEL terms that are all true if the functions admit the update unevaluated. */
export function listExcuses({ isCreated, paths }: UpdateTests, select = selectFields): string[] {
  const comparisons = paths.map((path) => `(object${select(path)} == oldObject${select(path)})`)
  return [isCreated, ...comparisons.sort()]
}

/** An API server compiles a selection far faster than an index. */
function selectFields(path: readonly string[]): string {
  return path.map((key) => (spellField(key) === key ? `.?${key}` : `[?${quote(key)}]`)).join('')
}

export function testUpdate(form: CompiledPolicy, update: Action): UpdateTests {
  const fields = findDecidingFields(form)
  const isCreated = matchNames(form, { ...update, operation: 'CREATE' })
  // The whole condition already admits an update that changes nothing.
  if (fields === undefined || isCreated === FALSE || fields.some(({ length }) => length === 0))
    return { isCreated: FALSE, paths: [], isExact: true }
  const labels = selectsAll(form.matchConstraints.objectSelector) ? [] : [['metadata', 'labels']]
  const read = [...fields, ...labels].filter(
    ([first, second = '']) =>
      update.workload !== PODS || first !== 'spec' || !['template', 'jobTemplate'].includes(second),
  )
  const paths = read.map(shorten)
  const outermost = paths.filter((path) => !paths.some((other) => isInside(path, other)))
  // If a path was shortened, a change under it may not affect the field that the policy reads. Only
  // the functions can then decide whether to evaluate the policy.
  const isExact = outermost.every((path) => read.some((each) => isJsonEqual([...each], [...path])))
  return { isCreated, paths: outermost, isExact }
}

/** Keeps the part of a path that leads through maps only, since a list has no field to select. */
function shorten(path: readonly string[]): readonly string[] {
  const [first, second = ''] = path
  if (first === 'metadata') return path.slice(0, ['labels', 'annotations'].includes(second) ? 3 : 2)
  return path.slice(0, first === 'spec' ? 2 : 1)
}

function isInside(path: readonly string[], other: readonly string[]): boolean {
  return other.length < path.length && other.every((key, at) => key === path[at])
}

const countFinalizers = (root: string) => `size(${root}.metadata.?finalizers.orValue([]))`

/**
 * CEL that is false for two kinds of update that the functions may admit without evaluating a
 * policy: removing a finalizer, and changing a ReplicaSet so that no Pod starts.
 */
export const IS_NEVER_EXCUSED = and(
  `(${countFinalizers('object')} >= ${countFinalizers('oldObject')})`,
  "(action != 'UPDATE replicasets' || object.spec.replicas > oldObject.spec.replicas || object.spec.template != oldObject.spec.template)",
)
