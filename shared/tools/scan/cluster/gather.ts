import { fieldAt, getName, objectAt, stringAt } from '../../../json/fields.ts'
import { type JsonObject, stringifyJson } from '../../../json.ts'
import { isKyvernoDocument } from '../../apiserver/input/objects.ts'
import type { InputObject } from '../../apiserver/source.ts'
import { isUnsupportedPolicy } from '../../apiserver/unsupported-policies.ts'
import { BREAK_GLASS_RECORDERS } from '../../webhook/selectors.ts'
import type { ScanDiagnostics } from '../diagnostics.ts'
import type { ScanFile, ScanInput } from '../input.ts'
import { readManifests } from '../read/manifests.ts'
import type { GivenObject } from './given.ts'
import { CLUSTER_KINDS, getKind, isAdmissionRule, isOfKinds, isRule, RBAC_KINDS } from './kinds.ts'
import { withLibraryParams } from './library-params.ts'

/** What one source renders is one apply, with its name. All plain files are the apply without one. */
export function getApply({ rendered }: ScanFile): string {
  return rendered?.from.name ?? ''
}

/** `resource.Get` or `resource.List`, up to the resource that it names. */
const LOOKUP = /\.(get|list)\([^,]{0,300},[^,]{0,300}/gi

/** Every object of these files. */
export function listObjects(
  files: readonly ScanFile[],
  diagnostics: ScanDiagnostics,
): InputObject[] {
  const objects: InputObject[] = []
  for (const file of files) {
    for (const each of readManifests(file)) {
      if ('object' in each) objects.push(each.input)
      else diagnostics.addReadError(each)
    }
  }
  return objects
}

/** The cluster's objects. Of the scanned files, only what admission can read is kept in memory. */
export function gatherCluster(input: ScanInput, diagnostics: ScanDiagnostics): GivenObject[] {
  const held = (['libraries', 'policies'] as const).flatMap((from) =>
    listObjects(input[from] ?? [], diagnostics).map((each) => ({ ...each, from })),
  )
  const scanned = getScanned(input.files, CLUSTER_KINDS, (each) => !isUnsupportedPolicy(each))
  const known = withLibraryParams([...held, ...scanned].filter((each) => !recordsBreakGlass(each)))
  return [...known, ...readByPolicies(input.files, known)]
}

/** Those policies check nothing, so an object that only they match must not count as evaluated. */
function recordsBreakGlass(each: InputObject): boolean {
  const name = stringAt(each.object, 'spec', 'policyName') || getName(each.object)
  return isAdmissionRule(each) && Object.values(BREAK_GLASS_RECORDERS).includes(name)
}

/** Selects params, the roles behind `authorizer`, and the objects that Kyverno's policies look up. */
function readByPolicies(
  files: readonly ScanFile[],
  known: readonly InputObject[],
): Iterable<GivenObject> {
  const rules = known.filter(isAdmissionRule)
  const roles = getText(rules).includes('authorizer') ? RBAC_KINDS : []
  const lookups = getText(known.filter(isKyvernoDocument)).match(LOOKUP) ?? []
  const hasLookups = lookups.length > 0
  const kinds = new Set([...roles, ...getParamKinds(rules).map(({ kind }) => kind)])
  if (kinds.size === 0 && !hasLookups) return []
  const isParam = createParamTest(rules)
  // A lookup names the plural, which starts with the kind except perhaps for its last letter.
  const isLookedUp = (kind: string) =>
    lookups.some((call) => call.includes(kind.toLowerCase().slice(0, -1)))
  return getScanned(files, hasLookups ? undefined : kinds, (each) => {
    const kind = getKind(each)
    return !CLUSTER_KINDS.has(kind) && (roles.includes(kind) || isLookedUp(kind) || isParam(each))
  })
}

export function* getScanned(
  files: readonly ScanFile[],
  kinds: ReadonlySet<string> | undefined,
  isKept: (input: InputObject) => boolean,
): Iterable<GivenObject> {
  for (const file of files) {
    for (const each of readManifests(file, kinds)) {
      if ('object' in each && isKept(each.input))
        yield { ...each.input, from: 'files', apply: getApply(file) }
    }
  }
}

function getText(policies: readonly InputObject[]): string {
  return stringifyJson(policies.map(({ object }) => object))
}

/** The `paramKind` of each policy that has one. */
export function getParamKinds(rules: readonly InputObject[]) {
  return rules
    .map(({ object }) => ({
      policy: getName(object),
      apiVersion: stringAt(object, 'spec', 'paramKind', 'apiVersion'),
      kind: stringAt(object, 'spec', 'paramKind', 'kind'),
    }))
    .filter(({ kind }) => kind !== '')
}

/** Returns a test for the objects that a policy may use as params. */
export function createParamTest(rules: readonly InputObject[]): (input: InputObject) => boolean {
  const sought = getParamKinds(rules).flatMap(({ policy, kind }) => {
    const references = rules
      .filter(({ object }) => fieldAt(object, 'spec', 'policyName') === policy)
      .map(({ object }) => objectAt(object, 'spec', 'paramRef'))
    const any: JsonObject[] = [{}]
    return (references.length > 0 ? references : any).map(({ name }) => ({ kind, name }))
  })
  return (each) =>
    sought.some(
      ({ kind, name }) => kind === getKind(each) && (!name || name === getName(each.object)),
    )
}

/**
 * Returns a test for the cluster's objects that the scan also judges, which reports what is wrong
 * with them. A broken manifest that displaces the cluster's own version is not among them: that
 * version then judges nothing, which no baseline may hide.
 */
export function createSentTest(
  given: readonly GivenObject[],
  { skipKinds, operation }: ScanInput,
): (input: InputObject) => boolean {
  if (operation === 'DELETE') return () => false
  const toKey = (each: InputObject) => `${getKind(each)} ${getName(each.object)}`
  const held = new Set(given.filter(({ from }) => from !== 'files').map(toKey))
  return (each) =>
    each.locate !== undefined &&
    !held.has(toKey(each)) &&
    !isRule(each) &&
    !isOfKinds(each, skipKinds)
}
