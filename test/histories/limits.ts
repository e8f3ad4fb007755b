// The cases in which the manual says that a promise of `rules.ts` does not hold. A row that is too
// wide hides a fault, so each asks for all that its sentence says.
import type { Attempt, Config, Files, NameTest, Policy } from './history.ts'
import {
  applies,
  ask,
  type Broken,
  CACHE,
  covers,
  isAllowedByAll,
  isInStep,
  isSignerOf,
  listDeciding,
  listExceptions,
  listObjections,
  listPolicies,
  type Objection,
  PROMISES,
  parseName,
  type Question,
  type Running,
  resolveTag,
} from './rules.ts'

interface Limit {
  /** A page below `docs/`, and a sentence of it. */
  says: [page: string, sentence: string]
  /** The image may start in spite of this objection. */
  admits?(objection: Objection, attempt: Attempt): unknown
  /** The request may be refused although the files allow it. */
  refuses?(attempt: Attempt, question: Question): unknown
  /** A command may have been wrong to say that it would be admitted. */
  surprises?(attempt: Attempt, question: Question): unknown
  /** The request may have another answer after the history's one change. */
  differs?(
    broken: Required<Pick<Broken, 'promise' | 'attempt' | 'other'>>,
    question: Question,
  ): unknown
}

const hasTrials = ({ defaults, trialUntilDeny }: Config) =>
  defaults !== 'none' && trialUntilDeny !== false
const deniesStale = ({ defaults, staleWebhooks }: Config) =>
  defaults === 'none' || staleWebhooks === 'deny'
const isSame = (a: unknown, b: unknown) => JSON.stringify(a) === JSON.stringify(b)
const readsDigest = (test: NameTest | undefined) => test !== undefined && !test.ignoresDigest
const isDown = ({ outage }: Attempt) =>
  ['functions', 'mutate', 'validate'].includes(outage?.of ?? '')

/** True if a policy of the files may give the image a digest, or has done so earlier. */
function mayBePinned(image: Running, question: Question): boolean {
  const { config } = question.files
  const pins = (policy: Policy) =>
    (policy.kind === 'image policy'
      ? !policy.digests
      : policy.kind === 'block' || 'pins' in policy) &&
    (!policy.isOnTrial || config.defaults !== undefined || !hasTrials(config)) &&
    applies(policy, question) &&
    covers(policy, image)
  return image.stored !== undefined || listPolicies(question.files).some(pins)
}

const withDigests = (question: Question): Question => ({
  ...question,
  images: question.images.map((image) =>
    mayBePinned(image, question) && !image.name.includes('@')
      ? { ...image, name: `${image.name}@${image.build}` }
      : image,
  ),
})

const isRuleAboutNames = (policy: Policy, { files }: Question) =>
  policy.kind === 'rule' &&
  (readsDigest(policy.every) ||
    files.documents.some(
      (each) =>
        each.kind === 'exception' &&
        each.policies.includes(policy.name) &&
        readsDigest(each.ifEvery),
    ))

export const LIMITS: Record<string, Limit> = {
  'a policy that fails open, while the functions are down': {
    says: [
      'reference/policies.md',
      'the API server admits the request when it cannot reach the webhook',
    ],
    admits: ({ policy }, attempt) =>
      policy.failsOpen && isDown(attempt) && attempt.outage?.of !== 'mutate',
  },
  'a ValidatingPolicy sees the pinned name': {
    says: ['guides/pinning.md', 'A ValidatingPolicy sees a Pod after it is pinned'],
    admits: ({ policy, question }) =>
      isRuleAboutNames(policy, question) &&
      !listObjections(withDigests(question)).some((each) => each.policy === policy),
    refuses: (_, question) =>
      listObjections(withDigests(question)).some(({ policy }) =>
        isRuleAboutNames(policy, question),
      ),
  },
  'a block sees no digest behind a tag that nothing pins': {
    says: [
      'reference/policies.md',
      'If no other policy pins that tag, it can still start a blocked image.',
    ],
    admits: ({ policy, image, why }) =>
      policy.kind === 'block' &&
      why === 'is blocked' &&
      !image.isPinned &&
      !policy.repositories.includes(parseName(image.name).repository),
  },
  'an exception for a digest needs a policy that pins': {
    says: [
      'guides/exceptions.md',
      'Default deny pins nothing, so for an image without a signer, write the digest into the workload too.',
    ],
    refuses: (_, question) =>
      question.images.some(
        (image) =>
          !image.name.includes('@') &&
          !mayBePinned(image, question) &&
          listPolicies(question.files).some((policy) =>
            listExceptions(policy, image, question).some(({ images }) =>
              images?.[0]?.includes('@'),
            ),
          ),
      ),
  },
  "a signer's condition counts by the tag": {
    says: [
      'guides/pinning.md',
      "For default deny, a signer's policy also counts if its condition holds for the tag, and the tag points to the digest.",
    ],
    admits: ({ why, image, question }) => {
      const asTag = (each: Running) =>
        resolveTag(each.name, question.registry) === each.build
          ? { ...each, name: each.name.split('@')[0]! }
          : each
      const asTags = { ...question, images: question.images.map(asTag) }
      return (
        why === 'has no signer' &&
        listPolicies(question.files).some((policy) => isSignerOf(policy, image, asTags))
      )
    },
  },
  'a digest makes a condition true': {
    says: [
      'guides/pinning.md',
      "If the digest makes a policy's match condition true, that policy applies.",
    ],
    admits: ({ why, image, question }) =>
      why === 'has no signer' &&
      listPolicies(question.files).some((policy) =>
        isSignerOf(policy, image, withDigests(question)),
      ),
    refuses: (_, question) =>
      listObjections(withDigests(question)).some(({ policy }) => !applies(policy, question)),
  },
  'a digest that another policy needs ends an exception': {
    says: [
      'guides/pinning.md',
      'It is pinned all the same if a denying policy that does not exempt it needs the digest',
    ],
    refuses: (_, question) => {
      const isNeeded = (image: Running) =>
        listDeciding(image, question).some(({ kind }) => kind !== 'rule' && kind !== 'rewrite')
      const isEnded = ({ policy }: Objection) =>
        question.images.some((image) =>
          listExceptions(policy, image, question).some(({ ifEvery }) => readsDigest(ifEvery)),
        )
      return question.images.some(isNeeded) && listObjections(withDigests(question)).some(isEnded)
    },
  },
  "an operator's tag under an exception to its signer": {
    says: [
      'reference/policies.md',
      "An operator's Pod is not, if the exception skips the whole policy. Its tag is then denied",
    ],
    refuses: ({ request }, question) =>
      request.owner === 'Database' &&
      question.images.some(
        (image) =>
          !image.name.includes('@') &&
          listDeciding(image, question).some(({ kind }) => kind === 'default deny') &&
          listPolicies(question.files).some(
            (policy) =>
              isSignerOf(policy, image, question) &&
              listExceptions(policy, image, question).some(({ images }) => !images),
          ),
      ),
  },
  'a signer selects by labels that the functions cannot read': {
    says: [
      'reference/webhooks.md',
      'The functions cannot decide that selector, so the policy counts only in a shared webhook.',
    ],
    refuses: (_, question) => {
      const { config, documents } = question.files
      const files = {
        config,
        documents: documents.filter(
          (each) =>
            !('inShop' in each) || each.inShop !== 'by label' || each.kind !== 'image policy',
        ),
      }
      return (
        !config.hasApiLogin &&
        listObjections({ ...question, files }).some(({ why }) => why === 'has no signer')
      )
    },
  },
  'a new rewrite waits for the sync': {
    says: [
      'guides/mutating.md',
      "Until you sync a change, a new policy may miss requests, and a cluster's first MutatingPolicy sees none.",
    ],
    admits: ({ image, question }, { synced, admitted }) =>
      image.name.startsWith(CACHE) &&
      !admitted![question.images.indexOf(image)]!.startsWith(CACHE) &&
      !listPolicies(synced!).some((each) => each.kind === 'rewrite' && applies(each, question)),
  },
  'a stale webhook under older settings': {
    says: [
      'guides/upgrading.md',
      "With `deny`, the functions evaluate only the policies that a webhook's URL names.",
    ],
    admits: ({ policy, question }, attempt) =>
      deniesStale(question.files.config) &&
      !isInStep(attempt) &&
      !listPolicies(attempt.synced!).some((each) => isSame(each, policy)),
    refuses: (attempt, { files }) => deniesStale(files.config) && !isInStep(attempt),
  },
  'a deployment goes on past a block': {
    says: [
      'guides/deploying.md',
      'The check names the workloads that it stops for its digests, and goes on',
    ],
    surprises: ({ foretoldBy }, question) =>
      foretoldBy === 'deploy' && listObjections(question).some(({ why }) => why === 'is blocked'),
  },
  'the old or the new files decide until the sync': {
    says: [
      'guides/clusters.md',
      "Between the two steps, the functions evaluate all of the cluster's policies for each request that the webhooks send",
    ],
    // A further webhook sends more requests. That must not stop one which all of the files allow.
    differs: ({ promise, attempt }) =>
      promise !== PROMISES.list &&
      !isInStep(attempt) &&
      (attempt.admitted || !isAllowedByAll(attempt)),
  },
  'a trial pins under older settings': {
    says: ['guides/upgrading.md', 'It pins the Pods that no operator controls.'],
    differs: ({ promise }, { files }) =>
      promise === PROMISES.trial &&
      (files.config.defaults !== undefined || !hasTrials(files.config)),
  },
}

/** The names of the limits that excuse a broken promise. Undefined if they do not. */
export function excuse(broken: Broken): string[] | undefined {
  const { promise, attempt, other, objections } = broken
  const find = (holds: (limit: Limit) => unknown) =>
    Object.keys(LIMITS).find((name) => holds(LIMITS[name]!))
  if (objections) {
    const excuses = objections.map((all) =>
      all.map((each) => find((limit) => limit.admits?.(each, attempt))),
    )
    return excuses.find((names): names is string[] => !names.includes(undefined))
  }
  const versions = [...new Set([attempt.validate, attempt.mutate, attempt.synced])].filter(
    (each): each is Files => each !== undefined,
  )
  const name = find((limit) =>
    versions.some((files) => {
      const question = ask(files, attempt)
      if (other) return limit.differs?.({ promise, attempt, other }, question)
      return promise === PROMISES.foretold
        ? limit.surprises?.(attempt, question)
        : limit.refuses?.(attempt, question)
    }),
  )
  return name === undefined ? undefined : [name]
}
