// Which features have met in one request that both applied to.

import type { Attempt } from './attempt.ts'
import { FEATURES, type Met } from './draw/features.ts'
import { parseName, resolveTag } from './names.ts'
import {
  applies,
  ask,
  covers,
  isInStep,
  listEvidence,
  listExceptions,
  listPolicies,
} from './rules.ts'

/** What a history adds to a project's features. `first` is the first request of its play. */
const SITUATIONS = {
  'a late or early sync': (attempt) => !isInStep(attempt),
  'a moved tag': ({ request, registry }, first) =>
    request.images.some(
      ({ name }) => resolveTag(name, registry) !== resolveTag(name, first.registry),
    ),
  'a new signature or attestation': (attempt, first) => {
    const question = ask(attempt.validate!, attempt)
    return question.images.some(({ name, build }) =>
      listEvidence(name, build, question).some((each) => !first.registry.evidence.includes(each)),
    )
  },
  'a later day': ({ now }) => now > 24,
  'an outage of the functions': ({ outage }) =>
    outage && outage.of !== 'KMS' && outage.of !== 'registry',
  'an outage of a registry': ({ outage }) => outage?.of === 'registry',
  'an outage of KMS': ({ outage }) => outage?.of === 'KMS',
  'a Job': ({ request }) => request.owner?.endsWith('Job'),
  "an operator's Pod": ({ request }) => request.owner === 'Database',
  'an update or a restart': ({ request }) => request.isUpdate,
  'a new label': ({ request }) => request.isRelabelled,
  debugging: ({ request }) => request.kind === 'debug',
  'a forged Pod': ({ request }) => request.isForged,
  'a sidecar': ({ request }) => request.images.some(({ place }) => place.endsWith('sidecar')),
  'a digest by hand': ({ request }) => request.images.some(({ name }) => name.includes('@')),
  'another spelling': ({ request }) =>
    request.images.some(({ name }) => name !== ' ' && !name.startsWith(parseName(name).repository)),
} satisfies Record<string, (attempt: Attempt, first: Attempt) => unknown>

type Name = keyof typeof FEATURES | keyof typeof SITUATIONS

const NAMES = [...Object.keys(FEATURES), ...Object.keys(SITUATIONS)] as Name[]

/** No two of a row can meet. */
const NEVER_TOGETHER: [why: string, ...names: Name[]][] = [
  ['the config refuses both', 'onMissing', 'the verified list'],
  ['the config refuses both', 'onMissing', 'the digest map'],
  [
    'one service is down at a time',
    'an outage of the functions',
    'an outage of a registry',
    'an outage of KMS',
  ],
  ['a Pod has one owner', 'a Job', "an operator's Pod"],
  ['they are different requests', 'an update or a restart', 'debugging', 'a forged Pod'],
  ['they are different requests', 'a new label', 'debugging', 'a forged Pod'],
  ['a forged Pod has one container', 'a forged Pod', 'a sidecar'],
  ['they are only about Pods and workloads', 'debugging', 'a rewrite'],
]

const listPairs = (names: readonly Name[]) =>
  names.flatMap((one, at) => names.slice(at + 1).map((other) => [one, other].sort().join(' and ')))

function listApplying(attempt: Attempt, first: Attempt): Name[] {
  if (!attempt.validate || !attempt.synced || attempt.request.isReview) return []
  const question = ask(attempt.validate, attempt)
  const { files, images } = question
  const policies = listPolicies(files).filter(
    (each) => applies(each, question) && images.some((image) => covers(each, image)),
  )
  const exceptions = policies.flatMap((policy) =>
    images
      .filter((image) => covers(policy, image))
      .flatMap((image) => listExceptions(policy, image, question)),
  )
  const met: Met = { config: files.config, policies, exceptions }
  const tests: Record<string, (attempt: Attempt, first: Attempt) => unknown> = SITUATIONS
  return NAMES.filter((name) =>
    name in tests
      ? tests[name]!(attempt, first)
      : FEATURES[name as keyof typeof FEATURES].appliesTo(met),
  )
}

export function listMetPairs(play: readonly Attempt[]): string[] {
  return [...new Set(play.flatMap((attempt) => listPairs(listApplying(attempt, play[0]!))))]
}

export function listPossiblePairs(): string[] {
  const never = new Set(NEVER_TOGETHER.flatMap(([, ...names]) => listPairs(names)))
  return listPairs(NAMES).filter((pair) => !never.has(pair))
}
