// The cases in which a promise of `rules.ts` does not hold. A row that is too wide hides a fault, and a
// new fault gets no row: it is fixed, or its files are refused.
import type { Attempt } from './attempt.ts'
import type { Document, Files } from './history.ts'
import { CACHE } from './names.ts'
import {
  type Broken,
  covers,
  getSent,
  isAllowed,
  isAllowedByAll,
  isImagePolicy,
  isInStep,
  isLockedOut,
  listEvidence,
  listObjections,
  listPolicies,
  type Objection,
  PROMISES,
  type Question,
  type Running,
} from './rules.ts'

export interface Limit {
  /** The sentence of `docs/reference/security.md` that tells users of a limit which admits. */
  says?: string
  /** The image may start in spite of this objection. */
  admits?(objection: Objection, attempt: Attempt): unknown
  /** The request may be refused although the files allow it. */
  refuses?(attempt: Attempt, question: Question): unknown
  /** The request may have another answer after the history's one change. */
  differs?(broken: Required<Pick<Broken, 'promise' | 'attempt' | 'other'>>): unknown
}

const isDown = ({ outage }: Attempt) =>
  ['functions', 'mutate', 'validate'].includes(outage?.of ?? '')

const listRewrites = (files: Files | undefined) =>
  files?.documents.filter((each) => each.kind === 'rewrite') ?? []

const differInRewrites = (one: Files | undefined, other: Files | undefined) =>
  JSON.stringify(listRewrites(one)) !== JSON.stringify(listRewrites(other))

/** True if the objection is to the image in the cache, and the one that has started was not sent there. */
const isNotRewritten = ({ image, question }: Objection, { admitted }: Attempt) =>
  image.name.startsWith(CACHE) && !admitted![question.images.indexOf(image)]!.startsWith(CACHE)

/** The question in which a debug container's digest counts as written, and no name does that a seal has. */
function asSealed(question: Question): Question {
  const added = question.images
    .filter(({ getsDigest, isSentAsTag, stored }) => (stored ? isSentAsTag : getsDigest))
    .map(({ name, build }) => `${name}@${build}`)
  const images = question.images.map((image) => {
    if (question.request.kind === 'debug')
      return image.getsDigest ? { ...image, stored: image.build } : image
    const sent = getSent(image)
    // Another container has got the same name, or the Pod has another's seal.
    const isSealed = added.includes(sent) || (question.request.isForged && sent.includes('@'))
    return isSealed
      ? { ...image, name: sent.split('@')[0]!, stored: image.build, isSentAsTag: true }
      : image
  })
  return { ...question, images }
}

/** True if a copy and its origin each have a result without a date that the other lacks. */
export function hasUnorderedTests({ name, build }: Running, question: Question): boolean {
  const tests = listEvidence(name, build, question).filter(({ claim }) => claim === 'test')
  const own = tests.filter((one) =>
    tests.every((other) => other === one || other.time !== one.time),
  )
  return new Set(own.map(({ repository }) => repository)).size > 1
}

export const UNORDERED = 'attestations that nothing orders are inconclusive'

export const LIMITS: Record<string, Limit> = {
  'a policy fails open, as its author asked': {
    says: 'A webhook with `failurePolicy: Ignore` is unreachable',
    admits: (objection, attempt) =>
      attempt.outage?.of === 'mutate'
        ? isNotRewritten(objection, attempt) &&
          listRewrites(attempt.synced).some((each) => each.failsOpen)
        : isDown(attempt) && objection.policy.failsOpen,
    // The policies then decide about the name that no rewrite has changed.
    refuses: (attempt, { files: { config, documents } }) => {
      const closed = documents.filter((each) => each.kind !== 'rewrite' || !each.failsOpen)
      return attempt.outage?.of === 'mutate' && !isAllowed({ config, documents: closed }, attempt)
    },
  },
  'an update is not evaluated or rewritten for what it leaves unchanged': {
    says: 'An update changes nothing that a ValidatingPolicy reads, or only drops the digest of an image that a MutatingPolicy would rewrite',
    admits: (objection, attempt) => {
      const { policy, image } = objection
      const readsNoImage = policy.kind === 'rule' && !policy.every && !policy.needsFunctions
      return (
        attempt.request.isUpdate &&
        !attempt.request.isRelabelled &&
        (readsNoImage || (image.stored && isNotRewritten(objection, attempt)))
      )
    },
    refuses: ({ request, message }, { images }) =>
      request.kind === 'Pod' &&
      request.images.some(
        ({ isRunning, name }, at) =>
          isRunning && images[at]!.name !== name && message.includes(name),
      ),
  },
  'a listed Pod rests on the last refresh': {
    says: 'An owned Pod is [listed](#the-verified-list), and its image has stopped passing since the last refresh, or a match condition would end in an error',
    admits: ({ why, image, question }, attempt) =>
      question.files.config.list &&
      attempt.request.owner &&
      attempt.refreshes.length > 0 &&
      // No function is asked what an exempt tag points to.
      (why === 'ends in an error' || (why === 'is blocked' && !image.isPinned && isDown(attempt))),
    // The digest map has an earlier build.
    refuses: (attempt, { files }) =>
      attempt.outage?.of === 'mutate' &&
      files.config.list === 'tags' &&
      attempt.refreshes.some(
        ({ registry: { tags } }) =>
          !isAllowed(files, { ...attempt, registry: { ...attempt.registry, tags } }),
      ),
    differs: ({ promise, other }) =>
      promise === PROMISES.sameWithList && other.message.includes('resulted in error'),
  },
  'a digest counts as written unless a seal records it': {
    says: 'A digest counts as written unless a seal records that mutate has added it.',
    admits: ({ policy, question }) =>
      !listObjections(asSealed(question)).some((each) => each.policy === policy) &&
      listObjections(question).some((each) => each.policy === policy),
    refuses: (_, question) =>
      listObjections(question).length === 0 && listObjections(asSealed(question)).length > 0,
  },
  [UNORDERED]: {
    refuses: ({ message }, question) =>
      message.includes('cannot find the newest attestation') &&
      question.images.some((image) => hasUnorderedTests(image, question)),
  },
  'until the sync, the old or the new files decide, or the answer is 503': {
    says: 'Between a deployment and its sync, the old files admit the image, or a rewrite that only one version has is left out',
    admits: (objection, attempt) => {
      const { synced, mutate } = attempt
      // With the verified list, the applied webhooks leave out the images that their policies do not cover.
      const isLeftOut =
        synced!.config.list &&
        !listPolicies(synced!).some((each) => isImagePolicy(each) && covers(each, objection.image))
      return (
        [mutate, objection.question.files].some((files) => differInRewrites(synced, files)) &&
        (isNotRewritten(objection, attempt) || isLeftOut)
      )
    },
    // The rewrites or the copies of one version meet the policies of another.
    refuses: (attempt, { files }) => {
      const { mutate, validate, synced, message } = attempt
      const others = files.documents.filter(({ kind }) => kind !== 'rewrite')
      const failsWith = (rewrites: readonly Document[]) =>
        !isAllowed({ ...files, documents: [...others, ...rewrites] }, attempt)
      return (
        ([mutate, synced].some((each) => differInRewrites(each, validate)) &&
          [[], listRewrites(mutate)].some(failsWith)) ||
        (mutate?.config.hasCopies !== validate?.config.hasCopies &&
          message.includes('failed to get payload'))
      )
    },
    differs: ({ promise, attempt }) => {
      const { admitted, code, synced, outage, refreshes } = attempt
      // A further policy can make the dry run of a refresh reach a function that has the new files.
      if (promise === PROMISES.trial && outage && refreshes.some(({ files }) => files !== synced))
        return true
      // A further webhook sends more requests.
      return (
        !isInStep(attempt) &&
        (admitted || code === 503 || isLockedOut(attempt) || !isAllowedByAll(attempt))
      )
    },
  },
}
