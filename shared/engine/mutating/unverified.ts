import type { JsonObject } from '../../json.ts'
import { MAX_IMAGES } from '../../limits/review.ts'
import { namesSigner } from '../../policy/analysis/signers.ts'
import { denies } from '../../policy/decide.ts'
import { countsFor, isDefaultDeny } from '../../policy/default-deny.ts'
import { matchesImage } from '../../policy/images.ts'
import {
  ALLOW_UNVERIFIED,
  findAtPlace,
  listImages,
  listRewrites,
  type Rewrite,
} from '../../policy/mutation/rewrites.ts'
import { isAsStored } from '../../policy/mutation/stored.ts'
import { createView, type RequestView } from '../../policy/request-view.ts'
import { passesWithoutSigner } from '../../policy/required-signatures.ts'
import { policyKey } from '../../policy/types.ts'
import { ofAllWebhooks } from '../existing/unchanged.ts'
import type { Finding } from '../finding.ts'
import type { EngineRun } from '../instance.ts'
import { locateContainer } from '../messages/containers.ts'
import { type Coverage, coversImage, listCoverage } from './coverage.ts'

/** What one MutatingPolicy has made of the object. */
export interface Step {
  finding: Finding
  before: JsonObject
  after: JsonObject
}

/**
 * Returns the findings of the steps. A MutatingPolicy fails if it takes an image out of a denying
 * image policy, and no signer's policy takes the image over. `object` is the result of all steps.
 */
export async function failUnverified(
  steps: readonly Step[],
  object: JsonObject,
  sent: RequestView,
  run: EngineRun,
): Promise<Finding[]> {
  const { request } = sent
  if (!steps.some(mayEndVerification)) return steps.map(({ finding }) => finding)
  const extracting = (await ofAllWebhooks(request, run)).filter((each) => each.extractors.length)
  const imagesOf = (each: JsonObject | null) => listImages({ ...request, object: each }, extracting)
  const [final, stored] = [imagesOf(object), imagesOf(request.oldObject)]
  const known = new Map<JsonObject, Promise<Coverage[]>>()
  const cover = (each: JsonObject) => {
    const view = () => createView({ ...request, object: each }, sent)
    const coverage = known.get(each) ?? listCoverage(view(), run)
    known.set(each, coverage)
    return coverage
  }
  const checkStep = async (step: Step): Promise<Finding> => {
    const { finding, before, after } = step
    if (!mayEndVerification(step)) return finding
    const rewrites = listRewrites(imagesOf(before), imagesOf(after))
      // An update may have dropped the change.
      .filter(({ from }) => findAtPlace(final, from) !== from.image)
      .slice(0, MAX_IMAGES)
    if (rewrites.length === 0) return finding
    const old = await cover(before)
    const findLosses = async (rewrite: Rewrite) => {
      const own = findLoss(rewrite, { before: old, after: await cover(after) })
      const image = findAtPlace(final, rewrite.to) ?? rewrite.to.image
      if (own.length === 0 || image === rewrite.to.image) return own
      // A later policy may have given the image a name that is verified.
      const whole = { from: rewrite.from, to: { ...rewrite.to, image } }
      const lasting = findLoss(whole, { before: old, after: await cover(object) })
      return lasting.length > 0 ? own : []
    }
    const losses = await Promise.all(rewrites.map(findLosses))
    const isStored = ({ to }: Rewrite) =>
      isAsStored(findAtPlace(final, to) ?? to.image, findAtPlace(stored, to))
    return withLosses(finding, losses.flat(), isStored)
  }
  return Promise.all(steps.map(checkStep))
}

function mayEndVerification({ finding: { mutated, prepared } }: Step): boolean {
  return mutated === true && !prepared.policy.allowsUnverified
}

/** A rewrite after which some policies no longer verify the image, and none takes their place. */
interface Loss extends Rewrite {
  policies: readonly [Coverage, ...Coverage[]]
  /** Default deny matches the new name, so allowing the rewrite would not be enough. */
  needsSigner: boolean
}

function findLoss(
  rewrite: Rewrite,
  coverage: Record<'before' | 'after', readonly Coverage[]>,
): Loss[] {
  const { from, to } = rewrite
  const before = coverage.before.filter((each) => coversImage(each, from.image))
  const after = coverage.after.filter((each) => coversImage(each, to.image))
  // A signer's policy that had the old name too takes nothing over. Otherwise, a second policy in
  // which somebody forgets the new name would end without a word.
  const signers = without(after, before).filter((each) => isSignerOf(each, to.image))
  const left = without(before, after).filter((old) => !signers.some((each) => takesOver(each, old)))
  const [first, ...others] = left.some(isDenying) ? left.filter(isDenying) : left
  const needsSigner = after.some((each) => isDefaultDeny(each.prepared.policy) && isDenying(each))
  return first ? [{ ...rewrite, policies: [first, ...others], needsSigner }] : []
}

function isSignerOf({ prepared, view }: Coverage, image: string): boolean {
  return namesSigner(prepared.policy) && !passesWithoutSigner(prepared, view, image)
}

/** A signer's policy whose namespace selector could not be evaluated may not apply where the old one does. */
function takesOver({ prepared, undecided }: Coverage, old: Coverage): boolean {
  return (
    countsFor(old.prepared.policy, prepared.policy) &&
    (undecided === undefined || undecided === old.undecided)
  )
}

function without(all: readonly Coverage[], others: readonly Coverage[]): Coverage[] {
  const keys = new Set(others.map(({ prepared }) => policyKey(prepared.policy)))
  return all.filter(({ prepared }) => !keys.has(policyKey(prepared.policy)))
}

function isDenying({ prepared }: Coverage): boolean {
  return denies(prepared.policy)
}

/**
 * Adds a warning or a failure for the losses. If the rewritten image is the one already stored, the
 * update brings in nothing new, so the failure is excused as preexisting.
 */
function withLosses(
  finding: Finding,
  losses: readonly Loss[],
  isStored: (rewrite: Rewrite) => boolean,
): Finding {
  const denied = losses.filter(({ policies }) => policies.some(isDenying))
  const loss = denied.find((each) => !isStored(each)) ?? denied[0] ?? losses[0]
  if (loss === undefined) return finding
  const message = describeLoss(loss)
  if (denied.length === 0) return { ...finding, unverified: message }
  return {
    ...finding,
    status: 'fail',
    message,
    image: loss.to.image,
    uses: locateContainer(loss.to),
    ...(isStored(loss) && { excuse: 'preexisting' }),
    ...(loss.policies.every(({ undecided }) => undecided) && { stage: 'namespaceSelector' }),
  }
}

function describeLoss(loss: Loss): string {
  const {
    to: { image },
    policies,
  } = loss
  const names = [...new Set(policies.map(({ prepared }) => prepared.policy.name))].join(', ')
  const [{ prepared, view }] = policies
  const match = matchesImage(prepared, view, image)
  const fix =
    match.status === 'ok' && match.matched
      ? 'make its matchConditions and selectors match the mutated object'
      : `add a glob such as ${suggestGlob(loss)} to its matchImageReferences`
  const otherwise = loss.needsSigner
    ? ''
    : `, or let in unverified whatever it rewrites: annotate the MutatingPolicy with ${ALLOW_UNVERIFIED}: "true"`
  return `the rewritten image ${image} is not verified by ${names}: ${fix}${otherwise}`
}

/**
 * The policy's own glob, rewritten as the image was. A wider one would take in the images of other
 * policies, and deny them.
 */
function suggestGlob({ from, to, policies: [{ prepared }] }: Loss): string {
  const [before, after] = [from.image.split('/'), to.image.split('/')]
  while (before.length > 1 && after.length > 1 && before.at(-1) === after.at(-1)) {
    before.pop()
    after.pop()
  }
  const [start, newStart] = [`${before.join('/')}/`, `${after.join('/')}/`]
  const globs = prepared.policy.matchImageReferences.flatMap((each) =>
    'glob' in each && each.glob.startsWith(start) ? each.glob.slice(start.length) : [],
  )
  const own = globs
    .map((rest) => newStart + rest)
    .find((glob) => to.image.startsWith(glob.replace(/[*?[{].*/, '')))
  return own ?? `${to.image.replace(/(:[^/@]*)?(@.*)?$/, '')}:*`
}
