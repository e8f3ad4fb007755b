import { isRecord } from '../../json.ts'
import type { SourceObject } from '../document/read.ts'
import { addNote, type Diagnostics, formatPath, own } from '../document/shape.ts'
import { ANY, findFieldReads, startsWith } from '../field-reads.ts'
import { type CompiledPolicy, policyId, type ResourceRule } from '../types.ts'
import { selectsObjects } from '../update/affected.ts'
import { findDecidingFields } from '../update/validating.ts'
import { findUnmatchedWrites, listReads, type UnmatchedWrite } from './unmatched-writes.ts'

/**
 * Warns of each request that changes what a denying ValidatingPolicy reads, and that neither it nor
 * another of `all` matches.
 */
export function addWriteNotes(
  policy: CompiledPolicy,
  all: readonly CompiledPolicy[],
  { value, path }: SourceObject,
  notes: Diagnostics,
): void {
  const writes = findUnmatchedWrites(policy, all)
  if (writes.length === 0) return
  const spec = own(value, 'spec')
  const autogen = {
    hasVariants: all.some((each) => each.autogen && policyId(each) === policyId(policy)),
    isWritten: isRecord(spec) && own(spec, 'autogen') !== undefined,
  }
  for (const write of writes) {
    const { request, ruleIndex, missing, field } = write
    const sent = `${request.subresource === '' ? 'UPDATE of ' : ''}${missing.resources.join(', ')}`
    addNote(
      notes,
      [...path, 'spec', 'matchConstraints', 'resourceRules', ruleIndex],
      `the policy reads ${formatField(field)} but does not match ${sent}, so ${request.sender} bypasses the policy: ${advise(policy, write, autogen)}`,
    )
  }
}

interface Autogen {
  hasVariants: boolean
  /** The policy has the field `spec.autogen`. */
  isWritten: boolean
}

function advise(policy: CompiledPolicy, write: UnmatchedWrite, autogen: Autogen): string {
  const { request, missing, field } = write
  const { otherKind } = request
  const rule = formatRule(missing)
  const isUpdate = request.subresource === '' && request.bypasses === undefined
  const losesAutogen = autogen.hasVariants && !isUpdate
  // Only a policy that matches CREATE, and depends on the object alone, passes unrelated updates.
  const needsCondition =
    request.isFrequent ||
    request.bypasses !== undefined ||
    (isUpdate && !findDecidingFields(policy))
  const condition = needsCondition ? formatCondition(write, autogen) : request.condition
  const kept = listKeptValidations(policy, write)
  // A validation of nodeName that passes a new Pod would deny every Pod that has been scheduled.
  const readsNode = listReads(policy).some(({ path }) => path.join('.') === 'spec.nodeName')
  const caveats = listCaveats(policy, write, kept)
  if (!otherKind && !losesAutogen && !condition && !(readsNode && kept)) {
    const addition = isUpdate ? 'UPDATE to the operations of this rule' : `the rule ${rule}`
    return [`add ${addition}`, ...caveats].join('; ')
  }
  const steps = [
    'give the copy another name',
    `replace its rules with ${rule}`,
    kept && `keep only ${kept.map((index) => `validations[${index}]`).join(' and ')}`,
    otherKind && `write ${otherKind.selection} for ${formatField(field)}`,
    otherKind && selectsObjects(policy) && 'remove its objectSelector',
    condition && `add the match condition "${condition}"`,
    losesAutogen && autogen.isWritten && 'remove spec.autogen',
    policy.exceptions.length > 0 && 'name the copy in the exceptions of the policy',
  ].filter(Boolean)
  const why = otherKind
    ? `, since the object of that request is a ${otherKind.kind}`
    : losesAutogen && ', since a second rule would turn off autogen'
  return [
    `copy the policy within this file${why || ''}`,
    `${steps.slice(0, -1).join(', ')}, and ${steps.at(-1)}`,
    ...caveats,
  ].join('; ')
}

/** What would keep the policy from working for the request, and has no single remedy. */
function listCaveats(
  policy: CompiledPolicy,
  { request: { otherKind }, field }: UnmatchedWrite,
  kept: readonly (number | undefined)[] | undefined,
): string[] {
  const inOtherKind = [field, ['metadata', 'name'], ['metadata', 'namespace']]
  const absent = listReads(policy).find(
    ({ path, validation }) =>
      (validation === undefined || (kept?.includes(validation) ?? true)) &&
      !inOtherKind.some((each) => startsWith(path, each)),
  )
  return [
    otherKind &&
      absent &&
      `a ${otherKind.kind} does not have ${formatField(absent.path)}, so read that from the stored object with resource.Get`,
    testsOperation(policy) && 'its tests of request.operation must not skip this request',
  ].filter((each) => typeof each === 'string')
}

export function formatField(path: readonly string[]): string {
  return formatPath(path).replaceAll(`["${ANY}"]`, '[*]') || 'the whole object'
}

/** The positions of the validations that the request concerns. Undefined if it concerns all. */
function listKeptValidations({ validations }: CompiledPolicy, { reads }: UnmatchedWrite) {
  const concerned = new Set(reads.map(({ validation }) => validation))
  return concerned.has(undefined) || concerned.size === validations.length
    ? undefined
    : [...concerned]
}

/** True if the policy may tell CREATE from UPDATE. */
function testsOperation({ matchConditions, validations, variables }: CompiledPolicy): boolean {
  return [...matchConditions, ...variables, ...validations].some(
    ({ expression: { ast, source } }) =>
      source.includes('CREATE') !== source.includes('UPDATE') &&
      findFieldReads(ast, []).some(({ path }) => path[0] === 'operation'),
  )
}

/** CEL that is true if an update changes one of the fields. */
function formatCondition({ reads }: UnmatchedWrite, { hasVariants }: Autogen): string {
  const selections = reads.map(({ path }) => {
    // Deeper down, a step may also be the item that `in` looks for in a list.
    const isInMap = path[0] === 'metadata' && ['labels', 'annotations'].includes(path[1] ?? '')
    const steps = path.slice(0, isInMap ? 3 : 2)
    const keys = steps.includes(ANY) ? steps.slice(0, steps.indexOf(ANY)) : steps
    // Autogen recognizes only `object.spec` and `object.metadata`.
    const isPlain = keys[0] === 'metadata' || (keys[0] === 'spec' && hasVariants)
    return keys.map((key, at) => (at === 0 && isPlain ? `.${key}` : selectOptional(key))).join('')
  })
  return [...new Set(selections)].map((each) => `object${each} != oldObject${each}`).join(' || ')
}

/** In brackets, because a key may be a reserved word of CEL or contain dots. */
function selectOptional(key: string): string {
  return `[?'${key.replace(/['\\]/g, '\\$&')}']`
}

/** A rule as YAML on one line. */
function formatRule(rule: ResourceRule): string {
  const { apiGroups, apiVersions, operations, resources, resourceNames = [] } = rule
  const quote = (item: string) => (/^[a-z][\w./-]*$/i.test(item) ? item : JSON.stringify(item))
  const lists = Object.entries({ apiGroups, apiVersions, operations, resources, resourceNames })
    .filter(([, items]) => items.length > 0)
    .map(([name, items]) => `${name}: [${items.map(quote).join(', ')}]`)
  const scope = rule.scope === undefined || rule.scope === '*' ? [] : [`scope: ${rule.scope}`]
  return `{${[...lists, ...scope].join(', ')}}`
}
