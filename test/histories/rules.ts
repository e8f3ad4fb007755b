// What Countersign promises, for the random histories. This file imports nothing of the product, and
// knows nothing of webhooks, seals or caches. `limits.ts` has the cases in which a promise does not hold.
import type { Attempt, Evidence, Image, Registry, Request, Situation } from './attempt.ts'
import type {
  Build,
  Change,
  Check,
  Exception,
  Files,
  ImagePolicy,
  NameTest,
  Policy,
} from './history.ts'
import { selectReviewed } from './in-force.ts'
import { CACHE, isNamed, matchesGlob, ORIGIN, parseName, passesTest, resolveTag } from './names.ts'

// What the files ask for

/** An image by the name that its user wrote, after rewrites, and the build that runs. */
export interface Running extends Image {
  build: Build | undefined
  /** False if the node gets a tag, and so runs whatever that points to by then. */
  isPinned: boolean
  /** The request has only its tag, and the files want it to get a digest. */
  getsDigest?: boolean
}

export interface Question {
  files: Files
  registry: Registry
  now: number
  outage: Situation['outage']
  request: Request
  images: readonly Running[]
}

export interface Objection {
  question: Question
  policy: Policy
  image: Running
  why:
    | 'fails'
    | 'has no digest'
    | 'has no signer'
    | 'is blocked'
    | 'is rewritten out of it'
    | 'ends in an error'
}

const listContainers = ({ images }: Question) =>
  images.filter(({ place }) => ['container', 'sidecar', 'late sidecar'].includes(place))

/** `kubectl debug` starts only the container that it adds. */
const listStarting = ({ request, images }: Question) =>
  images.filter(({ place }) => request.kind !== 'debug' || place === 'debug')

export const listPolicies = ({ documents }: Files) =>
  documents.filter((each) => each.kind !== 'exception')

export const isImagePolicy = ({ kind }: Policy) => kind !== 'rule' && kind !== 'rewrite'

/** The name in the request. The controller of a pinned template sends its digest too. */
export const getSent = ({ name, stored, isSentAsTag }: Image) =>
  stored && !isSentAsTag && !name.includes('@') ? `${name}@${stored}` : name

/**
 * A rule sees the name that its author wrote. It sees a digest that Countersign adds only if it spells
 * that digest out, or is a validation that tests for any digest.
 */
function holds(test: NameTest, image: Running, isValidation = false): boolean {
  const sent = getSent(image)
  const seesDigest = test.has === image.build || (test.has === 'digest' && isValidation)
  const isShown = seesDigest && image.isPinned && !sent.includes('@')
  return passesTest(test, isShown ? `${sent}@${image.build}` : sent)
}

/** A policy that reads ephemeral containers is asked when one is added, whatever its rules name. */
function isForDebug(policy: Policy): boolean {
  if (policy.kind === 'rule') return policy.readsDebug === true && policy.every !== undefined
  if (policy.kind === 'default deny') return true
  if (policy.kind === 'image policy' && (!policy.extracts || policy.every)) return true
  return isImagePolicy(policy) && policy.leavesOut !== 'debug'
}

export function applies(policy: Policy, question: Question): boolean {
  const { kind, namespace, isStrict } = question.request
  const { inShop, ifStrict, ifAny, ifNamed, leavesOut } = policy
  return (
    question.files.config.excludes !== namespace &&
    (kind !== 'debug' || isForDebug(policy)) &&
    (kind === 'scale') === 'forbidsScaling' in policy &&
    (kind !== 'workload' || leavesOut !== 'workloads') &&
    (!inShop || namespace === 'shop') &&
    (!ifStrict || isStrict) &&
    (!ifNamed || isNamed(ifNamed, question.request)) &&
    (!ifAny || listContainers(question).some((each) => holds(ifAny, each)))
  )
}

/** An exception has a glob, or a name with a tag, a digest, both, or `@sha256:*`. */
function matches(pattern: string, image: Running, registry: Registry): boolean {
  const { name, build, isPinned } = image
  const { repository, tag } = parseName(name)
  if (!pattern.includes(':') && pattern.endsWith('*')) return matchesGlob(pattern, name)
  const wanted = parseName(pattern.replace(':*', ''))
  if (wanted.repository !== repository) return false
  if (pattern.endsWith('@sha256:*')) return getSent(image).includes('@')
  if (wanted.digest)
    return isPinned && wanted.digest === build && (!pattern.includes(':') || wanted.tag === tag)
  // A tag stands for the build that it points to now, whatever digest is written behind it.
  return (pattern.endsWith(':*') || wanted.tag === tag) && resolveTag(name, registry) === build
}

export function covers(policy: Policy, image: Running): boolean {
  const { name, build, isPinned, getsDigest } = image
  if (policy.kind === 'image policy') return policy.images.some((glob) => matchesGlob(glob, name))
  if (policy.kind !== 'block') return true
  return (
    (build === policy.build && (isPinned || getsDigest === true)) ||
    policy.repositories.includes(parseName(name).repository)
  )
}

/** The namespace that `exceptions.central` names. */
export const CENTRAL = 'governance'

/** The namespace in which an exception is kept. */
export const getHome = ({ namespace, isCentral }: Exception) =>
  namespace && isCentral ? CENTRAL : (namespace ?? 'shop')

/** True if the exception is for this policy, is kept where it counts, and has not expired. */
function isValid(exception: Exception, policy: Policy, { files, now }: Question): boolean {
  const home = getHome(exception)
  return (
    exception.policies.includes(policy.name) &&
    (policy.inShop !== 'namespaced' || home === 'shop') &&
    [files.config.exceptionsFrom ?? home, CENTRAL].includes(home) &&
    now < (exception.endsAfterHours ?? Number.POSITIVE_INFINITY)
  )
}

export function listExceptions(policy: Policy, image: Running, question: Question): Exception[] {
  const { files, request, registry } = question
  return files.documents
    .filter((each) => each.kind === 'exception')
    .filter((exception) => {
      const { namespace, ifStrict, ifEvery, ifNamed, images } = exception
      return (
        isValid(exception, policy, question) &&
        (namespace ?? request.namespace) === request.namespace &&
        (!ifStrict || request.isStrict) &&
        (!ifNamed || isNamed(ifNamed, request)) &&
        (!ifEvery || listContainers(question).every((each) => holds(ifEvery, each))) &&
        (images?.some((pattern) => matches(pattern, image, registry)) ?? true)
      )
    })
}

const isExempt = (policy: Policy, image: Running, question: Question) =>
  listExceptions(policy, image, question).length > 0

/** The evidence about a build in the image's repository, and for a copy also at its origin. */
export function listEvidence(name: string, build: Build | undefined, question: Question) {
  const { repository } = parseName(name)
  const origin = question.files.config.hasCopies ? repository.replace(CACHE, ORIGIN) : repository
  return question.registry.evidence.filter(
    (each) => each.build === build && [repository, origin].includes(each.repository),
  )
}

/** A revoked signature counts neither as valid nor as absent. */
function passesCheck(
  check: Check,
  evidence: readonly Evidence[],
  { files, now }: Question,
): boolean {
  const signatures = evidence.filter(({ claim }) => !claim)
  const valid = signatures.filter(({ isRevoked }) => !isRevoked || files.config.skipsRevocation)
  if ('signedBy' in check) return valid.some(({ by }) => check.signedBy.includes(by))
  if ('notSignedBy' in check) return !signatures.some(({ by }) => by === check.notSignedBy)
  if ('maybeSignedBy' in check) return true
  const attestor = check.passed === 'provenance' ? 'builder' : 'scanner'
  const newest = evidence
    .filter(({ claim, by }) => claim === check.passed && by === attestor)
    .toSorted((a, b) => a.time - b.time)
    .at(-1)
  const maxHours = (check.maxDays ?? Number.POSITIVE_INFINITY) * 24
  return newest !== undefined && !newest.hasFailed && now - newest.time < maxHours
}

/** Whether the test holds for the evidence about the build, or with `eachPlatform` about each of its platforms. */
function holdsFor(
  { eachPlatform }: ImagePolicy,
  { name, build }: Running,
  question: Question,
  test: (evidence: readonly Evidence[]) => boolean,
): boolean {
  const parts: (Build | undefined)[] =
    eachPlatform && build === 'index' ? ['index-amd64', 'index-arm64'] : [build]
  return parts.every((part) => test(listEvidence(name, part, question)))
}

/** An extractor lists containers. Another image counts only if the object spells it as one of them. */
function isChecked(policy: ImagePolicy, image: Running, question: Question): boolean {
  const { extracts, checksOnly } = policy
  const isListed = listContainers(question).some((each) => getSent(each) === getSent(image))
  return (
    (!extracts || (isListed && holds(extracts, image))) &&
    (!checksOnly || holds(checksOnly, image, true))
  )
}

/** A node may run any platform of an index, unless the Pod chooses one. A review does not show that choice. */
function mayRunAsRoot({ eachPlatform }: ImagePolicy, { build }: Running, { request }: Question) {
  const isOnlyAmd64 = request.isOnAmd64 && !request.isReview && !eachPlatform
  return build === 'b2' || build === 'index-arm64' || (build === 'index' && !isOnlyAmd64)
}

const passes = (policy: ImagePolicy, image: Running, question: Question) =>
  (!policy.every || holds(policy.every, image, true)) &&
  !(policy.forbidsRoot && mayRunAsRoot(policy, image, question)) &&
  (!isChecked(policy, image, question) ||
    holdsFor(policy, image, question, (evidence) =>
      policy.checks.every((check) => passesCheck(check, evidence, question)),
    ))

/** A signer's policy is cluster-wide, and requires a signature or else provenance that names the signer. */
function listNaming(policy: Policy): Check[] {
  if (policy.kind !== 'image policy' || policy.inShop === 'namespaced') return []
  const signatures = policy.checks.filter((check) => 'signedBy' in check)
  const provenance = policy.checks.filter(
    (check) => policy.namesSigner && 'passed' in check && check.passed === 'provenance',
  )
  return signatures.length > 0 ? signatures : provenance
}

const isSigners = (policy: Policy) => listNaming(policy).length > 0

/**
 * Default deny takes the word only of a signer's policy that denies and applies. Under an exception, any
 * one of its signatures is enough, and so is its provenance, whatever that says.
 */
function isSignerOf(policy: Policy, image: Running, question: Question): boolean {
  if (policy.kind !== 'image policy' || !isSigners(policy)) return false
  if (!listCovering(image, question).includes(policy) || !isChecked(policy, image, question))
    return false
  if (!isExempt(policy, image, question)) return passes(policy, image, question)
  const namesMaker = (evidence: readonly Evidence[]) =>
    listNaming(policy).some((check) =>
      'passed' in check
        ? evidence.some(({ claim, by }) => claim === 'provenance' && by === 'builder')
        : passesCheck(check, evidence, question),
    )
  // An exempt tag gets its digest only in the Pods.
  const mayMove = question.request.kind !== 'workload' && lacksDigest(policy, image)
  return holdsFor(policy, image, question, namesMaker) && !mayMove
}

const lacksDigest = ({ digests }: Pick<ImagePolicy, 'digests'>, { isPinned }: Running) =>
  digests !== 'not needed' && !isPinned

function findFault(policy: Policy, image: Running, question: Question): Objection['why'] | false {
  switch (policy.kind) {
    case 'image policy':
      return passes(policy, image, question)
        ? lacksDigest(policy, image) && 'has no digest'
        : 'fails'
    case 'default deny': {
      const signers = listPolicies(question.files)
      return !signers.some((each) => isSignerOf(each, image, question)) && 'has no signer'
    }
    case 'block':
      return image.build === policy.build ? 'is blocked' : lacksDigest({}, image) && 'has no digest'
    case 'rule':
      if (!policy.every) return !question.request.isStrict && 'fails'
      return (
        (listContainers(question).includes(image) || image.place === 'debug') &&
        !holds(policy.every, image, true) &&
        'fails'
      )
    case 'rewrite':
      return false
  }
}

/** The denying policies that apply to the request and cover the image. */
export function listCovering(image: Running, question: Question): Policy[] {
  if (question.files.config.mode === 'audit') return []
  return listPolicies(question.files).filter(
    (policy) => !policy.isOnTrial && applies(policy, question) && covers(policy, image),
  )
}

/** Those that have a say about it. */
const listDeciding = (image: Running, question: Question) =>
  listCovering(image, question).filter((policy) => !isExempt(policy, image, question))

export function listObjections(question: Question): Objection[] {
  return listStarting(question).flatMap((image) => [
    ...listDeciding(image, question).flatMap((policy) => {
      const why = findFault(policy, image, question)
      return why ? [{ question, policy, image, why }] : []
    }),
    ...listBroken(question).map((policy) => ({
      question,
      policy,
      image,
      why: 'ends in an error' as const,
    })),
  ])
}

/** A match condition that ends in an error refuses the request, unless its policy fails open. */
function listBroken(question: Question): Policy[] {
  const { files, request } = question
  const asStrict = { ...question, request: { ...request, isStrict: true } }
  return listPolicies(files).filter(
    (policy) =>
      policy.ifStrict === 'by a careless condition' &&
      !request.isStrict &&
      !policy.failsOpen &&
      !policy.isOnTrial &&
      applies(policy, asStrict),
  )
}

// Which tags get a digest

const pins = (policy: Policy) =>
  policy.kind === 'image policy' ? !policy.digests : policy.kind === 'block' || 'pins' in policy

/** Asks about a tag in a request in which no tag has got its digest yet. */
function getsDigest(image: Running, question: Question): boolean {
  const { files, request, outage } = question
  const covering = listCovering(image, question).filter(isImagePolicy)
  const deciding = covering.filter((policy) => !isExempt(policy, image, question))
  const exempting = covering.filter((policy) => !deciding.includes(policy))
  // A policy verifies it.
  if (deciding.some(pins)) return true
  // In a Pod, the policy that exempts it pins it for another one that needs the digest.
  const needs = (policy: Policy, of: Policy) =>
    policy.kind === 'default deny' ? isSigners(of) : Object(policy).digests === 'by the author'
  const isNeeded = (of: Policy) => pins(of) && deciding.some((policy) => needs(policy, of))
  if (request.kind !== 'workload' && exempting.some(isNeeded)) return true
  // An exception names the digest that it points to.
  const asPinned = { ...image, isPinned: true }
  const isExcepted = (policy: Policy) =>
    (deciding.includes(policy) && isExempt(policy, asPinned, question)) ||
    files.documents.some(
      (each) =>
        each.kind === 'exception' &&
        each.ifEvery?.has === image.build &&
        (each.namespace ?? request.namespace) === request.namespace &&
        isValid(each, policy, question),
    )
  if (covering.some((each) => (pins(each) || !isSigners(each)) && isExcepted(each))) return true
  // It is exempt, and its registry says that it points to a blocked digest.
  const isUnreadable =
    outage?.of === 'registry' &&
    !outage.onlySignatures &&
    parseName(image.name).repository.startsWith(`${outage.host}/`)
  const isBlocked = (policy: Policy) => policy.kind === 'block' && policy.build === image.build
  return exempting.length > 0 && !isUnreadable && listCovering(asPinned, question).some(isBlocked)
}

/** Gives the tags of a request their digests. One that an update leaves stays as it is. */
function pinTags(question: Question): Question {
  const starting = listStarting(question)
  const images = question.images.map((image) =>
    !image.isPinned && !image.isRunning && starting.includes(image) && getsDigest(image, question)
      ? { ...image, isPinned: true, getsDigest: true }
      : image,
  )
  return { ...question, images }
}

/** The question about a request as the files would have it: rewritten, pinned, and with the build of each name. */
export function ask(files: Files, attempt: Attempt, keepsStored = true): Question {
  const { request, registry, now, outage } = attempt
  const toRunning = (image: Image): Running => {
    const stored = keepsStored || !image.isSentAsTag ? image.stored : undefined
    const digest = parseName(image.name).digest ?? stored
    const build = digest ?? resolveTag(image.name, registry)
    return { ...image, stored, build, isPinned: digest !== undefined }
  }
  const written = { files, request, registry, now, outage, images: request.images.map(toRunning) }
  const images = written.images.map((image) =>
    findRewrite(image, written)
      ? toRunning({ ...image, name: image.name.replace(ORIGIN, CACHE) })
      : image,
  )
  return pinTags({ ...written, images })
}

/** A template that is pinned has to pass as its Pods will be sent too. Otherwise, a ValidatingPolicy sees its tags. */
function objectToRequest(question: Question): Objection[] {
  const { files, request } = question
  const own = listObjections(question)
  if (request.kind !== 'workload') return own
  const change = (to: (image: Running) => Partial<Running>) => {
    const images = question.images.map((image) => ({ ...image, ...to(image) }))
    return listObjections({ ...question, images })
  }
  if ((request.pin ?? files.config.pin) === 'workloads' && !request.owner)
    return [
      ...own,
      ...change(({ isPinned, build }) => (isPinned ? { stored: build, isSentAsTag: false } : {})),
    ]
  const asTags = change(({ getsDigest }) => (getsDigest ? { isPinned: false } : {}))
  return [
    ...own.filter(({ policy }) => isImagePolicy(policy)),
    ...asTags.filter(({ policy }) => !isImagePolicy(policy)),
  ]
}

// Rewrites

function findRewrite(image: Running, question: Question) {
  const isRewritten =
    ['container', 'sidecar'].includes(image.place) && image.name.startsWith(ORIGIN)
  return isRewritten
    ? listDeciding(image, question).find((each) => each.kind === 'rewrite')
    : undefined
}

/**
 * A rewrite may take an image out of a denying policy only to a signer's policy that did not cover it
 * before. No exception changes that, and the policies of its Pods count for a workload too.
 */
function listEscapes({ request, ...meant }: Question): Objection[] {
  const asSent = (image: Running) => ({
    ...image,
    isPinned: getSent(image).includes('@'),
    getsDigest: false,
  })
  const renamed = meant.images.map(asSent)
  const images = renamed.map((image, at) => ({ ...image, name: request.images[at]!.name }))
  const sent = { ...meant, request, images }
  const after = { ...sent, images: renamed }
  const ofPods: Request = { ...request, kind: 'Pod', name: `${request.name}-` }
  const listAll = (image: Running, question: Question) => [
    ...listCovering(image, question),
    ...(request.kind === 'workload' ? listCovering(image, { ...question, request: ofPods }) : []),
  ]
  return images.flatMap((image, at) => {
    const rewrite = findRewrite(image, sent)
    if (rewrite === undefined || rewrite.allowsUnverified) return []
    const [had, has] = [listAll(image, sent), listAll(renamed[at]!, after)]
    const takesOver = (policy: Policy) =>
      policy.kind === 'image policy' && isSigners(policy) && isChecked(policy, renamed[at]!, after)
    if (has.some((policy) => !had.includes(policy) && takesOver(policy))) return []
    return had
      .filter((policy) => isImagePolicy(policy) && !has.includes(policy))
      .map((policy) => ({
        question: sent,
        policy,
        image,
        why: 'is rewritten out of it' as const,
      }))
  })
}

// The promises

export interface Broken {
  promise: (typeof PROMISES)[keyof typeof PROMISES]
  attempt: Attempt
  /** The same request in the other play. */
  other?: Attempt
  /** For each version of the files that may be in force, what it has against the images that started. */
  objections?: Objection[][]
}

export const PROMISES = {
  forbidden: 'No new image starts that the files forbid',
  workload: 'No workload gets a new image that the files forbid',
  update: 'No update takes a Pod out of what the files allow',
  allowed: 'What the files allow runs, when all is up and synced',
  pinning: 'A tag gets a digest if the files want that, and otherwise stays as it is written',
  current: 'A new rollout gets the build that its tag points to',
  switching: 'What the files allow runs while a trial starts or ends',
  passing: 'A passing fault, or a digest that is missing for one, never gives 403',
  foretold: 'What a command has said would get a Pod gets one',
  reviewed: 'An ImageReview admits nothing that the files forbid',
  trial: 'A trial changes no verdict',
  strictness: 'A further check, or one exception fewer, admits nothing more',
  nothingNew: 'Files of which the what-if says "Lets in nothing new" allow nothing more',
  list: 'The verified list refuses nothing more',
  sameWithList: 'The verified list changes no verdict while its entries are current',
} as const

/** Asks about the images as they started. A rewrite that was left out must not have hidden an objection. */
function objectToStart(files: Files, attempt: Attempt): Objection[] {
  const meant = ask(files, attempt)
  const images = meant.images.map((image, at): Running => {
    const started = attempt.admitted![at]!
    const [tagged = '', digest] = started.split('@') as [string, Build | undefined]
    const build = digest ?? resolveTag(tagged, attempt.registry)
    return {
      ...image,
      name: image.name.includes('@') ? started : tagged,
      build,
      stored: digest && image.stored,
      isPinned: !!digest,
    }
  })
  const question = { ...meant, images }
  const isAsMeant = ({ name }: Running, at: number) => name === meant.images[at]!.name
  // An image that has started under its own name counts with the build that has started.
  const rewritten = meant.images.map((image, at) =>
    isAsMeant(images[at]!, at) ? { ...image, build: images[at]!.build } : image,
  )
  const hidden = images.every(isAsMeant)
    ? listEscapes(question)
    : listObjections({ ...meant, images: rewritten })
  // A tag that does not exist starts nothing.
  return [...listObjections(question), ...hidden].filter(
    ({ image }) => image.build && !image.isRunning,
  )
}

function checkStart(attempt: Attempt): Broken | undefined {
  const { admitted, request, mutate, validate, synced, refreshes, now } = attempt
  if (!admitted || request.kind === 'workload' || !mutate || !validate || !synced) return undefined
  const deployed = [mutate, validate].map((files) => objectToStart(files, attempt))
  // The cluster learns of a policy, and of the requests that it wants to see, only with the sync.
  const isKnown = ({ policy, question }: Objection) => {
    const before = { ...question, files: synced }
    const old = listPolicies(synced).find(({ name }) => name === policy.name)
    if (old && !old.isOnTrial && !old.failsOpen && applies(old, before)) return true
    // Every policy sees a request about which an old one has to be asked.
    const isAsked = (image: Running) =>
      listDeciding(image, before).some((each) => each.kind === 'image policy' && !each.failsOpen)
    const isUndecided = policy.inShop === 'by label' && !question.files.config.hasApiLogin
    const mayBeListed = synced.config.list && request.owner
    return !isUndecided && !mayBeListed && listStarting(before).some(isAsked)
  }
  const unsynced = deployed.map((each) => [
    ...objectToStart(synced, attempt),
    ...each.filter(isKnown),
  ])
  // For each policy, an owned Pod may rest on what a refresh has seen, while that refresh is valid.
  const listed = refreshes
    .filter(({ files, time }) => now < time + (files.config.validHours ?? 24) + 1)
    .filter(() => request.kind === 'Pod' && request.owner && !request.isUpdate)
    .map(({ files, registry }) => {
      const failing = objectToStart(files, attempt).map(({ policy }) => policy)
      return objectToStart(files, { ...attempt, registry }).filter(({ policy }) =>
        failing.includes(policy),
      )
    })
  const objections = [...deployed, ...unsynced, ...listed]
  if (objections.some((each) => each.length === 0)) return undefined
  return { promise: PROMISES.forbidden, attempt, objections }
}

/** A workload starts nothing itself, but its author learns at once what its Pods would be told. */
function checkWorkload(attempt: Attempt): Broken | undefined {
  const { admitted, request, validate } = attempt
  if (!admitted || !validate || request.kind !== 'workload' || !isSettled(attempt)) return undefined
  // As in Kyverno, a policy about Pods that has an objectSelector gets no autogen.
  const isOnlyForPods = (policy: Policy) =>
    policy.ifStrict === 'by selector' && (!isImagePolicy(policy) || policy.leavesOut !== undefined)
  const objections = [true, false].map((keepsStored) =>
    objectToRequest(ask(validate, attempt, keepsStored)).filter(
      ({ image, policy }) => image.build && !image.isRunning && !isOnlyForPods(policy),
    ),
  )
  if (objections.some((each) => each.length === 0)) return undefined
  return { promise: PROMISES.workload, attempt, objections }
}

/** An update without a new image is refused only for what it changes, or by a ValidatingPolicy. */
function checkRelabelling(attempt: Attempt): Broken | undefined {
  const { admitted, request, validate } = attempt
  if (!validate || !isSettled(attempt)) return undefined
  const files = {
    ...validate,
    documents: validate.documents.filter(({ kind }) => kind !== 'rewrite'),
  }
  const question = ask(files, attempt)
  const had = listObjections({ ...question, request: { ...request, isStrict: !request.isStrict } })
  const has = listObjections(question)
  const brought = has.filter(({ policy }) => !had.some((each) => each.policy === policy))
  if (!admitted) {
    // A selector matches the old object's labels too, so a rule can forbid removing the label.
    const documents = files.documents.map((each) => {
      if (each.kind !== 'rule' || each.ifStrict !== 'by selector') return each
      const { ifStrict: _, ...always } = each
      return always
    })
    const selected = listObjections({ ...question, files: { ...files, documents } })
    const isOld = brought.length === 0 && had.every(({ why }) => why !== 'ends in an error')
    const isGood = isOld && selected.every(({ policy }) => isImagePolicy(policy))
    return isGood && question.images.every(({ build }) => build)
      ? { promise: PROMISES.allowed, attempt }
      : undefined
  }
  // The match condition of `init` leaves out such an update, and only a new image needs a digest.
  const objections = brought.filter(
    ({ policy, why }) => why === 'fails' && (policy.kind === 'rule' || files.config.isPlain),
  )
  return objections.length > 0
    ? { promise: PROMISES.update, attempt, objections: [objections] }
    : undefined
}

/** Holds the digests of an admitted Pod against those that the files want. */
function checkDigests(attempt: Attempt): Broken | undefined {
  const { admitted, request, validate } = attempt
  if (!admitted || !validate || !isSettled(attempt) || request.kind === 'scale') return undefined
  const isTemplate = request.kind === 'workload'
  // Only the Pods get digests, unless the workloads are to be pinned.
  const getsNone = isTemplate && (request.pin ?? validate.config.pin) !== 'workloads'
  for (const [at, image] of ask(validate, attempt).images.entries()) {
    if (image.name.includes('@') || image.stored || image.isRunning || !image.build) continue
    const { digest } = parseName(admitted[at]!)
    if (digest && digest !== image.build) return { promise: PROMISES.current, attempt }
    const isWanted = image.isPinned && !getsNone
    if (digest ? !isWanted : isWanted && !isTemplate) return { promise: PROMISES.pinning, attempt }
  }
  return undefined
}

/** An update may keep the digests that the object has, or take those of its tags, so both have to pass. */
export function isAllowed(files: Files | undefined, attempt: Attempt): boolean {
  if (files === undefined) return true
  return [true, !attempt.request.isUpdate].every((keepsStored) => {
    const question = ask(files, attempt, keepsStored)
    // A ReplicaSet or a Job is not pinned, and has no sidecar yet.
    const template: Question = {
      ...question,
      request: { ...question.request, kind: 'workload' },
      images: question.images.filter(({ place }) => !place.endsWith('sidecar')),
    }
    const ofOwner = attempt.isOwnerRefused ? objectToRequest(template) : []
    // A template's blank image is filled in later, and no Pod can have it.
    const isBlank = ({ name }: Running) => name.trim() === ''
    return (
      listStarting(question).every((image) => image.build || isBlank(image)) &&
      ofOwner.every(({ policy }) => isImagePolicy(policy)) &&
      [...objectToRequest(question), ...listEscapes(question)].every(
        ({ policy, image, why }) =>
          policy.kind !== 'rule' && why !== 'ends in an error' && isBlank(image),
      )
    )
  })
}

export const isAllowedByAll = (attempt: Attempt) =>
  [attempt.mutate, attempt.validate, attempt.synced].every((files) => isAllowed(files, attempt))

export const isInStep = ({ mutate, validate, synced }: Situation) =>
  mutate === synced && validate === synced

export const isSettled = (situation: Situation) => isInStep(situation) && !situation.outage

/** A registry that shuts Countersign out has answered, so that is no passing fault. */
export const isLockedOut = ({ outage }: Pick<Situation, 'outage'>) =>
  ['denies access', 'hides all'].includes(Object(outage).how)

function differBeyondTrials(one: Files | undefined, other: Files | undefined): boolean {
  const [first, second] = [one, other].map((files) => [
    files?.config,
    files?.documents.map((each) => JSON.stringify({ ...each, isOnTrial: undefined })).sort(),
  ])
  return JSON.stringify(first) !== JSON.stringify(second)
}

function checkRefusal(attempt: Attempt): Broken | undefined {
  const { admitted, code, foretoldBy } = attempt
  if (admitted) return undefined
  // A deployment names the workloads that a block stops, and goes on.
  const isBlocked = ({ why }: Objection) => why === 'is blocked'
  if (foretoldBy === 'deploy' && listObjections(ask(attempt.validate!, attempt)).some(isBlocked))
    return undefined
  if (foretoldBy) return { promise: PROMISES.foretold, attempt }
  if (!isAllowedByAll(attempt)) return undefined
  if (isSettled(attempt)) return { promise: PROMISES.allowed, attempt }
  const { mutate, validate, synced, outage } = attempt
  if (!outage && mutate === validate && !differBeyondTrials(validate, synced))
    return { promise: PROMISES.switching, attempt }
  return code === 403 && !isLockedOut(attempt) ? { promise: PROMISES.passing, attempt } : undefined
}

/** Nothing pins or rewrites a Pod before its review, so only one with digests is sure to get in. */
function checkReview(attempt: Attempt): Broken | undefined {
  const { admitted, request, outage } = attempt
  const files = selectReviewed(attempt.validate!)
  const names = request.images.map(({ name }) => name)
  const objections = objectToStart(files, { ...attempt, admitted: names })
  if (admitted)
    return objections.length > 0
      ? { promise: PROMISES.reviewed, attempt, objections: [objections] }
      : undefined
  const isGood = names.every((name) => name.includes('@')) && isAllowed(files, attempt)
  return isGood && !outage ? { promise: PROMISES.allowed, attempt } : undefined
}

function check(attempt: Attempt): Broken | undefined {
  if (attempt.request.isReview) return checkReview(attempt)
  if (attempt.request.isRelabelled) return checkRelabelling(attempt)
  return (
    checkStart(attempt) ?? checkWorkload(attempt) ?? checkDigests(attempt) ?? checkRefusal(attempt)
  )
}

export const checkPlay = (attempts: readonly Attempt[]) =>
  attempts.flatMap((each) => check(each) ?? [])

/** Finds the requests that only the later files allow, although the what-if is certain that there are none. */
export function checkNothingNew(before: Files, after: Files, all: readonly Attempt[]): Broken[] {
  return all
    .filter((attempt) => isAllowed(after, attempt) && !isAllowed(before, attempt))
    .map((attempt) => ({
      promise: PROMISES.nothingNew,
      attempt,
      objections: [listObjections(ask(before, attempt))],
    }))
}

const countPinned = (attempt: Attempt) =>
  attempt.mutate ? ask(attempt.mutate, attempt).images.filter((each) => each.isPinned).length : 0

/** Compares each request of a history with the same request after the one change. It needs no oracle. */
export function comparePlays(
  { of }: Change,
  before: readonly Attempt[],
  after: readonly Attempt[],
): Broken[] {
  return after.flatMap((attempt): Broken[] => {
    const other = before.find(({ title }) => title === attempt.title)
    // After a verdict that rightly differs, the two clusters may have different workloads.
    if (!other || JSON.stringify(other.request) !== JSON.stringify(attempt.request)) return []
    if (other.failedLoads !== attempt.failedLoads || attempt.request.isReview) return []
    const isSame = String(attempt.admitted) === String(other.admitted)
    // Otherwise a listed Pod may rest on what an earlier refresh has seen.
    const isCurrent = attempt.refreshes.every(
      ({ registry, files }) => registry === attempt.registry && files === attempt.validate,
    )
    // Whether a good Pod gets past a registry that shuts Countersign out depends on what else runs.
    const isByChance = isLockedOut(other) && isAllowedByAll(attempt)
    // A further policy may pin the tag of which another one wants a digest.
    const pinsMore = of === 'strictness' && countPinned(attempt) > countPinned(other)
    const isMore = attempt.admitted && other.code === 403 && isCurrent && !isByChance && !pinsMore
    const starts = attempt.request.kind !== 'workload'
    const broken = [
      of === 'trial' && !isSame && PROMISES.trial,
      of === 'strictness' && isMore && PROMISES.strictness,
      of === 'list' && !attempt.admitted && other.admitted && PROMISES.list,
      of === 'list' && isMore && isSettled(attempt) && starts && PROMISES.sameWithList,
    ]
    return broken.flatMap((promise) => (promise ? [{ promise, attempt, other }] : []))
  })
}
