import { withoutDigest } from '../../../image/pin.ts'
import { type JsonObject, mapStrings } from '../../../json.ts'
import { withoutStandIns } from '../../../policy/digest-reads.ts'
import { listDigests } from '../../../policy/may-pin.ts'
import { listAddedImages } from '../../../seal/added-digests.ts'
import { blameAddedDigests, mayReadImageNames } from '../../name-rules.ts'
import { NO_REGISTRY } from '../kyverno/unknown.ts'
import type { PolicyJudgement, UnplacedFinding } from '../ports.ts'

/** An object as the cluster's own admission policies get it. They see the pinned names. */
export interface PinnedObject {
  /** The object with the digests that are known. */
  object: JsonObject
  /** Its images whose digests admission has added, to it or to its workload. */
  added: readonly string[]
  /** The object with placeholders for the digests that are not known, if there are such. */
  guessed: JsonObject | undefined
  hasRegistry: boolean
  /** The expressions and parameters of each policy, by its name. */
  sources: ReadonlyMap<string, string>
  evaluate(object: JsonObject, asks: (policy: string) => boolean): PolicyJudgement[]
}

/**
 * Says which findings a digest has caused, and adds those that the unknown digests would cause. A
 * finding about a tag stays even if its digest would end it, because only a registry proves the digest.
 */
export function reviseForDigests(
  judgements: readonly PolicyJudgement[],
  pinned: PinnedObject,
): PolicyJudgement[] {
  const { object, added, sources, evaluate } = pinned
  const readsNames = (policy: string) => mayReadImageNames(sources.get(policy) ?? '')
  const failing = judgements.filter(isFailure).filter(({ policy }) => readsNames(policy))
  const unpin = (text: string) => (added.includes(text) ? withoutDigest(text) : text)
  const asks = (policy: string) => failing.some((each) => each.policy === policy)
  const asWritten =
    added.length > 0 && failing.length > 0 && evaluate(mapStrings(object, unpin), asks)
  const revised = judgements.map((each) =>
    asWritten && isFailure(each) && failing.includes(each) && !isAmong(each, asWritten)
      ? blame(each, added)
      : each,
  )
  const { guessed } = pinned
  if (guessed === undefined || ![...sources.keys()].some(readsNames)) return revised
  const images = listAddedImages(object, guessed)
  const further = evaluate(guessed, readsNames)
    .filter(isFinding)
    .filter((each) => !isAmong(each, judgements))
    .map((each) =>
      explainGuess({ ...each, message: withoutStandIns(each.message) }, images, pinned),
    )
  return [...revised, ...further]
}

/** A placeholder fails as the real digest would, unless the policy names digests or admission finds none. */
function explainGuess(
  finding: UnplacedFinding,
  images: readonly string[],
  { sources, hasRegistry }: PinnedObject,
): UnplacedFinding {
  if (finding.verdict === 'unknown') return finding
  if (!hasRegistry && listDigests([sources.get(finding.policy) ?? '']).length === 0)
    return blame(finding, images)
  const why = hasRegistry ? 'the registry did not give it' : NO_REGISTRY
  const message = `it depends on the digest of ${images.map(withoutDigest).join(', ')}, and ${why}`
  return { ...finding, verdict: 'unknown', message, fault: undefined }
}

function blame(finding: UnplacedFinding, images: readonly string[]): UnplacedFinding {
  return {
    ...finding,
    message: `${finding.message}; ${blameAddedDigests(images.map(withoutDigest))}`,
  }
}

function isFinding(judgement: PolicyJudgement): judgement is UnplacedFinding {
  return 'check' in judgement
}

function isFailure(judgement: PolicyJudgement): judgement is UnplacedFinding {
  return judgement.verdict === 'fail' || judgement.verdict === 'warn'
}

function isAmong(finding: UnplacedFinding, all: readonly PolicyJudgement[]): boolean {
  const identify = ({ policy, binding, param, check }: UnplacedFinding) =>
    JSON.stringify([policy, binding, param, check])
  return all.filter(isFinding).some((each) => identify(each) === identify(finding))
}
