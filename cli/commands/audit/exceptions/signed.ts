import { quoteForShell } from '#cli/common/output/shell.ts'
import { toRepositoryGlob } from '#cli/common/sample-policies/signer-policy.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import { type EvidenceCall, findCalls } from '#shared/policy/analysis/evidence.ts'
import { isBlocked } from '#shared/policy/analysis/signature-counts.ts'
import { namesMaker } from '#shared/policy/default-deny.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import type { Examined } from '#shared/tools/fleet/signers/examine.ts'
import { getRepositoryName } from '#shared/tools/fleet/signers/names.ts'
import type { ExaminePorts } from '#shared/tools/fleet/signers/ports.ts'
import { getTypeName, isByMaker } from '#shared/tools/fleet/signers/report.ts'
import { examineExempted } from './examine.ts'
import type { DraftException } from './render.ts'

/** A signer's policy, with only the attestors and verifications that say who made an image. */
interface SignerPolicy {
  policy: CompiledPolicy
  calls: readonly EvidenceCall[]
}

interface Project {
  policies: readonly CompiledPolicy[]
  clusters: readonly ClusterConfig[]
  /** The config's file, unless a command finds it by itself. */
  config: string | undefined
}

/**
 * Returns a sentence for each exempted image that is signed by a signer whom the project trusts for
 * other images, or of which that is not known. An exception would admit whatever gets its tag.
 */
export async function describeSigned(
  drafts: readonly DraftException[],
  { policies, clusters, config }: Project,
  ports: Omit<ExaminePorts, 'trust'>,
): Promise<Map<string, string>> {
  const signers = policies.flatMap((each) => toSignerPolicy(each, clusters) ?? [])
  if (signers.length === 0) return new Map()
  // No Pod runs under a name that only templates have, and it may be a placeholder such as `auto`.
  const images = drafts.flatMap((each) => (each.isForTemplates ? [] : [...each.images.keys()]))
  const trusted = signers.map(({ policy }) => policy)
  const sentences = new Map<string, string>()
  for (const [image, found] of await examineExempted([...new Set(images)].sort(), trusted, ports)) {
    const sentence = describeImage(image, found, signers, config)
    if (sentence !== undefined) sentences.set(image, sentence)
  }
  return sentences
}

function toSignerPolicy(
  policy: CompiledPolicy,
  clusters: readonly ClusterConfig[],
): SignerPolicy | undefined {
  if (policy.kind !== 'ImageValidatingPolicy' || policy.autogen !== undefined) return undefined
  if (!clusters.some((each) => each.policies?.includes(policy.name) ?? true)) return undefined
  const isOfMaker = ({ attestation }: EvidenceCall) =>
    attestation === undefined || namesMaker(policy, attestation.name)
  const calls = findCalls(policy).filter(
    (each) => isOfMaker(each) && !isBlocked(policy, { name: each.attestor }),
  )
  const attestors = policy.attestors.filter(({ name }) =>
    calls.some((each) => each.attestor === name),
  )
  return calls.length > 0 ? { policy: { ...policy, attestors }, calls } : undefined
}

function describeImage(
  image: string,
  found: Examined,
  signers: readonly SignerPolicy[],
  config: string | undefined,
): string | undefined {
  const trusting = signers.flatMap(({ policy, calls }) => {
    const own = calls.filter(({ attestor }) =>
      found.attestors.includes(`${policy.name}/${attestor}`),
    )
    return own.length > 0 ? [{ policy, calls: own }] : []
  })
  const fitting = trusting.find((each) => asksFor(found, each))
  const { policy } = fitting ?? (isByMaker(found) ? trusting[0] : undefined) ?? {}
  if (policy === undefined) {
    const [error] = found.errors
    return error && `could not tell whether a trusted signer has signed ${image}: ${error}`
  }
  const how = `${found.attestation ? 'attested' : 'signed'}${found.perPlatform ? ' on each platform' : ''}`
  const fact = `${image} is ${how} by a signer whom policy ${policy.name} trusts for other images`
  const flag = config === undefined ? '' : ` --config ${quoteForShell(config)}`
  if (fitting === undefined)
    return `${fact}, but that policy asks for another form. In place of an exception, print a policy for it: run this audit with --print-policies --default-deny, and without --print-exceptions and --expires`
  const file = quoteForShell(policy.source.replace(/:\d+$/, ''))
  const glob = quoteForShell(toRepositoryGlob(getRepositoryName(image) ?? image))
  return `${fact}. In place of an exception, extend that policy: countersign verify ${quoteForShell(image)} --add-to ${file} --images ${glob}${flag}`
}

/** True if the policy verifies what was found: the same type, or a signature, in the same place. */
function asksFor(found: Examined, { policy, calls }: SignerPolicy): boolean {
  const typeOf = ({ attestation }: Pick<Examined, 'attestation'>) =>
    attestation && getTypeName(attestation)
  if (found.perPlatform && !policy.isPerPlatform) return false
  return calls.some((each) => typeOf(each) === typeOf(found))
}
