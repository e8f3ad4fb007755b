import { ruleMismatch } from '../../admission/rule.ts'
import { WORKLOADS } from '../../admission/workloads.ts'
import type { Node } from '../../cel/ast.ts'
import { walk } from '../../cel/tree.ts'
import type { CheckedExpression } from '../../cel/types.ts'
import { findVolumeCoverage } from '../analysis/image-volumes.ts'
import { denies } from '../decide.ts'
import { isDefaultDeny } from '../default-deny.ts'
import { aliasWithScheme } from '../document/attestations.ts'
import type { LoadOptions } from '../document/options.ts'
import type { PolicySpec } from '../document/schema.ts'
import { addNote, type Diagnostics, type Path } from '../document/shape.ts'
import { type CompiledPolicy, policyKey } from '../types.ts'
import { POD_CONTROLLERS, parseCustomController } from './autogen.ts'

/** The message of a validation that `migrate` could not translate. Migrated files hold this text. */
export const UNFINISHED_MIGRATION =
  'denied until the migration of this policy is finished, as its comments say'

/** Warns that a policy cannot turn TLS off by itself. */
export function addCredentialNotes(spec: PolicySpec, path: Path, notes: Diagnostics): void {
  if (spec.credentials?.allowInsecureRegistry === true) {
    addNote(
      notes,
      [...path, 'credentials', 'allowInsecureRegistry'],
      'only the registries in registries.plainHttp of the config are contacted without TLS; Kyverno would allow it for any registry',
    )
  }
}

/** Warns of a predicate type that is one of cosign's without its scheme. */
export function addAttestationNotes(spec: PolicySpec, path: Path, notes: Diagnostics): void {
  for (const [index, { intoto }] of (spec.attestations ?? []).entries()) {
    const alias = intoto && aliasWithScheme(intoto.type)
    if (alias === undefined) continue
    const message = `predicate types are compared exactly, and cosign attest --type ${alias} writes this one with https:// before it`
    addNote(notes, [...path, 'attestations', index, 'intoto', 'type'], message)
  }
}

/** Warns of `autogen.podControllers.controllers` entries that have no effect. */
export function addAutogenNotes(
  { autogen }: PolicySpec,
  isGenerated: boolean,
  path: Path,
  notes: Diagnostics,
): void {
  const listed = autogen?.podControllers?.controllers ?? []
  const at: Path = [...path, 'autogen', 'podControllers', 'controllers']
  const isKnown = (name: string) => POD_CONTROLLERS.includes(name) || parseCustomController(name)
  for (const [index, name] of listed.entries()) {
    if (isKnown(name)) continue
    const message = `${JSON.stringify(name)} is not a Pod controller and is ignored; supported values: ${POD_CONTROLLERS.join(', ')}, or a custom workload as resource.version.group, such as rollouts.v1alpha1.argoproj.io`
    addNote(notes, [...at, index], message)
  }
  if (isGenerated || !listed.some(isKnown)) return
  addNote(
    notes,
    at,
    'no rules are generated for Pod controllers: autogen needs a single resource rule for v1 pods and at most pods/ephemeralcontainers, without names, excluded rules or an object selector',
  )
}

/**
 * Warns of expressions that use `object` or `oldObject` as a whole. Autogen rewrites only field
 * selections, so in a variant these see the controller instead of its Pod template.
 */
export function addWholeObjectNotes(
  expressions: Iterable<readonly [Path, CheckedExpression]>,
  notes: Diagnostics,
): void {
  for (const [path, { ast }] of expressions) {
    const [first] = wholeObjects(ast)
    if (first === undefined) continue
    const message = `${first} is used as a whole: for Pod controllers it is the controller, not its Pod template, so the expression reads different fields than for Pods`
    addNote(notes, path, message)
  }
}

/** Uses of `object` and `oldObject` other than field selections and null comparisons. */
function wholeObjects(ast: Node): string[] {
  const found: string[] = []
  walk(ast, (node, ancestors) => {
    const name = objectNamed(node)
    if (name === undefined || isLoopVariable(name, ancestors)) return
    const parent = ancestors.at(-1)
    if (parent?.k === 'select' || isSelectionFrom(parent, node) || isNullTest(parent)) return
    found.push(name)
  })
  return found
}

function objectNamed(node: Node): string | undefined {
  if (node.k === 'ident') return OBJECTS.has(node.name) ? node.name : undefined
  if (node.k !== 'select' || node.operand.k !== 'ident') return undefined
  return node.operand.name === 'request' && OBJECTS.has(node.field)
    ? `request.${node.field}`
    : undefined
}

const OBJECTS: ReadonlySet<string> = new Set(['object', 'oldObject'])

function isLoopVariable(name: string, ancestors: readonly Node[]): boolean {
  return ancestors.some((each) => each.k === 'fold' && [each.iterVar, each.iterVar2].includes(name))
}

const SELECTIONS: ReadonlySet<string> = new Set(['_[_]', '_[?_]', '_?._'])

function isSelectionFrom(parent: Node | undefined, node: Node): boolean {
  return parent?.k === 'call' && SELECTIONS.has(parent.fn) && parent.args[0] === node
}

function isNullTest(parent: Node | undefined): boolean {
  if (parent?.k !== 'call' || (parent.fn !== '_==_' && parent.fn !== '_!=_')) return false
  return parent.args.some((arg) => arg.k === 'const' && 'null' in arg.value)
}

/** Warns of a policy that denies Pods or workloads for their containers and ignores their image volumes. */
export function addVolumeNotes(
  policy: CompiledPolicy,
  { isForImageReviews }: LoadOptions,
  path: Path,
  notes: Diagnostics,
): void {
  if (!denies(policy) || !matchesPodSpecs(policy) || isDefaultDeny(policy)) return
  const { readsVolumes, readsContainers, extractors } = findVolumeCoverage(policy)
  if (readsVolumes || !readsContainers) return
  const [name] = extractors
  if (name === undefined) {
    // An ImageReview carries no volumes, so reading them would make such a policy fail to build.
    if (isForImageReviews?.(policyKey(policy))) return
    addNote(
      notes,
      [...path, 'validations'],
      'image volumes are not checked, so this policy lets a Pod mount any image and run its files: check images.imageVolumes wherever the containers are checked',
    )
  } else {
    const effect = policy.required
      ? 'even a signed image volume is denied unless another policy verifies it'
      : 'image volumes are not checked'
    addNote(
      notes,
      [...path, 'images', policy.images.findIndex((each) => each.name === name)],
      `no validation reads images.${name}, so ${effect}: check images.${name} wherever images.containers is checked`,
    )
  }
}

export function matchesPodSpecs({ matchConstraints }: CompiledPolicy): boolean {
  const targets = WORKLOADS.flatMap(({ group, resource }) =>
    ['CREATE', 'UPDATE'].map((operation) => ({ group, resource, operation })),
  )
  return matchConstraints.resourceRules.some((rule) =>
    targets.some(
      (each) =>
        ruleMismatch(rule, { ...each, version: 'v1', subresource: '', isNamespaced: true }) ===
        undefined,
    ),
  )
}

/**
 * Warns of each validation that is still as `migrate` left it when it found no counterpart: it has
 * that message, and its variable counts every image as failing.
 */
export function addMigrationNotes(policy: CompiledPolicy, path: Path, notes: Diagnostics): void {
  const verb = denies(policy) ? 'denies' : 'fails'
  for (const [index, { expression, messageExpression }] of policy.validations.entries()) {
    if (!messageExpression?.source.includes(UNFINISHED_MIGRATION)) continue
    const [, name] = /^variables\.(\w+)\.size\(\) == 0$/.exec(expression.source.trim()) ?? []
    const variable = policy.variables.find((each) => each.name === name)
    if (variable?.expression.source.trim() !== 'variables.images') continue
    addNote(
      notes,
      [...path, 'validations', index],
      `the migration is not finished, so this ${verb} every image that the policy matches: do what the comments at the top of the file say, then run countersign migrate again or make variables.${name} list only the images that fail`,
    )
  }
}
