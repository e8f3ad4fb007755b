import type { ImageReference } from '#shared/image/types.ts'
import { isBlocked } from '#shared/policy/analysis/signature-counts.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import type { CompiledPolicy, PolicyAttestor } from '#shared/policy/types.ts'
import type { SignerIdentity } from '#shared/signature/types.ts'
import { checksOf } from '../demands.ts'
import type { ImageReport } from '../report.ts'
import { runChecks, type VerifyRun } from '../run.ts'
import { splitValidations } from '../validations.ts'
import { Refusal } from './advice.ts'

/** One policy cannot verify the index of some images and the platforms of others. */
export const SPLIT_BY_TAGS =
  "narrow the policy's globs to the older tags, and print a policy for the newer tags with --images"

const ignore = () => undefined

/**
 * Throws `Refusal` unless the project can load this policy without a warning about its attestors, and
 * the image passes it. Returns the policy.
 */
export async function checkPolicy(
  text: string,
  image: ImageReference,
  run: VerifyRun,
): Promise<CompiledPolicy> {
  if (text.includes('PRIVATE KEY-----'))
    throw new Refusal(
      'a file of certificates also holds a private key. Take the key out of that file',
    )
  const { errors, warnings, policies } = await loadPolicies(
    [{ name: 'policy.yaml', text }],
    run.settings.projectPolicies,
  )
  // Other warnings are about what was copied from the default-deny policy, which has them too.
  const own = warnings.filter(({ path }) => path.includes('attestors'))
  // Whether the functions ask a CA about revocations is the project's choice.
  const ofRevocation = own.filter(({ path }) => path.endsWith('.notary'))
  const [problem] = [...errors, ...own.filter((each) => !ofRevocation.includes(each))]
  const policy = policies.find(({ autogen }) => autogen === undefined)
  if (problem || !policy) throw new Refusal(`${problem?.path}: ${problem?.message}`)
  const checks = checksOf(policy, undefined).map((each) => ({
    ...each,
    isLeftToPolicy: true as const,
  }))
  const validations = [splitValidations({ ...policy, images: [] }, ignore).evaluable ?? []].flat()
  const { verdict, reason } = await runChecks(
    image,
    { checks, validations },
    { ...run, warn: ignore },
  )
  if (verdict === 'verified') {
    for (const message of new Set(ofRevocation.map((each) => each.message))) run.warn(message)
    return policy
  }
  throw new Refusal(
    `the image ${verdict === 'rejected' ? 'would not' : 'is not known to'} pass the policy: ${reason}`,
    ...(policy.isPerPlatform
      ? [`the policy verifies each platform. If this signer signs only the index, ${SPLIT_BY_TAGS}`]
      : []),
  )
}

/** Verifies the image against the attestors that these policies trust, whichever images they match. */
export async function tryAttestors(
  policies: readonly CompiledPolicy[],
  image: ImageReference,
  run: VerifyRun,
  isTried: (attestor: PolicyAttestor) => boolean = () => true,
): Promise<ImageReport> {
  const checks = policies.flatMap((policy) =>
    policy.attestors
      .filter((each) => each.kind !== 'unresolved' && isTried(each) && !isBlocked(policy, each))
      .flatMap(({ name }) => checksOf(policy, name)),
  )
  if (checks.length === 0) return { image: image.text, verdict: 'rejected', attestors: [] }
  return runChecks(image, { checks, validations: [] }, { ...run, warn: ignore })
}

/** A line holds its key itself, so no key service is asked whether a policy has the line's signer. */
export function isInline(attestor: PolicyAttestor): boolean {
  return attestor.kind !== 'cosign-key' || 'data' in attestor.key
}

/** The names of the policy's attestors that have accepted a signature: that of `seen`, if it is given. */
export function listAccepting(
  report: ImageReport,
  { name }: CompiledPolicy,
  seen?: SignerIdentity,
): string[] {
  return [...report.attestors, ...(report.attestations ?? [])]
    .filter(({ policy, status }) => policy === name && status === 'verified')
    .filter(({ signatures }) =>
      signatures.some(
        ({ verified, signer, issuer }) =>
          !seen || (verified && signer === seen.signer && issuer === seen.issuer),
      ),
    )
    .map(({ attestor }) => attestor)
}

/** These attestors of the policy, and those that differ from one of them only in their event. */
export function listOfSameSigner<A extends PolicyAttestor>(
  attestors: readonly A[],
  names: readonly string[],
): A[] {
  const toKey = (attestor: A) =>
    JSON.stringify({ ...attestor, name: '', hash: '' }, (key, value) =>
      key === 'buildTrigger' || key === 'githubWorkflowTrigger' ? undefined : value,
    )
  const keys = attestors.filter(({ name }) => names.includes(name)).map(toKey)
  return attestors.filter((each) => keys.includes(toKey(each)))
}
