import { remember } from '../../remember.ts'
import { mayTrustControllers } from '../controllers.ts'
import { getFixedStart } from '../glob.ts'
import {
  type IndexedPolicy,
  type PolicyGroup,
  type PolicyIndex,
  toOutline,
} from '../policy-index.ts'
import { everyExpression, NAMESPACE_NEED } from '../prepare.ts'
import type { CompiledPolicy } from '../types.ts'
import { readBy } from '../update/affected.ts'
import { type PassesWithoutImages, proveWithoutImages } from './without-images.ts'

/** A policy's place in an index. */
interface Place {
  /** Equal for the policies of one group. */
  group: string
  needsContainers: boolean
  member: IndexedPolicy
}

/** An audit makes an engine for each cluster, from the same policies. */
const places = new WeakMap<CompiledPolicy, Place | undefined>()

/** Indexes policies by the repositories of their globs, as far as it is safe to skip them. */
export async function createPolicyIndex(policies: readonly CompiledPolicy[]): Promise<PolicyIndex> {
  const proofs = new Map<string, PassesWithoutImages>()
  const always: CompiledPolicy[] = []
  const groups = new Map<string, PolicyGroup & { members: IndexedPolicy[] }>()
  const samples = new Map<string, CompiledPolicy>()
  for (const policy of policies) {
    if (!places.has(policy)) places.set(policy, await findPlace(policy, proofs))
    const place = places.get(policy)
    if (place === undefined) {
      always.push(policy)
      continue
    }
    const group = groups.get(place.group) ?? { needsContainers: place.needsContainers, members: [] }
    group.members.push(place.member)
    groups.set(place.group, group)
    const signers = describeSigners(policy)
    samples.set(signers, samples.get(signers) ?? policy)
  }
  return { always, groups: [...groups.values()], samples: [...samples.values()] }
}

/** Undefined for a policy that any request may need. */
async function findPlace(
  policy: CompiledPolicy,
  proofs: Map<string, PassesWithoutImages>,
): Promise<Place | undefined> {
  const { name, hash, images, variables, validations, auditAnnotations } = policy
  const repositories = listRepositories(policy)
  // A request's images are looked up in the index before its namespace is read.
  const readsNamespace = images.some(({ expression }) => expression.needs.includes(NAMESPACE_NEED))
  if (policy.kind !== 'ImageValidatingPolicy' || readsNamespace || repositories === undefined)
    return undefined
  const checks = toText([images, variables, validations, auditAnnotations])
  const proof = proofs.get(checks) ?? (await proveWithoutImages(policy))
  proofs.set(checks, proof)
  if (proof === 'unproved') return undefined
  return {
    group: describeGroup(policy, proof),
    needsContainers: proof === 'with containers',
    member: { name, hash, repositories, load: () => policy },
  }
}

/** Undefined unless the policy matches only by globs, and each has a fixed registry. */
function listRepositories({ matchImageReferences }: CompiledPolicy): string[] | undefined {
  const starts = matchImageReferences.map((each) =>
    'glob' in each ? getFixedStart(each.glob) : '',
  )
  if (starts.length === 0 || !starts.every((start) => /^[^@]*\//.test(start))) return undefined
  // Pinning adds a digest after the policies have been selected, so a version must not count.
  return [...new Set(starts.map((start) => start.replace(/@.*/s, '').replace(/:[^/]*$/, '')))]
}

/** All that the engine reads of a policy which matches no image, besides its name and hash. */
function describeGroup(policy: CompiledPolicy, proof: PassesWithoutImages): string {
  return toText([
    { ...toOutline(policy), name: '', hash: '' },
    proof,
    describeReads(policy),
    policy.attestors.filter(({ kind }) => kind === 'unresolved'),
  ])
}

const describeReads = remember(
  (policy: CompiledPolicy) =>
    JSON.stringify([
      readBy([...policy.variables, ...policy.validations]),
      mayTrustControllers(policy),
      everyExpression(policy).some(({ needs }) => needs.includes(NAMESPACE_NEED)),
    ]),
  (policy) => [
    JSON.stringify(policy.matchConstraints.objectSelector),
    ...[policy.matchConditions, policy.images, policy.variables].map(({ length }) => length),
    ...policy.validations.map(({ expression }) => expression),
    ...everyExpression(policy),
  ],
)

/** The JSON of parts of a policy, with each expression as its source. */
function toText(parts: unknown): string {
  return JSON.stringify(parts, (_, value) => (value?.ast === undefined ? value : value.source))
}

/** The attestors and attestations without their keys and names, but with their key services. */
function describeSigners({ attestors, attestations }: CompiledPolicy): string {
  return JSON.stringify([attestors, attestations], (name, value: unknown) => {
    if (name === 'expressions') return undefined
    if (typeof value !== 'string' || name === 'kind') return value
    return name === 'kms' ? value.split(':')[0] : ''
  })
}
