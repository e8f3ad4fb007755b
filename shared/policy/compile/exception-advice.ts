import { takeName } from '../../take-name.ts'
import {
  fitsCentral,
  isAllowedNamespace,
  listLimits,
  type WideScope,
} from '../analysis/exception-scope.ts'
import { isPolicyKind } from '../document/kinds.ts'
import type { LoadOptions } from '../document/options.ts'
import { isNamespace } from '../names.ts'
import { type ExceptionOptions, isNamespacedKind } from '../types.ts'
import type { LoadedException } from './exceptions.ts'

const NOT_A_NAMESPACE = 'request.kind.kind != "Namespace"'

/** The project around an exception. Its exceptions are given as `namespace/name`. */
export interface ExceptionProject extends Pick<LoadOptions, 'exceptions' | 'exceptionLists'> {
  /** Those that exist, and those that earlier advice has named. New advice adds to them. */
  taken: Set<string>
  /** Those that `exceptions.namespaces` leaves out, and that have not expired. */
  ignored: readonly string[]
  /** The config's central namespace, or else the one that advice proposes. */
  central: string | undefined
}

/** Says where an exception applies outside its namespace, how to end that, and how to allow it. */
export function describeWideScope(
  loaded: LoadedException,
  scope: WideScope,
  project: ExceptionProject,
): string {
  const { exception, namespace } = loaded
  const { namespaces = [], namespacePolicy } = scope
  const start = `exception ${exception.name}`
  const listing = adviseListing(exception.name, project.exceptions)
  if (namespace === project.exceptions?.central)
    return `${start} ${explainCentral(loaded, scope)}. If it has to reach further, ${listing}`
  if (namespaces.some((each) => each !== namespace) && namespaces.every(isNamespace)) {
    const where = `${namespaces.length > 1 ? 'the namespaces' : 'namespace'} ${namespaces.join(', ')}`
    const moving = adviseMoving(loaded, scope, project)
    const [first] = adviseCentral(loaded, scope, project)
    const advice = first ? `${first}. Or ${moving}` : moving.replace(/^./, (it) => it.toUpperCase())
    return `${start} is in namespace ${namespace}, but applies in ${where}. ${advice}. To leave it as it is, ${listing}`
  }
  const isLimited = scope.namespaces?.every((each) => each === namespace)
  const fact = isLimited
    ? `may also apply to the Namespace ${namespace} itself, which is cluster-scoped, because policy ${namespacePolicy} matches Namespaces`
    : `may apply outside namespace ${namespace}, because no match condition plainly limits it to that namespace`
  return `${start} ${fact}. If it is only for what is in ${namespace}, ${adviseCondition(loaded, namespace, scope)}. If it has to reach further, ${listing}`
}

/** Says what keeps an exception of the central namespace from loading, and how to limit it. */
function explainCentral(loaded: LoadedException, { namespacePolicy }: WideScope): string {
  const ofKind = namespacePolicy === undefined ? [] : [NOT_A_NAMESPACE]
  if (listLimits(loaded) !== undefined)
    return `may also apply to a Namespace itself, which is cluster-scoped, because policy ${namespacePolicy} matches Namespaces. If it is only for what is in its namespaces, ${adviseAdding(loaded, 'not-a-namespace', ofKind)}`
  const terms = ['request.namespace in ["NAMESPACE"]', ...ofKind]
  return `is in the central namespace, but no match condition plainly limits it to named namespaces. To limit it, ${adviseAdding(loaded, 'in-namespace', terms)}, with its namespaces in place of NAMESPACE`
}

/** Says what the key allows, since that is more than the one exception which asks for it. */
export function describeCentral(namespace: string): string {
  return `every exception in namespace ${namespace} may apply in the namespaces that its conditions name`
}

/** Proposes the exception's namespace as the central one, or a move to the one that the config has. */
function adviseCentral(
  loaded: LoadedException,
  scope: WideScope,
  project: ExceptionProject,
): string[] {
  const { central, exceptions } = project
  if (central === undefined || !fitsCentral(loaded, scope)) return []
  if (exceptions?.central === undefined) {
    if (central !== loaded.namespace) return []
    const adding = adviseSetting(`central: "${central}"`, exceptions)
    return [
      `If ${central} is where you keep all exceptions, ${adding}, so that ${describeCentral(central)}`,
    ]
  }
  // From there, it could not reach the namespaced policy that it names today.
  if (adviseDroppingRefs(loaded, project).length > 0) return []
  const { key, edit } = adviseRenaming(loaded, central, project)
  const steps = [edit, ...adviseRelisting(loaded, [key], project)]
  return [`Move it to the central namespace: ${steps.join('; ')}`]
}

/**
 * Says how to make the config accept exceptions in these namespaces, if it does not. The exceptions
 * that it ignores there today would start to apply too.
 */
export function adviseAccepting(
  namespaces: readonly string[],
  { exceptions = {}, ignored }: Pick<ExceptionProject, 'exceptions' | 'ignored'>,
): string | undefined {
  const lacking = namespaces.filter((each) => !isAllowedNamespace(each, exceptions))
  if (lacking.length === 0) return undefined
  const adding = `add ${quote(lacking)} to exceptions.namespaces in the config`
  const woken = ignored.filter((key) => lacking.some((each) => key.startsWith(`${each}/`)))
  // A command may have been given only some of the project's files.
  if (woken.length === 0) return `${adding}, which turns on every exception there`
  return `delete the exception${woken.length > 1 ? 's' : ''} ${woken.join(', ')}, which the config ignores today, and then ${adding}`
}

function adviseListing(key: string, options: ExceptionOptions | undefined): string {
  return options?.clusterWide === undefined
    ? adviseSetting(`clusterWide: [${key}]`, options)
    : `add \`${key}\` to exceptions.clusterWide in the config`
}

/** What is pasted must not repeat a key that the config has. */
function adviseSetting(setting: string, options: ExceptionOptions | undefined): string {
  return options === undefined || options.hasAnyReach
    ? `add \`exceptions: { ${setting} }\` to the config`
    : `add \`${setting}\` under exceptions in the config`
}

function adviseCondition(
  loaded: LoadedException,
  namespace: string,
  { namespacePolicy }: WideScope,
): string {
  const ofKind = namespacePolicy === undefined ? [] : [NOT_A_NAMESPACE]
  return adviseAdding(loaded, 'in-namespace', [`request.namespace == "${namespace}"`, ...ofKind])
}

function adviseAdding(
  { exception: { matchConditions } }: LoadedException,
  wanted: string,
  terms: readonly string[],
): string {
  const name = takeName(wanted, '-', new Set(matchConditions.map((each) => each.name)))
  const condition = `{ name: ${name}, expression: '${terms.join(' && ')}' }`
  return matchConditions.length === 0
    ? `set \`matchConditions: [${condition}]\` in its spec`
    : `add \`${condition}\` to its matchConditions`
}

/** The exception goes to where it has its effect, and has no other effect afterwards. */
function adviseMoving(
  loaded: LoadedException,
  scope: WideScope,
  project: ExceptionProject,
): string {
  const { namespaces = [], namespacePolicy } = scope
  const copies = namespaces.map((namespace) => {
    const { key, edit } = adviseRenaming(loaded, namespace, project)
    const edits = [
      edit,
      ...(namespaces.length > 1 || namespacePolicy !== undefined
        ? [adviseCondition(loaded, namespace, scope)]
        : []),
      ...(namespace === loaded.namespace ? [] : adviseDroppingRefs(loaded, project)),
    ]
    return { key, edits: edits.join(', and ') }
  })
  const keys = copies.map(({ key }) => key)
  const steps = [
    ...copies.map(({ edits }, at) => (copies.length > 1 ? `in copy ${at + 1}, ${edits}` : edits)),
    ...[adviseAccepting(namespaces, project) ?? []].flat(),
    ...adviseRelisting(loaded, keys, project),
  ]
  const aim = copies.length > 1 ? 'replace it with a copy for each' : 'move it there'
  const limit = namespacePolicy === undefined ? '' : ', unless it is for a Namespace itself'
  return `${aim}${limit}: ${steps.join('; ')}`
}

/** Gives the exception a name that no other one has in its new namespace. */
function adviseRenaming(loaded: LoadedException, namespace: string, { taken }: ExceptionProject) {
  const oldKey = loaded.exception.name
  const oldName = oldKey.slice(loaded.namespace.length + 1)
  const wanted = `${namespace}/${oldName}`
  const key = wanted === oldKey ? oldKey : takeName(wanted, '-', taken)
  const name = key.slice(namespace.length + 1)
  const edit = `set \`namespace: "${namespace}"\`${name === oldName ? '' : ` and \`name: ${name}\``} in its metadata`
  return { key, edit }
}

function adviseRelisting(
  { exception: { name } }: LoadedException,
  newKeys: readonly string[],
  { exceptionLists = [] }: ExceptionProject,
): string[] {
  const clusters = exceptionLists.filter(({ keys }) => keys.includes(name))
  if (clusters.length === 0) return []
  return [
    `replace \`${name}\` with \`${newKeys.join(', ')}\` in the exceptions of the cluster${clusters.length > 1 ? 's' : ''} ${clusters.map(({ cluster }) => cluster).join(', ')}`,
  ]
}

/** In another namespace, such a reference would start to mean that namespace's policy. */
function adviseDroppingRefs({ refs }: LoadedException, { exceptions }: ExceptionProject): string[] {
  const namespaced = refs.filter(({ kind }) => isPolicyKind(kind) && isNamespacedKind(kind))
  if (namespaced.length === 0 || exceptions?.crossNamespace) return []
  const names = namespaced.map(({ kind, name }) => `${kind} ${JSON.stringify(name)}`)
  return [`remove ${names.join(', ')} from its policyRefs`]
}

/** YAML reads a namespace such as `2024` as a number, unless it has quotes. */
function quote(names: readonly string[]): string {
  return `\`${names.map((each) => `"${each}"`).join(', ')}\``
}
