import { CONTAINER_LISTS } from '#shared/admission/workloads.ts'
import type { Node } from '#shared/cel/ast.ts'
import { walk } from '#shared/cel/tree.ts'
import type { CheckedExpression } from '#shared/cel/types.ts'
import { isReference } from '#shared/image/reference.ts'
import { spellings } from '#shared/image/spelling.ts'
import { objectsAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { listNames, toRepositoryName } from '#shared/policy/analysis/other-names.ts'
import { STAND_IN_DIGEST } from '#shared/policy/digest-reads.ts'
import { ANY, findFieldReads, startsWith } from '#shared/policy/field-reads.ts'
import { type CompiledPolicy, policyKey } from '#shared/policy/types.ts'
import type { RegistryCopy } from '#shared/registry/copies.ts'
import { WORKLOAD_RESOURCES } from '#shared/tools/fleet/audit/resources.ts'
import { createTestMutator } from '#shared/tools/fleet/rewrites.ts'
import { applyToEveryPod } from '#shared/tools/fleet/verified-list/entry-pod.ts'
import { grouped } from '#shared/tools/grouped.ts'
import { getImage } from '#shared/tools/pod-images.ts'

// Admission denies a rewrite that takes an image out of a denying policy, and a block is one. So a
// block that lacked the new name would deny every good release of its repository.

/** How often a name is renamed in a row. A policy that never comes to rest would go on for ever. */
const MAX_RENAMES = 4

const TEST_NAME = 'countersign-test'

const POD_RESOURCES = ['*', 'pods', ...WORKLOAD_RESOURCES.map(({ resource }) => resource)]

const IMAGE_PATHS = [
  ...CONTAINER_LISTS.map((list) => ['object', 'spec', list, ANY, 'image']),
  ['object', 'spec', 'volumes', ANY, 'image', 'reference'],
]

const ITEM_PATHS = [...CONTAINER_LISTS, 'volumes'].map((list) => ['object', 'spec', list, ANY])

const NAME_PATHS = ITEM_PATHS.map((item) => [...item, 'name'])

/** The fields that a test Pod has as any Pod would, or that say nothing about an image's name. */
const KNOWN_PATHS = [
  ...ITEM_PATHS.map((item) => [...item, 'image']),
  ...NAME_PATHS,
  ['object', 'spec', 'imagePullSecrets'],
]

/** Matches a field of an object or a map, and the end of a JSON pointer. */
const WRITES_IMAGE = /\b(image|reference)['"]?\s*:|\/(image|reference)['"]/

export interface Repositories {
  /** The given repositories, and all that copies and MutatingPolicies make of them. */
  all: string[]
  /** Why a MutatingPolicy may give further names, by the policy's key. */
  unknown: ReadonlyMap<string, string>
}

/** Follows repositories through `registries.copies` and MutatingPolicies. `images` supply real tags to try. */
export async function followRepositories(
  repositories: readonly string[],
  images: readonly string[],
  copies: readonly RegistryCopy[],
  policies: readonly CompiledPolicy[],
): Promise<Repositories> {
  const rewriters = policies.filter(mayRenameImages).map(createRewriter)
  const all = new Set<string>()
  const unknown = new Map<string, string>()
  const byRepository = grouped([...new Set(images)].filter(isReference), toRepositoryName)
  let next = repositories
  for (let renames = 0; next.length > 0; renames++) {
    const names = next.flatMap((each) => listNames(each, copies)).map(toRepositoryName)
    const added = [...new Set(names)].filter((each) => !all.has(each))
    for (const each of added) all.add(each)
    const tried = added.flatMap((each) => listTestImages(each, byRepository.get(each) ?? []))
    const found: string[] = []
    for (const { key, rewrite } of tried.length > 0 ? rewriters : []) {
      const { renamed, doubt } = await rewrite(tried)
      const fresh = renamed.filter((each) => !all.has(each))
      if (doubt !== undefined && !unknown.has(key)) unknown.set(key, doubt)
      if (renames < MAX_RENAMES) found.push(...fresh)
      else if (fresh.length > 0) unknown.set(key, 'it keeps renaming its own results')
    }
    next = found
  }
  return { all: [...all].sort(), unknown }
}

/** A policy compares text, so `redis:7` and `docker.io/library/redis:7` may get different names. */
function listTestImages(repository: string, real: readonly string[]): string[] {
  const tags = spellings(`${repository}:latest`).filter(isReference)
  return [...new Set([...tags, ...tags.map((tag) => `${tag}@${STAND_IN_DIGEST}`), ...real])]
}

function mayRenameImages(policy: CompiledPolicy): boolean {
  const { mutations = [], variables, matchConditions, matchConstraints, autogen } = policy
  const writing = [...mutations, ...variables].map(({ expression }) => expression)
  const isAboutPods = matchConstraints.resourceRules.some(({ resources }) =>
    resources.some((each) => POD_RESOURCES.includes(each.replace(/\/.*/, ''))),
  )
  return (
    mutations.length > 0 &&
    !autogen &&
    isAboutPods &&
    writing.some(({ source }) => WRITES_IMAGE.test(source)) &&
    [...mutations, ...matchConditions].some(({ expression }) => readsImage(expression, policy))
  )
}

/** The template of a workload has the same fields as a Pod, further down. */
function readsImage({ ast }: CheckedExpression, { variables }: CompiledPolicy): boolean {
  return findFieldReads(ast, variables).some(
    ({ path, use }) =>
      path.includes('image') ||
      (use === 'value' && IMAGE_PATHS.some((image) => startsWith(image, path))),
  )
}

/** A block applies to every Pod, so the policy keeps only those conditions that are about images. */
function createRewriter(given: CompiledPolicy) {
  const matchConditions = given.matchConditions.filter(({ expression }) =>
    readsImage(expression, given),
  )
  const policy = { ...applyToEveryPod(given), matchConditions, failurePolicy: 'Fail' as const }
  const mutate = createTestMutator(policy, Date.now())
  async function rewrite(images: readonly string[]) {
    const renamed = new Set<string>()
    let doubt = describeOtherInput(policy)
    for (const image of images) {
      const { object, findings } = await mutate(toSpec(image))
      const failed = findings.find(({ status }) => status === 'error')
      if (failed) doubt ??= `it fails on a test Pod with ${image}: ${failed.message}`
      for (const each of listOwnImages(object).filter(isReference))
        renamed.add(toRepositoryName(each))
    }
    return { renamed: [...renamed], doubt }
  }
  return { key: policyKey(given), rewrite }
}

/** Says what the policy reads that a test Pod cannot stand for. */
function describeOtherInput(policy: CompiledPolicy): string | undefined {
  const { matchConditions, mutations = [], variables } = policy
  const used = [...matchConditions, ...mutations].map(({ expression }) => expression)
  const all = [...used, ...variables.map(({ expression }) => expression)]
  if (all.some(({ needs }) => needs.some((need) => need !== 'regex')))
    return 'it looks something up'
  const reads = used.flatMap(({ ast }) => findFieldReads(ast, variables))
  const other = reads.find(({ path }) => !isKnown(path))
  if (other === undefined) {
    const readsNames = reads.some(({ path }) => NAME_PATHS.some((name) => startsWith(path, name)))
    return readsNames && all.some(usesName) ? 'it also reads the names of containers' : undefined
  }
  const path = /^(object|oldObject)$/.test(other.path[0] ?? '')
    ? other.path
    : ['request', ...other.path]
  return `it also reads ${path.join('.')}`
}

/** A whole list or item is known too: a policy reads it to copy it, or to find its index. */
function isKnown(path: readonly string[]): boolean {
  const isWhole = path.length > 2 && ITEM_PATHS.some((item) => startsWith(item, path))
  return isWhole || KNOWN_PATHS.some((known) => startsWith(path, known))
}

/** Every patch copies the name of its container, as in `name: c.name`. Another use may choose by it. */
function usesName({ ast }: CheckedExpression): boolean {
  const copied = new Set<Node>()
  const selected: Node[] = []
  walk(ast, (node) => {
    if (node.k === 'select' && node.field === 'name') selected.push(node)
    // `c.?name` and `c['name']` have the field as a literal.
    if (node.k === 'const' && 'string' in node.value && node.value.string === 'name')
      selected.push(node)
    if (node.k === 'struct')
      for (const { name, value } of node.fields) if (name === 'name') copied.add(value)
  })
  return selected.some((node) => !copied.has(node))
}

function toSpec(image: string): JsonObject {
  const lists = CONTAINER_LISTS.map((list) => [list, [{ name: `${TEST_NAME}-${list}`, image }]])
  return {
    ...Object.fromEntries(lists),
    volumes: [{ name: TEST_NAME, image: { reference: image } }],
  }
}

/** An injected container has another image, and not another name for this one. */
function listOwnImages(pod: JsonObject): string[] {
  return [...CONTAINER_LISTS, 'volumes']
    .flatMap((list) => objectsAt(pod, 'spec', list))
    .filter(({ name }) => String(name).startsWith(TEST_NAME))
    .map(getImage)
}
