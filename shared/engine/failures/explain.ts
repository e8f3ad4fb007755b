import type { AdmissionRequest } from '../../admission/types.ts'
import {
  type AdmissionError,
  hasFailedCall,
  isOutage,
  toAdmissionError,
  toPublicError,
} from '../../errors.ts'
import { isPinned } from '../../image/pin.ts'
import { hasNamedDigests } from '../../policy/may-pin.ts'
import { policyKey } from '../../policy/types.ts'
import { getAnnotation, OUTCOMES_ANNOTATION } from '../../seal/annotation.ts'
import type { IncomingSeal } from '../../seal/incoming.ts'
import { withRecords } from '../../seal/record.ts'
import type { Finding } from '../finding.ts'
import type { EngineRun, InstanceState } from '../instance.ts'
import { withEndedExceptions } from '../messages/ended-exceptions.ts'
import { withFailingImages } from '../messages/failing-images.ts'
import { withOtherImages } from '../messages/other-images.ts'
import { describeUnpinned, NO_SEALING_KEY } from '../messages/outage.ts'
import type { Evaluated } from '../messages/reevaluate.ts'
import { recordKey } from '../messages/reporting.ts'
import { withFailures } from '../messages/summary.ts'
import { type PinningFailure, resolvePins } from '../pinning.ts'
import type { Pin } from '../pins.ts'
import { planPins } from '../plan-pins.ts'
import { readLeftDigests } from '../tag-facts.ts'
import { toPassingError } from './out-of-step.ts'
import { withRecordedFailure } from './recorded.ts'

/** In the mutate phase, replaces "does not have a digest" by the reason why pinning failed. */
export function withPinningFailures(
  findings: readonly Finding[],
  failures: readonly PinningFailure[],
): Finding[] {
  return findings.map((finding) => {
    const failure = failures.find(({ policy }) => policy === finding.prepared.policy)
    if (failure === undefined || finding.isUnpinned === undefined) return finding
    return withUnresolved(finding, failure)
  })
}

function withUnresolved(finding: Finding, failure: Omit<PinningFailure, 'policy'>): Finding {
  const { message, images } = failure
  const causes = images.map(({ error }) => error)
  return withFailures({ ...finding, status: 'error', message, causes }, images)
}

/**
 * Words an outage as the first call that met it did, so that reinvocation changes nothing and the
 * API server merges the warnings into one.
 */
export function withFirstOutageMessage(
  { opened, records }: IncomingSeal,
  findings: readonly Finding[],
  options: InstanceState['options'],
): Finding[] {
  return findings.map((finding) => {
    const record = records.get(recordKey(finding.prepared.policy, options.policies))
    if (finding.status !== 'error' || record?.status !== 'error') return finding
    const isSame = opened?.silent?.some(([name]) => {
      const [service = name] = name.split(' ')
      const [host] = service.split('/')
      const isCause = (error: AdmissionError) => hasFailedCall(error, (call) => call.host === host)
      // The outcomes annotation has Kyverno's format, which keeps nothing of an error but its text.
      return finding.causes?.some(isCause) && record.message.includes(service)
    })
    return isSame ? withRecordedFailure(finding, record) : finding
  })
}

/** The context that the validate phase needs to explain its findings. */
export interface Circumstances extends Evaluated, EngineRun {
  request: AdmissionRequest
  seal: IncomingSeal
}

/**
 * Rewords validate's findings to name the cause: "has no digest" and "not evaluated" send people to
 * their manifests when a registry or the key service is down. A failure never becomes a pass.
 */
export async function explain(
  findings: readonly Finding[],
  known: Circumstances,
): Promise<Finding[]> {
  const { request } = known
  const { options } = known.instance
  const seal = await withRecords(known.seal, request)
  const unsealed = findings.some(({ isMissing }) => isMissing)
    ? await whyUnsealed(known)
    : undefined
  const decided = withEndedExceptions(withFailingImages(findings, known), known.view, known)
  return Promise.all(
    withFirstOutageMessage(seal, decided, options).map(async (finding): Promise<Finding> => {
      const notPinned = await withPinningError(finding, { ...known, seal })
      if (!needsMutateResult(finding) || notPinned !== finding) return notPinned
      const record = seal.records.get(recordKey(finding.prepared.policy, options.policies))
      // What another version has failed, this one may pass.
      if ((record?.status === 'fail' || record?.status === 'error') && record.message)
        return isSealedByOtherVersion(finding, seal)
          ? toVersionError(finding)
          : withRecordedFailure(finding, record)
      if (finding.isUnpinned)
        return whyUnpinned(finding, known).then((each) => withOtherImages(each, known))
      if (isSealedByOtherVersion(finding, seal)) return toVersionError(finding)
      return unsealed === undefined ? finding : toPassingError(finding, unsealed)
    }),
  )
}

/** An exception for a digest cannot cover a tag that could not be resolved. */
async function withPinningError(finding: Finding, known: Circumstances): Promise<Finding> {
  const { lacksSigner, ...rest } = finding
  const { status, prepared, images, image, reasons } = finding
  const failed = lacksSigner ? images : image ? [image] : reasons.map((each) => each.image)
  if (status !== 'fail' || !hasNamedDigests(prepared.policy)) return finding
  if (failed.length === 0 || failed.some(isPinned)) return finding
  const record = [...known.seal.records.values()].find(
    (each) => each.status === 'error' && failed.every((tag) => each.message.includes(tag)),
  )
  if (record) return withRecordedFailure(rest, record)
  const left = readLeftDigests(known.seal.facts)
  const isOpen = (pin: Pin) => pin.onlyTo && failed.includes(pin.image) && !left.has(pin.image)
  const outages = (await listUnresolved(finding, isOpen, known)).filter(({ error }) =>
    isOutage(error),
  )
  const isCause = failed.every((tag) => outages.some((each) => each.image === tag))
  return isCause
    ? withUnresolved(rest, { message: describeUnpinned(outages), images: outages })
    : finding
}

/** Resolves some tags of the finding's policy, and lists those that fail. */
async function listUnresolved(
  { prepared }: Finding,
  isWanted: (pin: Pin) => unknown,
  known: Circumstances,
): Promise<PinningFailure['images']> {
  const applied = { policies: [prepared], exemptions: known.exemptions, findings: [] }
  const { pins } = await planPins(applied, known.view, known)
  const { errors } = await resolvePins(pins.filter(isWanted), known.resolver)
  return errors.filter(({ error }) => error.code !== 'INTERNAL')
}

export function needsMutateResult({
  status,
  isUnpinned,
  isMissing,
  learned = [],
}: Finding): boolean {
  if (status !== 'fail' && status !== 'error') return false
  return (
    Boolean(isUnpinned || isMissing) || learned.some((each) => each.settled.status === 'uncovered')
  )
}

/**
 * Why there was no key to open or make a seal. An unsealed outcomes annotation is user-writable, so
 * none of its text is repeated.
 */
async function whyUnsealed({
  request,
  seal: { use },
  instance: { options },
  call,
}: Circumstances): Promise<string | undefined> {
  const start = 'the key service is unavailable, so the'
  if (use.status === 'unavailable') return `${start} seal cannot be checked (${use.reason})`
  if (!getAnnotation(request.object, OUTCOMES_ANNOTATION)?.includes(NO_SEALING_KEY))
    return undefined
  const unsealed = `${start} mutate phase could not seal its results`
  try {
    await options.keyRing?.current(options.now(), call.signal)
    return unsealed
  } catch (thrown) {
    return `${unsealed} (${toPublicError(toAdmissionError(thrown, 'sealing')).message})`
  }
}

function isSealedByOtherVersion(
  { prepared: { policy } }: Finding,
  { facts }: IncomingSeal,
): boolean {
  const key = policyKey(policy)
  return facts
    .outcomes()
    .policies.some((each) => each.policy === key && each.policyHash !== policy.hash)
}

/** A deployment reaches the two functions one after the other, so the next try may pass. */
function toVersionError(finding: Finding): Finding {
  const message =
    'the mutate and validate functions have different versions of the policies, as happens during a deployment: try again, and if this lasts, an operator has to finish the deployment'
  return toPassingError(finding, message)
}

/**
 * Where the mutate phase could not record its reason, as with `kubectl debug` or without a sealing
 * key, the tags are resolved once more.
 */
async function whyUnpinned(finding: Finding, known: Circumstances): Promise<Finding> {
  const { request, seal } = known
  const isUnsealed =
    (seal.use.status === 'absent' || seal.use.status === 'unavailable') &&
    getAnnotation(request.object, OUTCOMES_ANNOTATION) !== undefined
  if (!isUnsealed && !request.subResource) return finding
  const images = await listUnresolved(finding, ({ onlyTo }) => !onlyTo, known)
  return images.length > 0
    ? withUnresolved(finding, { message: describeUnpinned(images), images })
    : finding
}
