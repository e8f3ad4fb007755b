import { WORKLOADS } from '#shared/admission/workloads.ts'
import { textAt, valueAt } from '#shared/json/fields.ts'
import { BUILT_IN_RESOURCES, type BuiltInResource, builtInType } from '#shared/schema/built-in.ts'
import { toPlural } from '#shared/tools/plural.ts'
import type { Origin } from '../../notes.ts'
import { fits, hasWildcard } from '../../wildcards.ts'
import {
  ANY,
  type FieldType,
  fromGoType,
  fromSchema,
  NAME,
  reduceSchema,
  required,
  TEXT,
  unite,
  withMetadata,
} from './field-types.ts'
import { throwUntranslatable } from './untranslatable.ts'

export const OPERATIONS = ['CREATE', 'UPDATE', 'DELETE', 'CONNECT'] as const

export type Operation = (typeof OPERATIONS)[number]

/** An entry of `kinds`. A part that it leaves open is `*`. */
export interface KindSelector {
  group: string
  version: string
  kind: string
  subresource: string
}

/** A resource that a rule is about. */
export interface Target extends KindSelector {
  resources: readonly string[]
  /** Undefined if that is not known. */
  isNamespaced: boolean | undefined
  /** True if the kind may be cluster-scoped, so its resource rule needs `scope: Namespaced`. */
  needsScope?: true
  operations: readonly Operation[]
  type: FieldType
  /** For a controller that autogen adds, the type of its Pod template. */
  templateType?: FieldType
}

const VERSION = /^(v\d((alpha|beta)\d)?|\*)$/

/** Reads `[[group/]version/]Kind[/subresource]`, which may have a dot before the subresource. */
export function parseKind(written: string): KindSelector {
  const slashed = written.split('/')
  const parts = [...slashed.slice(0, -1), ...(slashed.at(-1) ?? '').split('.')]
  const [first = '', second = ''] = parts
  const isSubresource = first === '*' && parts.length === 2 && second === second.toLowerCase()
  const startsWithVersion = parts.length > 1 && VERSION.test(first) && !isSubresource
  const isComplete = parts.length > 3 || (parts.length === 3 && !startsWithVersion)
  const open = isComplete ? [] : startsWithVersion ? ['*'] : ['*', '*']
  const [group = '', version = '', kind = '', subresource = ''] = [...open, ...parts]
  return { group, version, kind, subresource }
}

const WRITES = ['CREATE', 'UPDATE', 'DELETE'] as const

/** The API groups whose objects may have any path segment as a name, not only a DNS name. */
const FREELY_NAMED = /^(rbac\.authorization|certificates|events)\.k8s\.io$|^policy$/

/** The resources that an entry of `kinds` stands for. `definitions` are the CRDs of the input. */
export function findTargets(
  written: string,
  definitions: readonly unknown[],
  at: Origin,
): Target[] {
  const selector = parseKind(written)
  const { group, version, kind, subresource } = selector
  const isPartial = (part: string) => part !== '*' && hasWildcard(part)
  if (
    [group, version, kind].some(isPartial) ||
    hasWildcard(subresource) ||
    (kind === '*' && subresource)
  )
    throwUntranslatable(`the wildcard in ${written}`, at)
  if (!/^([A-Z]\w*|\*)$/.test(kind))
    throwUntranslatable(`the kind ${written}, which lacks a capital letter,`, at)
  const unknown = {
    ...selector,
    isNamespaced: undefined,
    operations: subresource ? OPERATIONS : WRITES,
  }
  if (kind === '*') return [{ ...unknown, resources: ['*'], type: withMetadata(ANY, TEXT, false) }]
  const known = [
    ...findBuiltIn(selector),
    ...definitions.flatMap((each) => findCustom(selector, each)),
  ]
  if (known.length > 0) return known
  const resources = [
    ...new Set([toPlural(kind), ...(kind.endsWith('s') ? [kind.toLowerCase()] : [])]),
  ]
  at.report(
    'note',
    `the resource of ${kind} is assumed to be ${resources.join(' or ')}: add its CustomResourceDefinition to the input to be sure, and to get shorter expressions`,
  )
  return [
    { ...unknown, resources, type: subresource ? ANY : withMetadata(ANY, required(NAME), false) },
  ]
}

function findBuiltIn(selector: KindSelector): Target[] {
  const parents = BUILT_IN_RESOURCES.filter(
    (each) =>
      each.subresource === '' &&
      each.kind === selector.kind &&
      fits(selector.group, each.group) &&
      fits(selector.version, each.version),
  )
  return [...new Set(parents.map(({ group }) => group))].flatMap((group) => {
    const versions = BUILT_IN_RESOURCES.filter(
      (each) =>
        each.subresource === selector.subresource &&
        parents.some((parent) => parent.group === group && isSameResource(parent, each)),
    )
    const [first] = versions
    if (first === undefined) return []
    const { resource, isNamespaced, verbs } = first
    const own = unite(versions.map(({ typeName }) => fromGoType(builtInType(typeName))))
    const name = FREELY_NAMED.test(group) || resource === 'events' ? TEXT : NAME
    // A review has no name.
    const isStored = verbs.includes('get') || selector.subresource !== ''
    const isStable = group === '' || group === 'apps'
    return {
      ...selector,
      group,
      version: isStable ? 'v1' : selector.version,
      resources: [resource],
      isNamespaced,
      operations: OPERATIONS.filter((each) => verbs.includes(each.toLowerCase())),
      type: own.getField?.('metadata')
        ? withMetadata(own, isStored ? required(name) : name, isNamespaced)
        : own,
    }
  })
}

function isSameResource(a: BuiltInResource, b: BuiltInResource): boolean {
  return a.group === b.group && a.version === b.version && a.resource === b.resource
}

/**
 * Strips a CustomResourceDefinition down to what `findTargets` reads, to save memory on a cluster
 * that has thousands.
 */
export function reduceDefinition(definition: unknown): Record<string, unknown> {
  const [group, names, scope, versions] = ['group', 'names', 'scope', 'versions'].map((field) =>
    valueAt(definition, 'spec', field),
  )
  const reduced = [versions].flat().map((each) => ({
    name: textAt(each, 'name'),
    schema: { openAPIV3Schema: reduceSchema(valueAt(each, 'schema', 'openAPIV3Schema')) },
  }))
  return { kind: 'CustomResourceDefinition', spec: { group, names, scope, versions: reduced } }
}

function findCustom(selector: KindSelector, definition: unknown): Target[] {
  const spec = valueAt(definition, 'spec')
  const [group = '', plural = ''] = [textAt(spec, 'group'), textAt(spec, 'names', 'plural')]
  if (textAt(spec, 'names', 'kind') !== selector.kind || !fits(selector.group, group)) return []
  const schemas = [valueAt(spec, 'versions')]
    .flat()
    .filter((each) => fits(selector.version, textAt(each, 'name') ?? ''))
    .map((each) => fromSchema(valueAt(each, 'schema', 'openAPIV3Schema')))
  const isNamespaced = textAt(spec, 'scope') === 'Namespaced'
  const type =
    selector.subresource === 'scale'
      ? ANY
      : withMetadata(unite(schemas), required(NAME), isNamespaced)
  const operations = selector.subresource ? (['UPDATE'] as const) : WRITES
  return [{ ...selector, group, resources: [plural], isNamespaced, operations, type }]
}

/** The controllers of these kinds, as autogen adds them. */
export function listControllers(kinds: readonly string[]): Target[] {
  const templateType = fromGoType(builtInType('core/v1.PodTemplateSpec'))
  return WORKLOADS.filter(({ kind }) => kind !== 'Pod' && kinds.includes(kind))
    .flatMap(({ group, kind }) => findBuiltIn({ group, version: 'v1', kind, subresource: '' }))
    .map((target) => ({ ...target, templateType }))
}

/**
 * Lists `pods/ephemeralcontainers`, since Kyverno applies a rule for Pods to `kubectl debug` too.
 */
export function listDebugTargets(targets: readonly Target[]): Target[] {
  const isForPods = targets.some(
    ({ group, version, kind, subresource }) =>
      subresource === '' && fits(group, '') && fits(version, 'v1') && fits(kind, 'Pod'),
  )
  return isForPods ? findBuiltIn(parseKind('v1/Pod/ephemeralcontainers')) : []
}

/** The `resourceRules` for the operations of each target. */
export function toResourceRules(sent: readonly Target[]): object[] {
  const rules = new Map<string, { resources: string[] } & Record<string, unknown>>()
  for (const { group, version, resources, subresource, operations, needsScope } of sent) {
    const isOfPod = subresource === 'ephemeralcontainers'
    const pods = sent.find((each) => isOfPod && each.kind === 'Pod' && each.subresource === '')
    const shared = {
      apiGroups: [group],
      apiVersions: [version],
      operations: pods?.operations ?? operations,
    }
    const key = JSON.stringify(shared)
    const own = resources.map((each) => (subresource ? `${each}/${subresource}` : each))
    const listed = [...new Set([...(rules.get(key)?.resources ?? []), ...own])]
    const scope = needsScope ? { scope: 'Namespaced' } : {}
    // The API server refuses a rule that has `*` beside another resource.
    const kept = listed.includes('*') ? listed.filter((each) => /[*/]/.test(each)) : listed
    rules.set(key, { ...rules.get(key), ...shared, resources: kept, ...scope })
  }
  return [...rules.values()]
}
