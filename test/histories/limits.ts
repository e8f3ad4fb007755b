// The cases in which the manual says that a promise of `rules.ts` does not hold. A row that is too
// wide hides a fault, so each asks for all that its sentence says.

import type { Attempt } from './history.ts'
import {
  asExtractorsSee,
  hasOpenDenial,
  hasUnorderedTests,
  isDown,
  isInNoTemplate,
  isNotRewritten,
  isPinnedByMap,
  isRuleAboutNames,
  isSame,
  isSignedAsTag,
  isSkipped,
  lacksOnlyDigest,
  listRewrites,
  mayBePinned,
  needsExactCount,
  needsLateSidecar,
  needsSealedAbsence,
  readsDigest,
  wantsDigest,
  withDigests,
  withEarlierDigests,
} from './limit-terms.ts'
import {
  applies,
  ask,
  type Broken,
  CACHE,
  covers,
  differBeyondTrials,
  isAllowed,
  isAllowedByAll,
  isExempt,
  isInStep,
  isLockedOut,
  isSignerOf,
  listDeciding,
  listExceptions,
  listObjections,
  listPolicies,
  type Objection,
  PROMISES,
  parseName,
  passes,
  type Question,
  type Running,
  resolveTag,
} from './rules.ts'

export interface Limit {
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

export const LIMITS: Record<string, Limit> = {
  'a policy that fails open, while the functions are down': {
    says: [
      'reference/policies.md',
      'the API server admits the request when it cannot reach the webhook',
    ],
    admits: (objection, attempt) =>
      attempt.outage?.of === 'mutate'
        ? isNotRewritten(objection, attempt) &&
          listRewrites(attempt.synced)!.some((each) => each.failsOpen)
        : isDown(attempt) && objection.policy.failsOpen,
    // The policies then decide about the name that no rewrite has changed.
    refuses: (attempt, { files: { config, documents } }) => {
      const closed = documents.filter((each) => each.kind !== 'rewrite' || !each.failsOpen)
      return attempt.outage?.of === 'mutate' && !isAllowed({ config, documents: closed }, attempt)
    },
  },
  'a ValidatingPolicy sees the pinned name': {
    says: ['guides/pinning.md', 'A ValidatingPolicy sees a Pod after it is pinned'],
    admits: ({ policy, question }, { admitted }) =>
      isRuleAboutNames(policy, question) &&
      (!listObjections(withDigests(question)).some((each) => each.policy === policy) ||
        (wantsDigest(policy) && admitted!.every((name) => name.includes('@')))),
    refuses: (_, question) =>
      listObjections(withDigests(question)).some(({ policy }) =>
        isRuleAboutNames(policy, question),
      ),
    differs: ({ promise, other }) => {
      const question = ask(other.validate!, other)
      const objections = listObjections(question)
      return (
        promise === PROMISES.strictness &&
        objections.length > 0 &&
        objections.every(({ policy }) => wantsDigest(policy))
      )
    },
  },
  'an update changes nothing that a ValidatingPolicy reads': {
    says: ['reference/policies.md', 'An update that changes no field that the policy reads passes'],
    admits: ({ policy, question: { request } }) =>
      request.isUpdate && policy.kind === 'rule' && !policy.every && !policy.needsFunctions,
  },
  'the list skips a condition that ends in an error': {
    says: [
      'reference/verified-list.md',
      'A listed or exempt Pod skips a webhook even if one of its match conditions would end in an error.',
    ],
    admits: ({ why, question }, { request, refreshes }) =>
      why === 'ends in an error' &&
      question.files.config.list &&
      request.owner &&
      refreshes.length > 0,
    differs: ({ promise, other }) =>
      promise === PROMISES.sameWithList && other.message.includes('resulted in error'),
  },
  'a block sees no digest behind a tag that nothing pins': {
    says: [
      'reference/policies.md',
      'If no other policy pins that tag, as with an exempt one, it can still start a blocked image.',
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
      'Default deny pins nothing, and an update does not pin the tags that it leaves, so in those cases write the digest into the workload too.',
    ],
    refuses: (_, question) =>
      question.images.some(
        (image) =>
          !image.name.includes('@') &&
          (!mayBePinned(image, question) || (image.isRunning && !image.stored)) &&
          listPolicies(question.files).some((policy) =>
            listExceptions(policy, image, question).some(({ images }) =>
              images?.[0]?.includes('@'),
            ),
          ),
      ),
  },
  'an exception for a digest that an extractor would lose': {
    says: [
      'guides/exceptions.md',
      "Do the same if the digest would take the image out of the policy's",
    ],
    refuses: (_, question) =>
      listPolicies(question.files)
        .filter((each) => each.kind === 'image policy' && readsDigest(each.extracts))
        .some((policy) =>
          question.images.some(
            (image) =>
              !image.name.includes('@') &&
              listExceptions(policy, image, question).some(({ images }) =>
                images?.[0]?.includes('@'),
              ),
          ),
        ),
  },
  'an exception for a digest, in an outage that leaves no record': {
    says: [
      'guides/exceptions.md',
      'In an outage, the tag may get 403 for its missing digest if the policy that pins it fails open, or if `kubectl debug` adds it.',
    ],
    refuses: ({ outage, request, message }, { files }) =>
      outage &&
      message.includes('exempts the image only by its digest') &&
      (request.kind === 'debug' ||
        listPolicies(files).some(({ failsOpen, isOnTrial }) => failsOpen || isOnTrial)),
  },
  "a signer's condition counts by the tag": {
    says: [
      'guides/pinning.md',
      "For default deny, a signer's policy also counts if its condition holds for the tag, and the tag points to the digest.",
    ],
    admits: isSignedAsTag,
    differs: ({ promise, other }) => {
      const objections = listObjections(ask(other.validate!, other))
      return (
        promise === PROMISES.strictness && objections.length > 0 && objections.every(isSignedAsTag)
      )
    },
  },
  'a condition sees a digest that the object has already': {
    says: ['guides/pinning.md', 'A condition sees a digest that the object has already'],
    admits: ({ policy, image, question }) => {
      const had = withEarlierDigests(question, image)
      const seen = had.images[question.images.indexOf(image)]!
      const isNoLongerChosen =
        policy.kind === 'image policy' &&
        !passes(policy, image, question) &&
        passes(policy, seen, had)
      return isNoLongerChosen || !listDeciding(seen, had).includes(policy)
    },
    refuses: (_, question) =>
      listObjections(question).length === 0 &&
      listObjections(withEarlierDigests(question, question.images.at(-1)!)).length > 0,
  },
  'a condition holds only with a late sidecar': {
    says: [
      'guides/pinning.md',
      "So a tag is denied if a policy's match condition holds only with that container.",
    ],
    refuses: (_, question) => needsLateSidecar(question),
    surprises: (_, question) => needsLateSidecar(question),
  },
  'mutate is down, and a condition holds only with a further container': {
    says: [
      'guides/operations.md',
      "The match conditions of the policy that pins hold only with a digest, or with a container other than the Pod's first.",
    ],
    refuses: ({ outage }, question) =>
      outage?.of === 'mutate' &&
      listPolicies(question.files).some(
        (policy) =>
          applies(policy, question) &&
          !applies(policy, { ...question, images: question.images.slice(0, 1) }),
      ),
  },
  'mutate is down, and the digest map has an earlier build': {
    says: [
      'guides/operations.md',
      'The digest map has supplied an earlier digest of the tag, which a policy now rejects.',
    ],
    refuses: (attempt, { files }) =>
      attempt.outage?.of === 'mutate' &&
      files.config.list === 'tags' &&
      attempt.refreshes.some(
        ({ registry: { tags } }) =>
          !isAllowed(files, { ...attempt, registry: { ...attempt.registry, tags } }),
      ),
  },
  'a synced condition sees the digest of the older policy': {
    says: ['guides/clusters.md', 'no policy sees the requests that the applied webhooks leave out'],
    admits: ({ policy, question }, { synced, mutate }) =>
      mutate !== synced &&
      listPolicies(synced!).some(
        (each) =>
          each.name === policy.name && !applies(each, withDigests({ ...question, files: mutate! })),
      ),
  },
  'a rule sees the digest of another version': {
    says: [
      'guides/pinning.md',
      'During a deployment, a rule also sees the digests that the other version of the policies adds.',
    ],
    admits: ({ policy, question }, attempt) => {
      const images = question.images.map((each, at) => ({ ...each, name: attempt.admitted![at]! }))
      return (
        (policy.kind === 'rule' ? !isInStep(attempt) : attempt.mutate !== attempt.validate) &&
        !listObjections({ ...question, images }).some((each) => each.policy === policy)
      )
    },
  },
  'a block list under onMissing: deny': {
    says: ['guides/verifying.md', 'A block list does not work with `outcomes.onMissing: deny`.'],
    refuses: (_, question) => needsSealedAbsence(question),
    surprises: (_, question) => needsSealedAbsence(question),
  },
  'an exact count under onMissing: deny': {
    says: ['guides/verifying.md', 'denies an image that only one of those attestors has signed.'],
    refuses: needsExactCount,
    surprises: needsExactCount,
  },
  'nothing orders the attestations of a copy and its origin': {
    says: ['guides/copies.md', '| Any other | Is inconclusive |'],
    refuses: ({ message }, question) =>
      message.includes('cannot find the newest attestation') &&
      question.images.some((image) => hasUnorderedTests(image, question)),
  },
  'another version of mutate has left a signed tag': {
    says: [
      'reference/webhooks.md',
      'So it does if mutate has resolved and left the tag under another version of the policy.',
    ],
    admits: (objection, { mutate, validate, outage }) =>
      lacksOnlyDigest(objection) &&
      objection.question.files === validate &&
      mutate !== validate &&
      !outage,
  },
  'half of a deployment': {
    says: [
      'guides/clusters.md',
      'For the moment in which mutate has other files than validate, a rewrite, a change of `registries.copies`, or a missing digest or seal can also give 403.',
    ],
    refuses: ({ mutate, validate, message }) =>
      differBeyondTrials(mutate, validate) &&
      (/does not have a digest|from being pinned|only by its digest|not evaluated|not present|is not known|sealed no result/.test(
        message,
      ) ||
        (mutate?.config.hasCopies !== validate?.config.hasCopies &&
          message.includes('failed to get payload')) ||
        !isSame(listRewrites(mutate), listRewrites(validate))),
    differs: ({ attempt: { mutate, validate } }) =>
      !isSame(listRewrites(mutate), listRewrites(validate)),
  },
  'the two functions differ about a trial': {
    says: [
      'reference/webhooks.md',
      'In these cases, a signed Pod gets the status 503 while the two functions differ',
    ],
    refuses: ({ code, mutate, validate, synced, request }, { files }) => {
      const { config } = files
      const mayLackMark = config.vendors || hasOpenDenial(files)
      const isDebugged =
        request.kind === 'debug' &&
        listPolicies(synced!).some(({ isOnTrial }) => !isOnTrial) &&
        listPolicies(files).length > 1
      const isGoingBack = listPolicies(mutate!).some(
        ({ name, isOnTrial }) =>
          isOnTrial && listPolicies(synced!).some((each) => each.name === name && !each.isOnTrial),
      )
      return (
        code === 503 &&
        mutate !== validate &&
        (config.onMissing || isDebugged || (isGoingBack && mayLackMark))
      )
    },
  },
  'a rewritten image had an exception': {
    says: ['guides/mutating.md', 'The image had an exception.'],
    // The rewrite asks no registry whether the exempt tag points to the digest behind it.
    admits: ({ why, policy, image, question }) => {
      const { repository, tag } = parseName(image.name)
      const registry = { ...question.registry, tags: { [`${repository}:${tag}`]: image.build } }
      return why === 'is rewritten out of it' && isExempt(policy, image, { ...question, registry })
    },
  },
  'a rewrite knows no digest behind a tag': {
    says: [
      'guides/mutating.md',
      'an exception for a digest counts only if the image names that digest',
    ],
    refuses: ({ message, request, registry }, question) => {
      const images = request.images.map((each) => ({
        ...each,
        build: resolveTag(each.name, registry),
      }))
      const isExemptByDigest = (image: Running) =>
        listPolicies(question.files)
          .flatMap((policy) => listExceptions(policy, image, { ...question, images }))
          .some((each) => each.images?.[0]?.includes('@'))
      return (
        message.includes('the rewritten image') &&
        images.some((image) => !image.name.includes('@') && isExemptByDigest(image))
      )
    },
  },
  'a rewrite cannot tell what a payload requires of two images': {
    says: [
      'guides/mutating.md',
      "A policy that reads an attestation's payload may not count if it covers a second image of the object.",
    ],
    refuses: ({ message }, question) =>
      message.includes('the rewritten image') &&
      listPolicies(question.files).some(
        (policy) =>
          policy.kind === 'image policy' &&
          policy.checks.some((check) => 'passed' in check) &&
          question.images.filter((image) => covers(policy, image)).length > 1,
      ),
  },
  'a rewrite cannot tell which namespaces a policy selects': {
    says: [
      'guides/mutating.md',
      'an image policy that selects by them denies such a rewrite in every namespace',
    ],
    refuses: ({ message }, { files }) =>
      message.includes('the rewritten image') &&
      !files.config.hasApiLogin &&
      listPolicies(files).some(({ inShop, isOnTrial }) => inShop === 'by label' && !isOnTrial),
  },
  'a further policy pins what another wants a digest of': {
    says: ['reference/policies.md', 'Require a digest on every new image.'],
    differs: ({ promise, attempt, other }) => {
      const objections = listObjections(withDigests(ask(other.validate!, other)))
      const now = listObjections(withDigests(ask(attempt.validate!, attempt)))
      return promise === PROMISES.strictness && objections.length > 0 && now.length === 0
    },
  },
  "a trial's stale webhook brings a request to a policy that cannot tell": {
    says: [
      'reference/webhooks.md',
      'Another policy of the cluster denies, and between a deployment and its sync the functions cannot evaluate a request.',
    ],
    differs: ({ promise, attempt }) =>
      promise === PROMISES.trial &&
      !isInStep(attempt) &&
      (attempt.code === 503 || isLockedOut(attempt)),
  },
  'the timeouts of trials add up': {
    says: [
      'reference/webhooks.md',
      "of several webhooks add up to the API server's own limit of 34 seconds",
    ],
    differs: ({ promise, attempt }, { files }) =>
      promise === PROMISES.trial &&
      attempt.code === 504 &&
      (!files.config.list || hasOpenDenial(files)),
  },
  'the forecast adds up no timeouts of policies that fail open': {
    says: ['reference/verified-list.md', '`audit` does not add them up'],
    surprises: ({ code }, { files }) => code === 504 && hasOpenDenial(files),
  },
  'a digest makes a condition true': {
    says: [
      'guides/pinning.md',
      "If the digest makes a policy's match condition true, that policy applies.",
    ],
    admits: ({ why, image, question }) =>
      why === 'has no signer' &&
      listPolicies(question.files).some((policy) =>
        isSignerOf(
          policy,
          withDigests(question).images[question.images.indexOf(image)]!,
          withDigests(question),
        ),
      ),
    // Until the sync, the digest may come from the other version of the files.
    refuses: ({ mutate, synced }, question) =>
      [mutate, synced, undefined].some((files = question.files) => {
        const { images } = withDigests({ ...question, files })
        return listObjections({ ...question, images }).some(
          ({ policy }) => !applies(policy, question),
        )
      }),
    differs: (broken, question) =>
      isPinnedByMap(broken, question) &&
      listObjections(withDigests(question)).some(({ policy }) => !applies(policy, question)),
  },
  'a digest makes a condition true after mutate': {
    says: [
      'guides/pinning.md',
      'Mutate has not been called for it, so it denies a tag that no other policy pins, and under `onMissing: deny` the whole Pod.',
    ],
    refuses: ({ message }, question) =>
      (question.files.config.onMissing || message.includes('does not have a digest')) &&
      listPolicies(question.files).some(
        (policy) =>
          !policy.isOnTrial && applies(policy, withDigests(question)) && !applies(policy, question),
      ),
    differs: (broken, question) =>
      isPinnedByMap(broken, question) &&
      listPolicies(question.files).some(
        (policy) =>
          !applies(policy, question) &&
          applies(policy, withDigests(question)) &&
          withDigests(question).images.some(
            (image) => covers(policy, image) && !image.name.includes('@'),
          ),
      ),
  },
  'an extractor sees the pinned name': {
    says: ['guides/pinning.md', 'In all other respects, an extractor sees the pinned name.'],
    admits: ({ why, image, question }) => {
      const pinned = asExtractorsSee(question)
      const seen = pinned.images[question.images.indexOf(image)]!
      return (
        why === 'has no signer' &&
        listPolicies(pinned.files).some((each) => isSignerOf(each, seen, pinned))
      )
    },
    refuses: (_, question) => {
      const pinned = asExtractorsSee(question)
      return listPolicies(pinned.files).some((policy) => {
        if (policy.kind !== 'image policy' || !policy.extracts) return false
        // With its digest, an image that the extractor leaves out can be spelled as one that it lists.
        if (listObjections(pinned).some((each) => each.policy === policy)) return true
        if (!readsDigest(policy.extracts)) return false
        const fails = (image: Running) =>
          listDeciding(image, question).some(({ name }) => name === policy.name) &&
          !passes(policy, image, pinned)
        return (
          pinned.images.some(fails) ||
          listObjections(pinned).some(({ why }) => why === 'has no signer')
        )
      })
    },
  },
  'a digest that another policy needs ends an exception': {
    says: [
      'guides/pinning.md',
      'It is pinned all the same if a denying policy that does not exempt it needs the digest',
    ],
    refuses: ({ message }, question) => {
      const isNeeded = (image: Running) =>
        listDeciding(image, question).some(({ kind }) => kind !== 'rule' && kind !== 'rewrite')
      const isEnded = ({ policy }: Objection) =>
        question.images.some((image) =>
          listExceptions(policy, image, question).some(({ ifEvery }) => readsDigest(ifEvery)),
        )
      return (
        question.images.some(isNeeded) &&
        (listObjections(withDigests(question)).some(isEnded) ||
          message.includes('only without its digest'))
      )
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
            (policy) => isSignerOf(policy, image, question) && isSkipped(policy, image, question),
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
      // The digest that the signer's policy adds can be what makes default deny apply.
      return (
        !config.hasApiLogin &&
        [question, withDigests(question)].some(({ images }) =>
          listObjections({ ...question, files, images }).some(({ why }) => why === 'has no signer'),
        )
      )
    },
  },
  'a new rewrite waits for the sync': {
    says: [
      'guides/mutating.md',
      "Until you sync a change, a new policy may miss requests, and a cluster's first MutatingPolicy sees none.",
    ],
    admits: (objection, attempt) =>
      isNotRewritten(objection, attempt) &&
      !isSame(listRewrites(attempt.synced), listRewrites(objection.question.files)),
  },
  'only a rewrite that is removed has brought an image under a policy': {
    says: [
      'guides/clusters.md',
      'unless one of them denies it only after [a rewrite](mutating.md#verify-both-names-in-your-project) that the other lacks',
    ],
    // With the verified list, the applied webhooks leave out the images that their policies do not cover.
    admits: (objection, attempt) => {
      const synced = attempt.synced!
      const isLeftOut = !listPolicies(synced).some(
        (each) => each.kind !== 'rewrite' && covers(each, objection.image),
      )
      return (
        synced.config.list &&
        !isSame(listRewrites(synced), listRewrites(attempt.mutate)) &&
        (isNotRewritten(objection, attempt) || isLeftOut)
      )
    },
  },
  'an update that only drops a digest is not rewritten': {
    says: ['guides/mutating.md', 'An image that only loses its digest counts as unchanged.'],
    admits: (objection, attempt) =>
      attempt.request.isUpdate && objection.image.stored && isNotRewritten(objection, attempt),
  },
  'an update of a Pod does not rewrite the images that it leaves': {
    says: [
      'guides/mutating.md',
      'Its metadata, and the fields of its spec that the request changes',
    ],
    refuses: ({ request, message }, { images }) =>
      request.kind === 'Pod' &&
      request.images.some(
        ({ isRunning, name }, at) =>
          isRunning && images[at]!.name !== name && message.includes(name),
      ),
  },
  "an operator's or injector's image without a tag": {
    says: ['reference/verified-list.md', 'it looks as if they had asked for the digest'],
    surprises: ({ foretoldBy, request }) =>
      foretoldBy === 'outage forecast' &&
      request.images.some(
        (image) => isInNoTemplate(image, request) && !/[:@][^/]*$/.test(image.name),
      ),
  },
  "an earlier policy's digest on an image that no policy covers": {
    says: [
      'guides/audit.md',
      'the audit evaluates the digest that an earlier policy has added, and not the tag',
    ],
    surprises: ({ request, foretoldBy }, question) =>
      foretoldBy === 'outage forecast' &&
      question.images.some(
        (image) =>
          isInNoTemplate(image, request) &&
          !image.name.includes('@') &&
          !image.name.startsWith(parseName(image.name).repository) &&
          !mayBePinned(image, question),
      ),
  },
  'mutate is not called for a listed Pod until the sync': {
    says: [
      'guides/clusters.md',
      'mutate either lacks that policy so far or is not called for the Pod',
    ],
    differs: ({ promise, attempt }) =>
      promise === PROMISES.list &&
      !isInStep(attempt) &&
      attempt.message.includes('is not synced yet'),
  },
  'a refresh between a deployment and its sync ends the old entries': {
    says: [
      'reference/verified-list.md',
      'Until that sync, the Pods of all policies that [share its webhook](webhooks.md#calls-for-each-pod) may need the functions.',
    ],
    // A further policy can make the refresh's dry run reach a function that has the new files.
    differs: ({ promise, attempt: { synced, outage, refreshes } }) =>
      promise === PROMISES.trial && outage && refreshes.some(({ files }) => files !== synced),
  },
  "a refresh waits for a trial's mutate function": {
    says: [
      'reference/verified-list.md',
      'A refresh adds and renews entries only if the functions confirm that they run the same policies',
    ],
    // Without the trial, the cluster has no webhook that calls mutate.
    differs: ({ promise, other: { outage, refreshes } }) =>
      promise === PROMISES.trial &&
      outage &&
      refreshes.some(
        (refresh) =>
          refresh.outage?.of === 'mutate' &&
          listPolicies(refresh.files).every(({ kind }) => ['default deny', 'rule'].includes(kind)),
      ),
  },
  'a deployment goes on past a block': {
    says: [
      'guides/deploying.md',
      'The check names the workloads that it stops for its digests, and goes on',
    ],
    surprises: ({ foretoldBy }, question) =>
      foretoldBy === 'deploy' && listObjections(question).some(({ why }) => why === 'is blocked'),
  },
  'a what-if counts no blocked image that runs already': {
    says: ['guides/audit.md', 'In a what-if, only new findings count.'],
    surprises: ({ foretoldBy }, question) =>
      foretoldBy === 'what-if' &&
      listObjections(question).some(
        ({ policy, image }) =>
          policy.kind === 'block' &&
          !policy.repositories.includes(parseName(image.name).repository),
      ),
  },
  'only validate is down, and mutate pins an exempt tag': {
    says: [
      'reference/verified-list.md',
      'A Pod with an exempt tag that no listed Pod has with its digest, while only validate is down.',
    ],
    surprises: ({ outage }, question) =>
      outage?.of === 'validate' &&
      question.images.some(
        (image) =>
          !image.name.includes('@') &&
          listPolicies(question.files).some((policy) => isExempt(policy, image, question)),
      ),
  },
  'an exception does not match the digest of its tag': {
    says: [
      'reference/webhooks.md',
      "Validate is called too, and needs the registries and keys of all the Pod's images",
    ],
    surprises: (attempt, question) =>
      attempt.outage &&
      !isDown(attempt) &&
      question.images.some(
        (image) =>
          !image.name.includes('@') &&
          listPolicies(question.files)
            .flatMap((policy) => listExceptions(policy, image, question))
            .some(({ images }) => images?.some((each) => /:[^@]*$/.test(each))),
      ),
  },
  'a rewrite that has hidden what an operator or injector asks for': {
    says: [
      'guides/audit.md',
      'Which image an operator or injector asks for, once a MutatingPolicy has rewritten it.',
    ],
    surprises: ({ request, outage }, { images, files }) =>
      images.some(
        (image) =>
          image.wasRewritten &&
          (!image.name.startsWith(CACHE) ||
            (outage && listRewrites(files)!.some((each) => each.failsOpen))) &&
          isInNoTemplate(image, request),
      ),
  },
  'the old or the new files decide until the sync': {
    says: [
      'guides/clusters.md',
      "Between the two steps, the functions evaluate all of the cluster's policies for each request that the webhooks send",
    ],
    // A further webhook sends more requests. That must not stop one which all of the files allow.
    differs: ({ attempt }) => !isInStep(attempt) && (attempt.admitted || !isAllowedByAll(attempt)),
  },
}
