// The terms in which `limits.ts` says when a limit applies.
import type { Attempt, Document, Files, Image, NameTest, Policy, Request } from './history.ts'
import {
  applies,
  type Broken,
  CACHE,
  covers,
  isSignerOf,
  listDeciding,
  listEvidence,
  listExceptions,
  listPolicies,
  type Objection,
  PROMISES,
  type Question,
  type Running,
  resolveTag,
} from './rules.ts'

export const isSame = (a: unknown, b: unknown) => JSON.stringify(a) === JSON.stringify(b)
export const readsDigest = (test: NameTest | undefined) => test !== undefined && !test.ignoresDigest
export const isDown = ({ outage }: Attempt) =>
  ['functions', 'mutate', 'validate'].includes(outage?.of ?? '')

/** While mutate is down and fails open, a tag gets a digest only in the play that has the digest map. */
export const isPinnedByMap = ({ promise, attempt }: Broken, { files }: Question) =>
  promise === PROMISES.list && isDown(attempt) && files.config.list === 'tags'

/** True if a policy of the files may give the image a digest, or has done so earlier. */
export function mayBePinned(image: Running, question: Question): boolean {
  const pins = (policy: Policy) =>
    (policy.kind === 'image policy'
      ? !policy.digests
      : policy.kind === 'block' || 'pins' in policy) &&
    !policy.isOnTrial &&
    applies(policy, question) &&
    covers(policy, image) &&
    !(question.request.owner === 'Database' && isSkipped(policy, image, question))
  const staysAsItIs = image.isRunning && question.request.kind === 'Pod'
  return image.stored !== undefined || (!staysAsItIs && listPolicies(question.files).some(pins))
}

export const isInNoTemplate = ({ place }: Image, { owner }: Request) =>
  owner === 'Database' || place.endsWith('sidecar')

export const isSkipped = (policy: Policy, image: Running, question: Question) =>
  listExceptions(policy, image, question).some(({ images }) => !images)

/** The question as a policy would see it that reads the pinned names. */
export function withDigests(question: Question, isWanted = (_: Running) => true): Question {
  const images = question.images.map((image) =>
    isWanted(image) && mayBePinned(image, question) && !image.name.includes('@')
      ? { ...image, name: `${image.name}@${image.build}` }
      : image,
  )
  return { ...question, images }
}

/** The question with pinned names, in which no digest ends a policy's condition or begins an exception. */
export function asExtractorsSee(question: Question): Question {
  const holding = listPolicies(question.files).flatMap((policy) =>
    question.images.flatMap((image) => listExceptions(policy, image, question)),
  )
  const documents = question.files.documents.flatMap((each): Document | [] => {
    if (each.kind === 'exception') return !each.ifEvery || holding.includes(each) ? each : []
    if (!applies(each, question)) return each
    const { ifAny: _, ...always } = each
    return always
  })
  const images = withDigests(question).images.map((each) => ({ ...each, stored: undefined }))
  return { ...question, images, files: { ...question.files, documents } }
}

/** The question with the digests that the object has before Countersign sees this request, or its last container. */
export function withEarlierDigests(question: Question, image: Running): Question {
  const isAddedLater = question.request.kind === 'debug' || image.place === 'late sidecar'
  return withDigests(
    question,
    (each) => each.stored !== undefined || (isAddedLater && each.place === 'container'),
  )
}

/** True if the objection is to the image in the cache, and the one that has started was not sent there. */
export const isNotRewritten = ({ image, question }: Objection, { admitted }: Attempt) =>
  image.name.startsWith(CACHE) && !admitted![question.images.indexOf(image)]!.startsWith(CACHE)

export const wantsDigest = (policy: Policy) =>
  policy.kind === 'rule' && policy.every?.has === 'digest'

export const isRuleAboutNames = (policy: Policy, { files }: Question) =>
  policy.kind === 'rule' &&
  (readsDigest(policy.every) ||
    files.documents.some(
      (each) =>
        each.kind === 'exception' &&
        each.policies.includes(policy.name) &&
        readsDigest(each.ifEvery),
    ))

export function needsLateSidecar(question: Question): boolean {
  const images = question.images.filter(({ place }) => place !== 'late sidecar')
  const before = { ...question, images }
  const appliesBefore = (policy: Policy) =>
    applies(policy, before) && applies(policy, withDigests(before))
  return (
    images.length < question.images.length &&
    listPolicies(question.files).some(
      (policy) => applies(policy, question) && !appliesBefore(policy),
    )
  )
}

/** True if a copy and its origin each have a result without a date that the other lacks. */
export function hasUnorderedTests({ name, build }: Running, question: Question): boolean {
  const tests = listEvidence(name, build, question).filter(({ claim }) => claim === 'test')
  const own = tests.filter((one) =>
    tests.every((other) => other === one || other.time !== one.time),
  )
  return new Set(own.map(({ repository }) => repository)).size > 1
}

export function isSignedAsTag({ why, image, question }: Objection): boolean {
  const asTag = (each: Running) =>
    resolveTag(each.name, question.registry) === each.build
      ? { ...each, name: each.name.split('@')[0]! }
      : each
  const asTags = { ...question, images: question.images.map(asTag) }
  return (
    why === 'has no signer' &&
    listPolicies(question.files).some((policy) => {
      // An extractor sees the digest all the same.
      const { ifAny: _, ...always } = policy
      return (
        isSignerOf(policy, asTag(image), asTags) ||
        (applies(policy, asTags) && isSignerOf(always, image, question))
      )
    })
  )
}

/** A signer's policy counts for default deny only with the digest that it asks for. */
export const lacksOnlyDigest = ({ why, image, question }: Objection) =>
  why === 'has no digest' ||
  (why === 'has no signer' &&
    listPolicies(question.files).some((policy) =>
      isSignerOf(policy, { ...image, isPinned: true }, question),
    ))

export const listRewrites = (files: Files | undefined) =>
  files?.documents.filter((each) => each.kind === 'rewrite')

export const hasOpenDenial = (files: Files) =>
  listPolicies(files).some(({ failsOpen, isOnTrial }) => failsOpen && !isOnTrial)

export const needsSealedAbsence = (question: Question) =>
  question.files.config.onMissing &&
  question.images
    .flatMap((image) => listDeciding(image, question))
    .some(
      (policy) =>
        policy.kind === 'image policy' && policy.checks.some((check) => 'notSignedBy' in check),
    )

/**
 * True if a policy accepts either of two keys, and its first check reads an attestation. The player
 * writes that check as `!(…)`, so Countersign assumes that the policy needs the exact count.
 */
export const needsExactCount = ({ message }: Attempt, question: Question) =>
  question.files.config.onMissing &&
  message.includes('sealed no result') &&
  question.images
    .flatMap((image) => listDeciding(image, question))
    .some(
      (policy) =>
        policy.kind === 'image policy' &&
        'passed' in policy.checks[0]! &&
        policy.checks.some((check) =>
          Object.values(check).some((keys) => Array.isArray(keys) && keys.length > 1),
        ),
    )
