import { describePinnedTemplate } from '../../../engine/both-spellings.ts'
import { getPodTemplate } from '../../../image/extract.ts'
import { withoutDigest } from '../../../image/pin.ts'
import { type JsonValue, stringifyJson } from '../../../json.ts'
import { withRemarks } from '../../../policy/denial-message.ts'
import { findDigestUse } from '../../../policy/digest-use.ts'
import { listConditionDigests, listDigests } from '../../../policy/may-pin.ts'
import type { PreparedPolicy } from '../../../policy/prepare.ts'
import { type CompiledPolicy, mayApplyIn } from '../../../policy/types.ts'
import { isAboutImageNames } from '../../name-rules.ts'
import type { Evaluated, Examination } from './checks.ts'
import type { Outcomes, PolicyCheck, PolicyOutcome } from './types.ts'

// A digest that admission adds changes a verdict only in a pinned template, and where a policy, an
// exception or a block names it.

/** Examines a pinned template also as its Pods spell it, since it has to pass in both spellings. */
export async function examineSpellings(
  exam: Examination,
  examine: (exam: Examination) => Promise<Outcomes>,
): Promise<Outcomes> {
  const outcomes = await examine(exam)
  const { addedDigests = [], ...request } = exam.view.request
  if (addedDigests.length === 0 || !getPodTemplate(request)) return outcomes
  const remarks = [describePinnedTemplate(addedDigests)]
  const view = exam.callCache.viewOf(request, exam.view)
  for (const [policy, pinned] of await examine({ ...exam, view })) {
    const [own, other] = [listChecks(outcomes.get(policy)), listChecks(pinned)]
    if (weigh(other) <= weigh(own)) continue
    const checks = other.map((each) =>
      each.status === 'failed' ? { ...each, message: withRemarks(each.message, remarks) } : each,
    )
    outcomes.set(policy, { ...pinned, checks })
  }
  return outcomes
}

function listChecks(outcome: PolicyOutcome | undefined): readonly PolicyCheck[] {
  return outcome && 'checks' in outcome ? outcome.checks : []
}

function weigh(checks: readonly PolicyCheck[]): number {
  return Math.max(
    0,
    ...checks.map(({ status }) => ['tolerated', 'unknown', 'failed'].indexOf(status) + 1),
  )
}

function toUnknown(check: string, image: string, why: string): PolicyCheck {
  const message = `it depends on the digest of ${withoutDigest(image)}, and ${why}`
  return { check, status: 'unknown', message, images: [image] }
}

/** Takes back what an image policy says of a tag that may point to a digest which an exception or a block names. */
export function reviseUndecided(outcomes: Outcomes, exam: Examination): Outcomes {
  for (const [pin, why] of exam.undecided)
    for (const [policy, outcome] of outcomes) {
      if (!('checks' in outcome) && !namesDigestInCondition(policy, exam)) continue
      const checks = listChecks(outcome)
      const isAbout = ({ images }: PolicyCheck) =>
        images.length === 0 || images.some((image) => withoutDigest(image) === pin.image)
      const open = checks.filter((each) => each.status === 'failed' && isAbout(each))
      const mayChange = pin.isForBlock
        ? policy.isBlock
        : policy.hash === pin.policy.hash && (open.length > 0 || !('checks' in outcome))
      if (!mayChange) continue
      const certain = checks.filter((each) => pin.isForBlock || !open.includes(each))
      const { coverage, notes } = outcome
      const unknown = toUnknown('validationConfigurations.mutateDigest', pin.image, why)
      outcomes.set(policy, {
        ...(coverage && { coverage }),
        ...(notes && { notes }),
        checks: [...certain, unknown],
      })
    }
  return outcomes
}

function namesDigestInCondition({ exceptions }: CompiledPolicy, { view }: Examination): boolean {
  return exceptions.some(
    (each) => mayApplyIn(each, view.request.namespace) && listConditionDigests(each).length > 0,
  )
}

/** The first image of the request that has a placeholder for its digest, and why. */
function findPlaceholder({
  view,
  unresolved,
}: Examination): [image: string, why: string] | undefined {
  const text = unresolved.size > 0 ? stringifyJson(view.request.object) : ''
  const [image, why] = [...unresolved].find(([each]) => text.includes(each)) ?? []
  return image && why ? [image, why] : undefined
}

/** Gives a check if a digest that is not known decides whether a ValidatingPolicy applies. */
export function checkMatchDigests(
  policy: CompiledPolicy,
  exam: Examination,
): PolicyCheck | undefined {
  const placeholder = findPlaceholder(exam)
  const namesDigest = ({ expression }: CompiledPolicy['matchConditions'][number]) =>
    findDigestUse(expression, policy.variables).spelled.length > 0
  return placeholder &&
    (policy.matchConditions.some(namesDigest) || namesDigestInCondition(policy, exam))
    ? toUnknown('matchConditions', ...placeholder)
    : undefined
}

/** Replaces the checks of a ValidatingPolicy's validations that may compare a digest which is not known. */
export function reviseValidations(
  checks: readonly PolicyCheck[],
  { prepared, exemption, result, exam }: Evaluated,
): PolicyCheck[] {
  const placeholder = findPlaceholder(exam)
  const [undecided] = [...exam.undecided].filter(([pin]) => pin.isWritten && !pin.isForBlock)
  if (!(placeholder || undecided) || !isAboutImageNames(prepared.policy)) return [...checks]
  const { state } = exam.view.namespace
  const hasDigests = (value: JsonValue) => listDigests([stringifyJson(value)]).length > 0
  const findOpen = ({ program }: PreparedPolicy['validations'][number], index: number) => {
    const check = `validations[${index}]`
    const use = findDigestUse(program.checked, prepared.policy.variables)
    const namesDigest =
      use.spelled.length > 0 ||
      (use.identifiers.has('exceptions') &&
        hasDigests(Object.values(exemption?.variable ?? {}).flat())) ||
      (use.identifiers.has('namespaceObject') &&
        state.status === 'known' &&
        hasDigests(state.object)) ||
      (use.callsHost &&
        result.calls.some(({ answer }) => answer.kind === 'value' && hasDigests(answer.value)))
    if (placeholder && namesDigest) return toUnknown(check, ...placeholder)
    const isFailing = checks.some((each) => each.check === check)
    return undecided && isFailing && (use.testsAny || namesDigest)
      ? toUnknown(check, undecided[0].image, undecided[1])
      : []
  }
  const open = prepared.validations.flatMap(findOpen)
  return [...checks.filter(({ check }) => open.every((each) => each.check !== check)), ...open]
}
