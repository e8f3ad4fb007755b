import type { SourceVersion } from '../../plan.ts'
import { selectPod } from '../../workloads.ts'
import type { Formula } from './cel/formula.ts'
import { branch, fromCel, groupByResult, not, or } from './cel/logic.ts'
import type { Names } from './cel/names.ts'
import { parenthesize, printMacro } from './cel/print.ts'
import { type FieldType, unite } from './field-types.ts'
import type { Operation, Target } from './targets.ts'
import { Untranslatable } from './untranslatable.ts'
import { constant, type Data, fromRoot, printValue, type Use, type Value } from './values.ts'

/** The requests that a translation is for. */
export interface Requests {
  targets: readonly Target[]
  operations: readonly Operation[]
  version: SourceVersion | undefined
}

/** An object, and what a rule reads as its `metadata` and `spec`. */
export interface RuleSubject {
  object: Data
  /** With autogen, the Pod or the template of its controller. Otherwise the object. */
  pod: Data
}

/** An entry of a rule's `context`. */
export type Variable = (use: Use, error: Formula) => Formula

/** What the expressions at one place of a rule can read. */
export interface Scope extends Requests, RuleSubject {
  names: Names
  old: RuleSubject
  /**
   * True when the old object of an update is evaluated. It is treated as a creation, with an empty
   * `oldObject`.
   */
  isOld: boolean
  /** The element of each `foreach` around this place. */
  elements: readonly Value[]
  variables: ReadonlyMap<string, Variable>
  /** True if an error in the expression denies the request, so type tests can be left out. */
  errorsDeny?: boolean
}

const SUBJECT = 'object != null ? object : oldObject'

/** On DELETE, `object` is the old object, as it is in Kyverno's variables. */
export function createScope(requests: Requests, names: Names): Scope {
  const { operations } = requests
  const either = () => names.define('subject', SUBJECT)
  const ofDeletion = operations.length === 1 ? () => 'oldObject' : either
  const root = operations.includes('DELETE') ? ofDeletion() : 'object'
  return {
    ...requests,
    ...createSubject(root, requests, names),
    names,
    old: createSubject('oldObject', requests, names.forOldObject()),
    isOld: false,
    elements: [],
    variables: new Map(),
  }
}

/**
 * Returns the scope in which Kyverno evaluates the old object to find an existing violation. It
 * matches that object by its own kind, such as Scale, and not by the request's subresource.
 */
export function toOldScope(scope: Scope): Scope {
  return {
    ...scope,
    ...scope.old,
    names: scope.old.object.names,
    targets: scope.targets.map((each) => ({
      ...each,
      kind: each.subresource === 'scale' ? 'Scale' : each.kind,
      subresource: '',
    })),
    operations: ['CREATE'],
    isOld: true,
  }
}

function createSubject(root: string, { targets }: Requests, names: Names): RuleSubject {
  const object = fromRoot(root, unite(targets.map(({ type }) => type)), names)
  if (!targets.some(({ templateType }) => templateType)) return { object, pod: object }
  return {
    object,
    pod: toPod(object, unite(targets.map((each) => each.templateType ?? each.type))),
  }
}

/** A Pod, or the template of a controller. */
export function toPod(object: Data, type: FieldType): Data {
  return fromRoot(object.names.define('pod', selectPod(printValue(object))), type, object.names)
}

/**
 * Binds repeated subexpressions to a name with `[value].all(name, …)`, because a match condition
 * cannot use variables.
 */
export function bindRepeated(condition: string): string {
  const bind = (body: string, name: string, cel: string) => {
    const parts = body.split(parenthesize(cel))
    return parts.length > 2 ? printMacro(`[${cel}]`, 'all', name, parts.join(name)) : body
  }
  const withPod = ['object', `(${SUBJECT})`].reduce(
    (body, root) => bind(body, 'pod', selectPod(root)),
    condition,
  )
  return bind(withPod, 'subject', SUBJECT)
}

/** False for a subresource whose object is only options, such as `exec`. */
export function hasMetadata({ targets }: Requests): boolean {
  return targets.every(({ type }) => type.getField?.('metadata')?.isRequired)
}

export function isOperation({ operations }: Requests, ...among: readonly Operation[]): Formula {
  const is = (operation: Operation) => fromCel(`request.operation == '${operation}'`)
  const listed = operations.filter((each) => among.includes(each))
  const others = operations.filter((each) => !among.includes(each))
  return others.length < listed.length ? not(or(...others.map(is))) : or(...listed.map(is))
}

/**
 * Calls `use` with each possible operation as a constant, and branches on the request's operation.
 */
export function byOperation(requests: Requests, use: Use): Formula {
  const groups = groupByResult(requests.operations, (operation) => use(constant(operation)))
  const [last, ...others] = groups.reverse()
  return others.reduce(
    (rest, { result, members }) => branch(isOperation(requests, ...members), result, rest),
    last?.result ?? false,
  )
}

/**
 * True if Kyverno is at least 1.`minor`. If its version is unknown, throws an error in which
 * `before` describes the older behavior.
 */
export function isKyvernoAtLeast({ version }: Requests, minor: number, before: string): boolean {
  if (version !== undefined) return version.minor >= minor
  throw new Untranslatable(`set --kyverno-version, since before 1.${minor} Kyverno ${before}`)
}
