import { pinnedDigest, withoutDigest } from '../../../../image/pin.ts'
import { countsAsSigner, namesSigner } from '../../../../policy/analysis/signers.ts'
import { isDefaultDeny } from '../../../../policy/default-deny.ts'
import { textsOf } from '../../../../policy/exception-spellings.ts'
import { isExpired } from '../../../../policy/exemption.ts'
import { compileGlob } from '../../../../policy/glob.ts'
import {
  type CompiledException,
  type CompiledPolicy,
  policyId,
  policyKey,
} from '../../../../policy/types.ts'
import type { ImageList } from '../lists.ts'
import { type CreatedImage, excludesImage, isUsual } from './apply.ts'
import { listNamespaces } from './namespaces.ts'
import { mayCoverAny } from './overlap.ts'
import { listExemptTerms, mayTakeAddedDigest, seesEveryImage } from './plan.ts'

export const FIT_EXCEPTIONS =
  'delete the exceptions that have expired, replace a pattern that overlaps many policies by the images that run, or cover several repositories with one pattern, which also exempts whatever else it matches'

/** Why an entry has to name an image that the functions may admit without a signature. */
export interface KeptImage {
  /** The `namespace/name` of the exception that names the image, if there is one. */
  exception?: string
  /** A whole sentence. */
  message: string
  /** What to change, as an imperative. */
  fix: string
}

/**
 * Explains why an image stays in an entry's name although an exception may exempt it. Undefined if
 * no exception of the list's policies can apply to the image, or if the image is left out.
 */
export function explainKept(
  list: ImageList,
  namespace: string,
  image: string,
  time: number,
): KeptImage | undefined {
  const created = { namespace, image, time }
  const { anchor, policies, terms, overBudget } = list.filter
  const mayCover = mayCoverAny([image])
  const needsNoTerm = (policy: CompiledPolicy) =>
    anchor !== undefined && !mayCover(policy) && !policies.includes(policyId(policy))
  const spares = (policy: CompiledPolicy) =>
    isUsual(image) &&
    (needsNoTerm(policy) ||
      terms.some((term) => term.policy === policyId(policy) && excludesImage(term, created)))
  const found = list.policies.flatMap((policy) =>
    policy.exceptions
      .filter((each) => (list.exceptions?.has(each.name) ?? true) && mayExempt(each, created))
      .map((exception) => ({ policy, exception })),
  )
  const unapplied = found.filter(({ policy }) => !spares(policy))
  // An exception that names images is preferred, because the user more likely wrote it for this
  // image than one that skips the whole policy.
  const best = unapplied.find(({ exception }) => exception.images) ?? unapplied[0] ?? found[0]
  const other = list.policies.find((policy) => !spares(policy))
  if (best === undefined || other === undefined) return undefined
  const { name } = best.exception
  // An exception that fits the budget would not help an image which another policy covers too.
  const isOverBudget = overBudget.some(
    (term) => term.policy === policyId(best.policy) && excludesImage(term, created),
  )
  const demanding = list.policies.find(
    (policy) => isOverBudget && mayCover(policy) && found.every((each) => each.policy !== policy),
  )
  const [cause, fix] =
    demanding || spares(best.policy)
      ? explainSharing(list, best.policy, demanding ?? other)
      : explainCause(list, best.policy, best.exception, created)
  const message = `the API server cannot apply exception ${name} by itself, because ${cause}`
  return { exception: name, message, fix }
}

function mayExempt(exception: CompiledException, { namespace, image, time }: CreatedImage) {
  const { images, allowedValues } = exception
  const namespaces = listNamespaces(exception) ?? 'all'
  if (isExpired(exception, time) || (namespaces !== 'all' && !namespaces.includes(namespace)))
    return false
  if (images === undefined) return allowedValues === undefined
  const { tagged = [], pinned = [], both = [] } = textsOf(image) ?? {}
  const texts = [...tagged, ...pinned, ...both]
  return images.map(compileGlob).some((glob) => texts.some((text) => glob.matches(text)))
}

/** If one policy keeps an image in the entry, the image must pass all policies of the webhook. */
function explainSharing(
  list: ImageList,
  exempting: CompiledPolicy,
  other: CompiledPolicy,
): [cause: string, fix: string] {
  const name = policyKey(other)
  const cause = `its policy shares a webhook with policy ${name}, which does not exempt the image`
  const exempt = `if policy ${name} is to exempt the image too, add it to the exception's policyRefs`
  // In any webhook, default deny wants the image verified.
  if (isDefaultDeny(other))
    return [
      cause,
      `if the image is signed, write its digest into the workload's manifest; ${exempt}`,
    ]
  // A policy that leaves default deny takes no other policy's exceptions with it.
  const candidates = list.policies.some(isDefaultDeny) ? [other, exempting] : [exempting]
  const leaving = candidates.find((policy) => mayLeave(policy, list))
  if (leaving === undefined) return [cause, exempt]
  return [
    cause,
    `set webhookConfiguration.timeoutSeconds in policy ${policyKey(leaving)}, which gives it a webhook of its own; ${exempt} instead`,
  ]
}

/** False if default deny would lose a signer that counts only while they share a webhook. */
function mayLeave(policy: CompiledPolicy, { policies, signerSetting }: ImageList): boolean {
  const isBound = (each: CompiledPolicy) =>
    namesSigner(each) &&
    !countsAsSigner(
      each,
      { sharesWebhook: false, defaultDeny: policies.filter(isDefaultDeny) },
      signerSetting,
    )
  return (
    !policies.some(isDefaultDeny) || !(isDefaultDeny(policy) ? policies : [policy]).some(isBound)
  )
}

function explainCause(
  { rewriting, pinning, policies }: ImageList,
  policy: CompiledPolicy,
  exception: CompiledException,
  created: CreatedImage,
): [cause: string, fix: string] {
  if (rewriting[0] !== undefined) {
    return [
      `MutatingPolicy ${policyKey(rewriting[0])} fails open and may write images`,
      'write the images into the manifests and remove that policy, or replace it with a MutatingAdmissionPolicy',
    ]
  }
  const seeing = policies.find(seesEveryImage)
  if (seeing !== undefined) {
    return [
      `policy ${policyKey(seeing)} reads object.spec, or has an expression in matchImageReferences`,
      'let that policy choose images by globs, and read them from the variable images',
    ]
  }
  if (listNamespaces(exception) === undefined) {
    return [
      'its match conditions do more than name namespaces',
      "exempt the image by its pattern, with no condition other than request.namespace in ['NAME'], which lets every Pod of that namespace run it",
    ]
  }
  if (!isUsual(created.image)) {
    return [
      'the image is spelled in an unusual way',
      'write its registry in lower case, without :443 and without leading zeros in the port, or sign the image',
    ]
  }
  const terms = listExemptTerms(policy, exception, pinning)
  const matches = (image: string) =>
    terms.some((term) => excludesImage(term, { ...created, image }))
  if (matches(created.image)) {
    return [
      'the patterns of the exceptions, and of the policies that overlap them, are too long for a match condition',
      FIT_EXCEPTIONS,
    ]
  }
  const digest = pinnedDigest(created.image)
  // An exception for one build must not grow to its repository, whose key may have been stolen.
  if (digest !== undefined && exception.images?.some((glob) => glob.endsWith(digest))) {
    return [
      'it names the digest, but not the image as the Pod writes it',
      "add the image's exact text to the exception, with the Pod's tag and digest",
    ]
  }
  const patterns =
    "the patterns 'REPOSITORY:*' and 'REPOSITORY@*', which exempt every image of that repository"
  if (
    digest !== undefined &&
    exception.images?.some((glob, _, all) => mayTakeAddedDigest(policy, glob, all, pinning))
  ) {
    return [
      'its pattern for any digest does not cover a digest that admission adds, and the API server cannot tell who wrote one',
      `add the image's exact text to the exception, or write ${patterns}`,
    ]
  }
  return matches(withoutDigest(created.image))
    ? [
        'it names only the tag, and the Pod has that tag with a digest, which admission may have added',
        `write ${patterns}, or give the image as REPOSITORY@sha256:… both to the Pod and to the exception`,
      ]
    : [
        'none of its patterns matches the image as the Pod writes it, without asking the registry',
        `write the image's exact text, or ${patterns}`,
      ]
}
