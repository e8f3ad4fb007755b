import type { AppliedPolicy } from '../../../engine/types.ts'
import { isAboutSigners } from '../../../policy/analysis/signers.ts'
import { isDefaultDeny, namesMaker } from '../../../policy/default-deny.ts'
import { getImages } from '../../../policy/images.ts'
import { loadRuntime, type PreparedPolicy, preparePolicy } from '../../../policy/prepare.ts'
import { createView, type RequestView } from '../../../policy/request-view.ts'
import { requiresSignature } from '../../../policy/required-signatures.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import { type Container, getRunningReference } from './pod.ts'
import type { PlannedPolicy } from './policies.ts'
import { isEvaluatedAs, listEvaluatedImages } from './replay.ts'
import type { PodRun, RunningResult } from './same-content.ts'

/** What one policy says about one image of a Pod. There is none if it would pass unsigned. */
export interface ImageResult {
  policy: string
  /** The container's image with the digest that runs. */
  image: string
  status: 'verified' | 'exempt' | 'failing' | 'unknown'
  /** The policy would not pass the image without a signature, and no exception changes that. */
  isCovered: boolean
  /** For `verified`: `attestor` for a signature, and `attestor/attestation` for an attestation. */
  signers?: readonly string[]
  /** For `verified`: who has signed, as the verifier names them. */
  identities?: readonly string[]
  /** For `exempt`. */
  exceptions?: readonly string[]
  /** When those exceptions end, in epoch milliseconds, if they do. */
  exceptionEnds?: ReadonlyMap<string, number | undefined>
  /** The image is exempt by a tag that now points to another digest. */
  isTagMoved?: true
}

/** One policy and its result for a whole Pod. */
export interface PolicyResult {
  planned: PlannedPolicy
  running: RunningResult
}

/**
 * Splits the policies' results for a Pod into results for its images. There are none unless the
 * replay lists what is signed. `isAsked` selects the containers.
 */
export async function listImageResults(
  all: readonly PolicyResult[],
  run: PodRun,
  isAsked: (container: Container) => boolean = () => true,
): Promise<ImageResult[]> {
  if (!run.replay.listsSigned) return []
  const checks = all.flatMap(({ running }) => running.result.checks)
  const unanswered = checks.flatMap(({ status, image }) => (status === 'inconclusive' ? image : []))
  const results: ImageResult[] = []
  for (const { planned, running } of all) {
    const test = createSignatureTest(planned.policy, running, run)
    for (const [at, own] of run.pod.containers.entries()) {
      if (!isAsked(own)) continue
      const container = running.containers[at] ?? own
      const result = await narrowResult(running, container, unanswered, run)
      const isInDoubt = running.isInDoubt || planned.readsUser !== undefined
      const context = { isInDoubt, test }
      const found = result && (await readResult(result, container, planned, context))
      if (found === undefined) continue
      const isTagMoved = running.rebuilt?.some((each) => each.container === container)
      const about = { policy: running.result.policy, image: getRunningReference(own) }
      results.push({ ...about, ...found, ...(isTagMoved && { isTagMoved }) })
    }
  }
  return results
}

/**
 * Returns the policy's result for one container, or undefined if the policy is not about its image.
 * A policy fails a Pod as a whole, and its reasons do not tell which image is at fault: those of a
 * block list name the images that are fine. So the Pod is evaluated again with that image alone.
 */
async function narrowResult(
  { result, containers }: RunningResult,
  container: Container,
  unanswered: readonly string[],
  { replay }: PodRun,
): Promise<AppliedPolicy | undefined> {
  const { status, policy } = result
  if (status === 'pass' || status === 'skip') return result
  const isOwn = (image: string) => isEvaluatedAs(container, image)
  const evaluated = listEvaluatedImages(result)
  // An error may not say which images the policy matches, but a failure does.
  if (status === 'fail' && (evaluated.every(isOwn) || !evaluated.some(isOwn))) return result
  const image = getRunningReference(container)
  if (status !== 'fail' && containers.every((each) => getRunningReference(each) === image))
    return result
  // A registry that did not answer is not asked again, and a tag says nothing about what runs.
  const isOpen = unanswered.some(isOwn) && !result.signed?.some(isOwn)
  if (isOpen || container.digest === undefined) return { ...result, status: 'error' }
  return (await replay.runAlone(image)).get(policy)
}

/** `isInDoubt` is true if the audit reports a failure of this policy as unknown. */
async function readResult(
  result: AppliedPolicy,
  container: Container,
  { policy, readsUser }: PlannedPolicy,
  { isInDoubt, test }: { isInDoubt: boolean; test: SignatureTest },
): Promise<Omit<ImageResult, 'policy' | 'image'> | undefined> {
  const { status, isExempt, exempted, exceptions, signed = [], checks } = result
  const isOwn = (image: string) => isEvaluatedAs(container, image)
  const exempting = [...(exempted ?? [])].flatMap(([image, by]) => (isOwn(image) ? by : []))
  const asExempt = async () => {
    if (!(await test(container))?.needsSignature) return undefined
    const names = exempting.length > 0 ? exempting : exceptions
    const used = policy.exceptions.filter(({ name }) => names.includes(name))
    const exceptionEnds = new Map(used.map(({ name, expiresAt }) => [name, expiresAt]))
    return { status: 'exempt', isCovered: false, exceptions: names, exceptionEnds } as const
  }
  const asOpen = async (open: 'failing' | 'unknown') => {
    const found = await test(container)
    return found && { status: open, isCovered: found.needsSignature }
  }
  if (isExempt || exempting.length > 0) return asExempt()
  if (status === 'error' || status === 'warn') return asOpen('unknown')
  if (!listEvaluatedImages(result).some(isOwn)) return undefined
  if (container.digest === undefined || readsUser === 'verdict') return asOpen('unknown')
  if (status === 'fail') return asOpen(isInDoubt ? 'unknown' : 'failing')
  // `required` is met by this policy's own verification, or by a signer's if it makes none.
  const own = checks.filter(({ image }) => isOwn(image))
  const isMakers = ({ status, attestation }: (typeof own)[number]) =>
    status === 'verified' && (attestation === undefined || namesMaker(policy, attestation))
  const isRequired =
    policy.required && (own.length === 0 ? isDefaultDeny(policy) : own.some(isMakers))
  if (isRequired || signed.some(isOwn)) {
    const verified = own.filter((check) => check.status === 'verified')
    const signers = verified.map(({ attestor, attestation }) =>
      attestation ? `${attestor}/${attestation}` : attestor,
    )
    const identities = verified.flatMap(({ signer }) => signer ?? [])
    return { status: 'verified', isCovered: true, signers, identities }
  }
  // Only the policy's expressions know what the values that an exception allows have exempted.
  return exceptions.length > 0 ? asExempt() : undefined
}

/** Tells without verifying what a policy asks of an image. Undefined if it does not match it. */
type SignatureTest = (container: Container) => Promise<{ needsSignature: boolean } | undefined>

const preparedPolicies = new WeakMap<CompiledPolicy, PreparedPolicy>()

function createSignatureTest(
  policy: CompiledPolicy,
  { containers }: RunningResult,
  { replay }: PodRun,
): SignatureTest {
  const canCover = isAboutSigners(policy)
  let view: RequestView | undefined
  return async (container) => {
    const prepared =
      preparedPolicies.get(policy) ?? preparePolicy(policy, await loadRuntime(policy))
    preparedPolicies.set(policy, prepared)
    view ??= createView(replay.toRequest(containers.map(getRunningReference)))
    const image = getRunningReference(container)
    const matched = getImages(prepared, view)
    if (matched.status === 'error') return { needsSignature: false }
    if (!matched.all.includes(image)) return undefined
    return {
      needsSignature: canCover && (policy.required || requiresSignature(prepared, view, image)),
    }
  }
}
