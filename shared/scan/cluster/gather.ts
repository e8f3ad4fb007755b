import { fieldAt, nameOf, objectAt, stringAt } from '../../chain/fields.ts'
import { isImagePolicy } from '../../chain/input/objects.ts'
import type { InputObject } from '../../chain/source.ts'
import { type JsonObject, stringifyJson } from '../../json.ts'
import type { ScanFile, ScanInput } from '../input.ts'
import { readManifests } from '../read/manifests.ts'
import type { ScanRemarks } from '../remarks.ts'
import { CLUSTER_KINDS, isAdmissionRule, kindOf, RBAC_KINDS } from './kinds.ts'

/** An object that makes up the cluster, and the part of the input that it is from. */
export interface GivenObject extends InputObject {
  from: 'libraries' | 'policies' | 'files'
}

/** Every object of these files. */
export function objectsIn(files: readonly ScanFile[], remarks: ScanRemarks): InputObject[] {
  const objects: InputObject[] = []
  for (const file of files) {
    for (const each of readManifests(file)) {
      if ('object' in each) objects.push(each.input)
      else remarks.fault(each.message, each.place)
    }
  }
  return objects
}

/** The cluster's objects. Of the scanned files, only what admission can read is kept in memory. */
export function gatherCluster(input: ScanInput, remarks: ScanRemarks): GivenObject[] {
  const held = (['libraries', 'policies'] as const).flatMap((from) =>
    objectsIn(input[from] ?? [], remarks).map((each) => ({ ...each, from })),
  )
  const known = [...held, ...scannedOf(input.files, CLUSTER_KINDS, () => true)]
  const rules = known.filter(isAdmissionRule)
  const whole = [
    ...(mentions(rules, 'authorizer') ? RBAC_KINDS : []),
    ...(mentions(known.filter(isImagePolicy), 'configmaps') ? ['ConfigMap'] : []),
  ]
  const kinds = [...whole, ...paramKindsOf(rules).map(({ kind }) => kind)]
  const further = new Set(kinds.filter((kind) => !CLUSTER_KINDS.has(kind)))
  if (further.size === 0) return known
  const isParam = paramTest(rules)
  const isRead = (each: InputObject) => whole.includes(kindOf(each)) || isParam(each)
  return [...known, ...scannedOf(input.files, further, isRead)]
}

function* scannedOf(
  files: readonly ScanFile[],
  kinds: ReadonlySet<string>,
  isKept: (input: InputObject) => boolean,
): Iterable<GivenObject> {
  for (const file of files) {
    for (const each of readManifests(file, kinds)) {
      if ('object' in each && isKept(each.input)) yield { ...each.input, from: 'files' }
    }
  }
}

function mentions(policies: readonly InputObject[], word: string): boolean {
  return policies.some(({ object }) => stringifyJson(object).includes(word))
}

/** The `paramKind` of each policy that has one. */
export function paramKindsOf(rules: readonly InputObject[]) {
  return rules
    .map(({ object }) => ({
      policy: nameOf(object),
      apiVersion: stringAt(object, 'spec', 'paramKind', 'apiVersion'),
      kind: stringAt(object, 'spec', 'paramKind', 'kind'),
    }))
    .filter(({ kind }) => kind !== '')
}

/** Tells the objects that a policy may take as its params. */
export function paramTest(rules: readonly InputObject[]): (input: InputObject) => boolean {
  const sought = paramKindsOf(rules).flatMap(({ policy, kind }) => {
    const references = rules
      .filter(({ object }) => fieldAt(object, 'spec', 'policyName') === policy)
      .map(({ object }) => objectAt(object, 'spec', 'paramRef'))
    const any: JsonObject[] = [{}]
    return (references.length > 0 ? references : any).map(({ name }) => ({ kind, name }))
  })
  return (each) =>
    sought.some(
      ({ kind, name }) => kind === kindOf(each) && (!name || name === nameOf(each.object)),
    )
}
