import { CONTAINER_LISTS, VOLUME_LIST } from '../../admission/workloads.ts'
import type { Node } from '../../cel/ast.ts'
import { findAllChains } from '../../cel/chains.ts'
import { walk } from '../../cel/tree.ts'
import type { CheckedExpression } from '../../cel/types.ts'
import { remember } from '../../remember.ts'
import { COUNTS } from '../host-functions.ts'
import { everyExpression } from '../prepare.ts'
import type { CompiledPolicy } from '../types.ts'
import { listLogic } from './evidence.ts'

/**
 * CEL for the image volumes of a Pod or of a workload's Pod template. It names the three paths in
 * full, because a policy that reads `object` as a whole is evaluated again on every update. A
 * template may leave `reference` out.
 */
export const IMAGE_VOLUMES = `object.?spec.volumes
  .or(object.?spec.template.spec.volumes)
  .or(object.?spec.jobTemplate.spec.template.spec.volumes)
  .orValue([]).filter(v, v.?image.reference.hasValue()).map(v, v.image.reference)`

/** Spellings of `IMAGE_VOLUMES` for Pods only, which autogen rewrites for workloads. */
const POD_IMAGE_VOLUMES = ['has(v.image)', 'v.?image.reference.hasValue()'].flatMap((test) => [
  `object.spec.?volumes.orValue([]).filter(v, ${test}).map(v, v.image.reference)`,
  `object.?spec.volumes.orValue([]).filter(v, ${test}).map(v, v.image.reference)`,
])

/** True for an extractor that is known to list a Pod's image volumes, and to read nothing else. */
export function listsImageVolumes({ source }: CheckedExpression): boolean {
  return [IMAGE_VOLUMES, ...POD_IMAGE_VOLUMES].some((each) => compact(each) === compact(source))
}

/** True for such an extractor that also finds the volumes of workloads without autogen. */
export function listsVolumesOfEveryKind({ source }: CheckedExpression): boolean {
  return compact(source) === compact(IMAGE_VOLUMES)
}

function compact(text: string): string {
  return text.replaceAll(/\s/g, '')
}

/** True if the policy selects `imageVolumes` from anything, or has that name as a text. */
export function namesVolumeList(policy: CompiledPolicy): boolean {
  let isNamed = false
  for (const { source, ast } of everyExpression(policy)) {
    if (!source.includes(VOLUME_LIST)) continue
    walk(ast, (node) => {
      if (node.k === 'select') isNamed ||= node.field === VOLUME_LIST && !isVariables(node.operand)
      if (node.k === 'const')
        isNamed ||= 'string' in node.value && node.value.string === VOLUME_LIST
    })
  }
  return isNamed
}

function isVariables(node: Node): boolean {
  return node.k === 'ident' && node.name === 'variables'
}

/** True if the validations loop over the lists of `images`, as `images.map(name, images[name])` does. */
export function readsEveryList(policy: CompiledPolicy): boolean {
  return findImageReads(policy).loopsOverLists
}

/** The fields that a policy's validations read, directly or through variables and extractors. */
export interface VolumeCoverage {
  /** They read the images of volumes, or test whether a volume is an image. */
  readsVolumes: boolean
  readsContainers: boolean
  /** The names of the policy's own extractors that list image volumes, whether read or not. */
  extractors: readonly string[]
}

/** Tells from the fields that expressions name whether a policy looks at image volumes. */
export function findVolumeCoverage(policy: CompiledPolicy): VolumeCoverage {
  const { fields, readsList } = findImageReads(policy)
  return {
    readsVolumes: namesImageVolumes(fields),
    readsContainers: readsList('containers'),
    extractors: policy.images
      .filter(({ isBuiltIn }) => !isBuiltIn)
      .filter(({ expression }) => namesImageVolumes(findFields([expression.ast])))
      .map(({ name }) => name),
  }
}

/** The lists of containers that a policy's validations read. */
export function listReadContainers(policy: CompiledPolicy): string[] {
  return CONTAINER_LISTS.filter(findImageReads(policy).readsList)
}

/** The lists of containers whose signatures a policy's validations may verify. */
export function listVerifiedContainers(policy: CompiledPolicy): string[] {
  const { readsList, verifies } = findImageReads(policy)
  return verifies ? CONTAINER_LISTS.filter(readsList) : []
}

/**
 * Finds the fields and image lists that the validations read, directly or through variables and
 * extractors, and whether they verify anything.
 */
const findImageReads = remember(followImageReads, (policy) => [
  ...listLogic(policy),
  policy.images.length,
  ...policy.images.flatMap(({ name, expression }) => [name, expression]),
])

function followImageReads(policy: CompiledPolicy) {
  const reached = new Set(policy.validations.map(({ expression }) => expression.ast))
  const lists = new Set<string | undefined>()
  for (const ast of reached) {
    for (const name of membersOf(ast, 'images')) lists.add(name)
    for (const each of [
      ...selectNamed(policy.variables, membersOf(ast, 'variables')),
      ...selectNamed(policy.images, membersOf(ast, 'images')),
    ]) {
      reached.add(each.expression.ast)
    }
  }
  const fields = findFields([...reached])
  const readsList = (name: string) => lists.has(undefined) || lists.has(name) || fields.has(name)
  let verifies = false
  let loopsOverLists = false
  for (const ast of reached) {
    walk(ast, (node) => {
      verifies ||= node.k === 'call' && COUNTS.has(node.fn)
      loopsOverLists ||=
        node.k === 'fold' && node.range.k === 'ident' && node.range.name === 'images'
    })
  }
  return { fields, readsList, verifies, loopsOverLists }
}

/** True for an extractor that reads nothing of the object but its volumes. */
export function readsOnlyVolumes(ast: Node): boolean {
  const chains = findAllChains(ast, 'object')
  return chains.length > 0 && chains.every(({ steps }) => steps.at(-1)?.key === 'volumes')
}

/** The members of `root` that an expression names. Undefined stands for any member. */
function membersOf(ast: Node, root: string): (string | undefined)[] {
  return findAllChains(ast, root).map(({ steps }) => steps[0]?.key)
}

function selectNamed<T extends { name: string }>(
  all: readonly T[],
  names: readonly (string | undefined)[],
): T[] {
  return all.filter(({ name }) => names.includes(name) || names.includes(undefined))
}

/** Containers have a field `image` too, but policies do not test for its presence. */
const HAS_IMAGE = 'has(image)'

function namesImageVolumes(fields: ReadonlySet<string>): boolean {
  return fields.has('volumes') && (fields.has('reference') || fields.has(HAS_IMAGE))
}

/** The fields that are selected from anything but `images` and `variables`. */
function findFields(asts: readonly Node[]): Set<string> {
  const fields = new Set<string>()
  const add = (operand: Node | undefined, field: string, isTest: boolean) => {
    if (operand?.k === 'ident' && /^\.?(images|variables)$/.test(operand.name)) return
    fields.add(isTest && field === 'image' ? HAS_IMAGE : field)
  }
  for (const ast of asts) {
    walk(ast, (node) => {
      if (node.k === 'select') add(node.operand, node.field, node.test === true)
      if (node.k !== 'call' || !SELECTIONS.has(node.fn)) return
      const [operand, key] = node.args
      if (key?.k === 'const' && 'string' in key.value) {
        add(operand, key.value.string, node.fn !== '_[_]')
      }
    })
  }
  return fields
}

const SELECTIONS: ReadonlySet<string> = new Set(['_[_]', '_[?_]', '_?._'])
