// What Countersign promises, for the random histories. This file imports nothing of the product, and
// knows nothing of webhooks, seals or caches. `limits.ts` has the cases that the manual leaves out.
import type {
  Attempt,
  Build,
  Change,
  Check,
  Document,
  Evidence,
  Exception,
  Files,
  Image,
  ImagePolicy,
  NameTest,
  ObjectNameTest,
  Policy,
  Registry,
  Request,
  Situation,
} from './history.ts'

// Names

export const [ORIGIN, CACHE] = ['shop.example.com/', 'cache.example.com/']

/** Several spellings name one repository. */
export function parseName(name: string) {
  const [tagged = '', digest] = name.split('@') as [string, Build | undefined]
  const [, written = '', tag = 'latest'] = /^(.*?)(?::([\w.]+))?$/.exec(tagged)!
  const repository = (written.includes('/') ? written : `docker.io/library/${written}`)
    .toLowerCase()
    .replace(/^index\./, '')
    .replace(/:0*443\//, '/')
  return { repository, tag, digest }
}

export function resolveTag(name: string, { tags }: Registry): Build | undefined {
  const { repository, tag } = parseName(name)
  return tags[`${repository}:${tag}`]
}

function passesTest({ has, isNegated, ignoresDigest }: NameTest, name: string): boolean {
  const tests = { latest: /:latest$/, version: /:[\d.]+$/, digest: /@/ } as Record<string, RegExp>
  const read = ignoresDigest ? name.split('@')[0]! : name
  return (tests[has]?.test(read) ?? read.endsWith(`@${has}`)) !== (isNegated === true)
}

function isNamed({ startsWith, isWhole, isNegated }: ObjectNameTest, { name }: Request): boolean {
  return (isWhole ? name === startsWith : name.startsWith(startsWith)) !== (isNegated === true)
}

// What the files ask for

/** An image by the name that its user wrote, after rewrites, and the build that runs. */
export interface Running extends Image {
  build: Build | undefined
  /** False if the node gets a tag, and so runs whatever that points to by then. */
  isPinned?: boolean
}

export interface Question {
  files: Files
  registry: Registry
  now: number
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

export function applies(policy: Policy, question: Question): boolean {
  const { kind, namespace, isStrict } = question.request
  const { inShop, ifStrict, ifAny, ifNamed, leavesOut } = policy
  const isForDebug = leavesOut !== 'debug' && policy.kind !== 'rule' && policy.kind !== 'rewrite'
  return (
    question.files.config.excludes !== namespace &&
    (kind !== 'debug' || isForDebug) &&
    (kind === 'scale') === 'forbidsScaling' in policy &&
    (kind !== 'workload' || leavesOut !== 'workloads') &&
    (!inShop || namespace === 'shop') &&
    (!ifStrict || isStrict) &&
    (!ifNamed || isNamed(ifNamed, question.request)) &&
    (!ifAny || listContainers(question).some(({ name }) => passesTest(ifAny, name)))
  )
}

/** A glob is `*`, `REGISTRY/*` or `REPOSITORY:*`. */
function matchesGlob(glob: string, name: string): boolean {
  return `${parseName(name).repository}:`.startsWith(glob.slice(0, -1))
}

/** An exception has such a glob, or a name with a tag, a digest or both. */
function matches(pattern: string, { name, build }: Running, registry: Registry): boolean {
  const { repository, tag } = parseName(name)
  if (!pattern.includes(':') && pattern.endsWith('*')) return matchesGlob(pattern, name)
  const wanted = parseName(pattern.replace(':*', ''))
  if (wanted.repository !== repository) return false
  if (wanted.digest)
    return wanted.digest === build && (!pattern.includes(':') || wanted.tag === tag)
  // A tag stands for the build that it points to now, whatever digest is written behind it.
  return (pattern.endsWith(':*') || wanted.tag === tag) && resolveTag(name, registry) === build
}

export function covers(policy: Policy, image: Running): boolean {
  if (policy.isForReviews && image.place === 'volume') return false
  if (policy.kind === 'image policy')
    return policy.images.some((glob) => matchesGlob(glob, image.name))
  if (policy.kind !== 'block') return true
  return (
    image.build === policy.build || policy.repositories.includes(parseName(image.name).repository)
  )
}

/** The namespace that `exceptions.central` names. */
export const CENTRAL = 'governance'

/** The namespace in which an exception is kept. */
export const getHome = ({ namespace, isCentral }: Exception) =>
  namespace && isCentral ? CENTRAL : (namespace ?? 'shop')

export function listExceptions(policy: Policy, image: Running, question: Question): Exception[] {
  const { files, request, now, registry } = question
  const { exceptionsFrom } = files.config
  return files.documents
    .filter((each) => each.kind === 'exception')
    .filter((exception) => {
      const { policies, namespace, ifStrict, ifEvery, ifNamed, endsAfterHours, images } = exception
      const home = getHome(exception)
      return (
        policies.includes(policy.name) &&
        (policy.inShop !== 'namespaced' || home === 'shop') &&
        [exceptionsFrom ?? home, CENTRAL].includes(home) &&
        (namespace ?? request.namespace) === request.namespace &&
        (!ifStrict || request.isStrict) &&
        (!ifNamed || isNamed(ifNamed, request)) &&
        (!ifEvery || listContainers(question).every(({ name }) => passesTest(ifEvery, name))) &&
        now < (endsAfterHours ?? Number.POSITIVE_INFINITY) &&
        (images?.some((pattern) => matches(pattern, image, registry)) ?? true)
      )
    })
}

export const isExempt = (policy: Policy, image: Running, question: Question) =>
  listExceptions(policy, image, question).length > 0

/** The evidence about a build in the image's repository, and for a copy also at its origin. */
export function listEvidence(name: string, build: Build | undefined, question: Question) {
  const { repository } = parseName(name)
  const origin = question.files.config.hasCopies ? repository.replace(CACHE, ORIGIN) : repository
  return question.registry.evidence.filter(
    (each) => each.build === build && [repository, origin].includes(each.repository),
  )
}

function passesCheck(check: Check, evidence: readonly Evidence[], now: number): boolean {
  const signers = evidence.filter(({ claim }) => !claim).map(({ by }) => by)
  if ('signedBy' in check) return check.signedBy.some((key) => signers.includes(key))
  if ('notSignedBy' in check) return !signers.includes(check.notSignedBy)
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
function isChecked({ extracts }: ImagePolicy, image: Running, question: Question): boolean {
  const isListed = ({ name, stored }: Running) => name === image.name && stored === image.stored
  return !extracts || (listContainers(question).some(isListed) && passesTest(extracts, image.name))
}

export const passes = (policy: ImagePolicy, image: Running, question: Question) =>
  !isChecked(policy, image, question) ||
  holdsFor(policy, image, question, (evidence) =>
    policy.checks.every((check) => passesCheck(check, evidence, question.now)),
  )

/**
 * Default deny takes the word only of a cluster-wide policy that denies, applies, and requires a
 * signature or else provenance that names the signer. Under an exception, any one of those is enough,
 * whatever the provenance says.
 */
export function isSignerOf(policy: Policy, image: Running, question: Question): boolean {
  if (policy.kind !== 'image policy' || policy.isOnTrial || policy.inShop === 'namespaced')
    return false
  if (!applies(policy, question) || !covers(policy, image) || !isChecked(policy, image, question))
    return false
  const signatures = policy.checks.filter((check) => 'signedBy' in check)
  const provenance = policy.checks.filter(
    (check) => policy.namesSigner && 'passed' in check && check.passed === 'provenance',
  )
  const naming = signatures.length > 0 ? signatures : provenance
  if (!isExempt(policy, image, question))
    return naming.length > 0 && passes(policy, image, question)
  const namesMaker = (evidence: readonly Evidence[]) =>
    naming.some((check) =>
      'passed' in check
        ? evidence.some(({ claim, by }) => claim === 'provenance' && by === 'builder')
        : passesCheck(check, evidence, question.now),
    )
  return holdsFor(policy, image, question, namesMaker) && !lacksDigest(policy, image)
}

/** A request that has not been answered yet can count on a policy that pins. */
function lacksDigest(
  { digests }: Pick<ImagePolicy, 'digests'>,
  { name, stored, isPinned }: Running,
): boolean {
  return digests !== 'not needed' && !(isPinned ?? (!digests || name.includes('@') || stored))
}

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
        listContainers(question).includes(image) && !passesTest(policy.every, image.name) && 'fails'
      )
    case 'rewrite':
      return false
  }
}

/** The denying policies that have a say about an image. */
export function listDeciding(image: Running, question: Question): Policy[] {
  if (question.files.config.mode === 'audit') return []
  return listPolicies(question.files).filter(
    (policy) =>
      !policy.isOnTrial &&
      applies(policy, question) &&
      covers(policy, image) &&
      !isExempt(policy, image, question),
  )
}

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

/** The question about a request as the files would have it: rewritten, and with the build of each name. */
export function ask(
  files: Files,
  { request, registry, now }: Attempt,
  keepsStored = true,
): Question {
  const toRunning = (image: Image): Running => {
    const { name, stored } = image
    const kept = keepsStored ? stored : undefined
    const build = parseName(name).digest ?? kept ?? resolveTag(name, registry)
    return { ...image, stored: kept, build }
  }
  const written = { files, request, registry, now, images: request.images.map(toRunning) }
  const images = written.images.map((image) =>
    findRewrite(image, written)
      ? toRunning({ ...image, name: image.name.replace(ORIGIN, CACHE) })
      : image,
  )
  return { ...written, images }
}

function findRewrite(image: Running, question: Question) {
  const isRewritten =
    ['container', 'sidecar'].includes(image.place) && image.name.startsWith(ORIGIN)
  return isRewritten
    ? listDeciding(image, question).find((each) => each.kind === 'rewrite')
    : undefined
}

/** A rewrite must leave an image under a denying policy that wants a signature or an attestation. */
function listEscapes(after: Question): Objection[] {
  const images = after.images.map((image, at) => ({
    ...image,
    name: after.request.images[at]!.name,
  }))
  const before = { ...after, images }
  return images.flatMap((image, at) => {
    const rewrite = findRewrite(image, before)
    if (rewrite === undefined || rewrite.allowsUnverified) return []
    const covering = listPolicies(after.files).filter(
      (each) => !each.isOnTrial && applies(each, after) && covers(each, after.images[at]!),
    )
    const wantsEvidence = (policy: Policy) =>
      policy.kind === 'image policy' &&
      isChecked(policy, after.images[at]!, after) &&
      policy.checks.some((check) => 'signedBy' in check || 'passed' in check)
    if (covering.some((each) => wantsEvidence(each) && !covers(each, image))) return []
    return listDeciding(image, before)
      .filter((policy) => policy.kind !== 'rule' && !covering.includes(policy))
      .map((policy) => ({
        question: before,
        policy,
        image,
        why: 'is rewritten out of it' as const,
      }))
  })
}

// Which files are in force

/** The entries of `exceptions.clusterWide`. */
export function listClusterWide(files: Files): string[] {
  const entries = files.documents
    .filter((each) => each.kind === 'exception')
    .filter(({ namespace, listed }) => !namespace && listed !== 'nowhere')
    .map(({ name, listed }) => (listed ? 'shop' : `shop/${name}`))
  return [...new Set(entries)]
}

export const hasCentral = ({ documents }: Files) => documents.some((each) => 'isCentral' in each)

/** True if the exception applies in every namespace, and the config of these files does not list it. */
export function isUnlisted({ name, namespace }: Exception, files: Files): boolean {
  const entries = listClusterWide(files)
  return !namespace && !entries.includes('shop') && !entries.includes(`shop/${name}`)
}

/**
 * A bundle holds policies and exceptions, and the deployed config decides. So an exception leaves the
 * namespace in which it is kept only if that config allows it.
 */
export function bringUnder(deployed: Files, bundle: Files): Files {
  // These two members stand for documents.
  const { vendors: _, isPlain: __, ...config } = deployed.config
  const { vendors, isPlain } = bundle.config
  const keepInside = (each: Document): Document => {
    if (each.kind !== 'exception') return each
    if (getHome(each) === CENTRAL && !hasCentral(deployed)) return { ...each, policies: [] }
    const { isCentral: _, ...kept } = each
    return isUnlisted(each, deployed) ? { ...kept, namespace: 'shop', listed: 'nowhere' } : each
  }
  return {
    config: { ...config, ...(vendors && { vendors }), ...(isPlain && { isPlain }) },
    documents: bundle.documents.map(keepInside),
  }
}

/** The name by which the config lists a policy. */
export const getKey = ({ name, inShop }: Policy) =>
  inShop === 'namespaced' ? `shop/${name}` : name

/** An ImageReview is about every namespace, and about every policy that the config does not leave out. */
export function selectReviewed({ config: { excludes: _, ...config }, documents }: Files): Files {
  const { reviews } = config
  const isLeftOut = (each: Document) =>
    each.kind !== 'exception' && Array.isArray(reviews) && !reviews.includes(getKey(each))
  return { config, documents: documents.filter((each) => !isLeftOut(each)) }
}

/** True if the policy and its exceptions read only what an ImageReview has. */
export function isReviewable(policy: Policy, { documents }: Files): boolean {
  const readsMore = (each: Document) =>
    ['ifStrict', 'ifAny', 'ifEvery', 'ifNamed', 'extracts'].some((member) => member in each)
  const exceptions = documents.filter(
    (each) => each.kind === 'exception' && each.policies.includes(policy.name),
  )
  return (
    ['image policy', 'default deny'].includes(policy.kind) &&
    policy.inShop !== 'by label' &&
    ![policy, ...exceptions].some(readsMore)
  )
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
  allowed: 'What the files allow runs, when all is up and synced',
  switching: 'What the files allow runs while a trial starts or ends',
  passing: 'A passing fault never gives 403',
  foretold: 'What a command has said would get a Pod gets one',
  reviewed: 'An ImageReview admits nothing that the files forbid',
  trial: 'A trial changes no verdict',
  strictness: 'A further check, or one exception fewer, admits nothing more',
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
    const old = listPolicies(synced).find(({ name }) => name === policy.name)
    return old && !old.isOnTrial && !old.failsOpen && applies(old, { ...question, files: synced })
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

/** An update may keep the digests that the object has, or take those of its tags, so both have to pass. */
export function isAllowed(files: Files | undefined, attempt: Attempt): boolean {
  if (files === undefined) return true
  return [true, !attempt.request.isUpdate].every((keepsStored) => {
    const question = ask(files, attempt, keepsStored)
    // A template's blank image is filled in later, and no Pod can have it.
    const isBlank = ({ name }: Running) => name.trim() === ''
    return (
      listStarting(question).every((image) => image.build || isBlank(image)) &&
      [...listObjections(question), ...listEscapes(question)].every(
        ({ policy, image }) => policy.kind !== 'rule' && isBlank(image),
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

export function differBeyondTrials(one: Files | undefined, other: Files | undefined): boolean {
  const [first, second] = [one, other].map((files) => [
    files?.config,
    files?.documents.map((each) => JSON.stringify({ ...each, isOnTrial: undefined })).sort(),
  ])
  return JSON.stringify(first) !== JSON.stringify(second)
}

function checkRefusal(attempt: Attempt): Broken | undefined {
  const { admitted, code, foretoldBy } = attempt
  if (admitted) return undefined
  if (foretoldBy) return { promise: PROMISES.foretold, attempt }
  if (!isAllowedByAll(attempt)) return undefined
  if (isSettled(attempt)) return { promise: PROMISES.allowed, attempt }
  const { mutate, validate, synced, outage } = attempt
  if (!outage && [mutate, validate].every((files) => !differBeyondTrials(files, synced)))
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

export function checkPlay(attempts: readonly Attempt[]): Broken[] {
  return attempts.flatMap(
    (attempt) =>
      (attempt.request.isReview
        ? checkReview(attempt)
        : (checkStart(attempt) ?? checkRefusal(attempt))) ?? [],
  )
}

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
    const isMore = attempt.admitted && other.code === 403 && isCurrent && !isByChance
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
