import { isMirrorPod } from '../admission/patchable.ts'
import type { Activation, EvaluateOptions } from '../cel/run/frame.ts'
import { Variables } from '../cel/run/variables.ts'
import type { Budget, Host } from '../cel/types.ts'
import { CEL_POLICY_COST } from '../limits/cel.ts'
import { evaluateAnnotations } from './audit-annotations.ts'
import type { PartialExemption } from './exemption.ts'
import { COUNTS } from './host-functions.ts'
import { getImages, hasDigest, matchesImage } from './images.ts'
import type { ImageLists, PreparedPolicy } from './prepare.ts'
import { type RequestView, runsImages } from './request-view.ts'
import { type EvaluationError, isImagePolicy, type PlannedExpression } from './types.ts'
import { isNewImage } from './update/new-images.ts'
import { createEvaluator, type Evaluator, nameDigests } from './written-names.ts'

/** The result of a policy whose match conditions hold. */
export type EvaluationResult =
  /** Host calls were made whose answers are not known yet: settle them and evaluate again. */
  | { status: 'pending' }
  | (EvaluationError & { validationIndex?: number; platform?: string | undefined })
  | {
      status: 'pass' | 'fail'
      message: string
      auditAnnotations: Readonly<Record<string, string>>
      /** The matched images, which `required` needs evidence for. */
      images: readonly string[]
      /** The position of the validation that failed a ValidatingPolicy, or one of several cases. */
      validationIndex?: number
      /** That validation has no message of its own. */
      hasDefaultMessage?: true
      /** The image that failed the policy, if a single one did. */
      image?: string
      /** The platform that failed a policy which is evaluated for each. */
      platform?: string | undefined
      /** The policy failed because that image has no digest. */
      isUnpinned?: true
      /** Exempt image → name of its exception. */
      exempted?: ReadonlyMap<string, string>
    }

/**
 * For one of several evaluations that stand for one with unknown values. Unless `guess` returns
 * undefined, it also says whether a validation that ends in an error holds.
 */
export type CaseOptions = Pick<EvaluateOptions, 'budget' | 'guess'>

/**
 * Evaluates a policy once, in Kyverno's order: extractors, matchImageReferences, exceptions for
 * single images, verifyDigest, validations, messages, audit annotations. Never throws and never
 * waits. One pass queues every host call that the validations may need, so that they run
 * concurrently. `required` is enforced later, across policies.
 */
export function evaluate(
  prepared: PreparedPolicy,
  view: RequestView,
  host: Host,
  exemption?: PartialExemption,
  options?: CaseOptions,
): EvaluationResult {
  if (!isImagePolicy(prepared.policy)) {
    const create = () => createValidationEvaluator(prepared, view, {}, exemption)
    return evaluateEachConfig(prepared, view, create, (evaluator) =>
      evaluateValidating(prepared, evaluator, host),
    )
  }
  const matched = getImages(prepared, view)
  if (matched.status === 'error') return failure(matched)
  const images = exemption === undefined ? matched : exemption.removeExempt(matched, host)
  if (images.status === 'pending') return images
  const needsDigests = prepared.policy.verifyDigest && !prepared.acceptsTags
  const isChecked = needsDigests && runsImages(view) && !isMirrorPod(view.request)
  const digests = isChecked ? missingDigest(prepared, view, images.all) : undefined
  if (digests !== undefined) return digests
  const about = { images: images.all, ...(images.exempted && { exempted: images.exempted }) }
  const create = () => createValidationEvaluator(prepared, view, images.map, exemption)
  const runWith = (own: Host) =>
    evaluateEachConfig(prepared, view, create, (evaluator) => {
      const run = new ValidationPass(prepared, evaluator, matchedOnly(prepared, view, own), options)
      return decide(run, about)
    })
  const { evaluateEachPlatform, policy } = prepared
  if (!policy.isPerPlatform) return runWith(host)
  if (!evaluateEachPlatform) return failure({ message: 'the runtime for platforms is not loaded' })
  return evaluateEachPlatform<EvaluationResult>(runWith, host, (message) => ({
    status: 'fail',
    message,
    auditAnnotations: {},
    ...about,
  }))
}

/** Calls `run` once, or once for each platform if the policy has a rule about an image's config. */
export function evaluateEachConfig<Result extends { status: string }>(
  { eachConfig }: PreparedPolicy,
  view: RequestView,
  create: () => Evaluator,
  run: (evaluator: Evaluator) => Result,
): Result {
  return eachConfig ? eachConfig.evaluate(view, create, run) : run(create())
}

/** Runs the validations and the audit annotations of an image policy. */
function decide(
  run: ValidationPass,
  about: { images: readonly string[]; exempted?: ReadonlyMap<string, string> },
): EvaluationResult {
  const verdict = run.validations()
  if (verdict.status === 'pending') return verdict
  if (verdict.status === 'error') return failure(verdict)
  const annotations = run.auditAnnotations()
  if (annotations.status === 'error') return failure(annotations)
  if (annotations.status === 'pending') return annotations
  const { status, message, hasDefaultMessage, validationIndex } = verdict
  return {
    status,
    message,
    auditAnnotations: annotations.values,
    ...about,
    ...(hasDefaultMessage && { hasDefaultMessage }),
    ...(run.options && validationIndex !== undefined && { validationIndex }),
  }
}

/** Evaluates a ValidatingPolicy: the same without the steps about images, and with its own words for errors. */
function evaluateValidating(
  prepared: PreparedPolicy,
  evaluator: Evaluator,
  host: Host,
): EvaluationResult {
  const run = new ValidationPass(prepared, evaluator, host)
  const verdict = run.validations()
  if (verdict.status === 'pending' || verdict.status === 'error') return verdict
  if (prepared.auditAnnotations.length === 0) return verdict
  const annotations = run.auditAnnotations()
  if (annotations.status === 'pending') return annotations
  if (annotations.status === 'done') return { ...verdict, auditAnnotations: annotations.values }
  const { validationIndex } = verdict
  return validationIndex === undefined
    ? { ...annotations, message: `${CONTEXT_ERROR}: ${annotations.message}` }
    : { ...annotations, validationIndex }
}

/** How Kyverno begins an error of a policy, and one of a ValidatingPolicy outside its validations. */
export const POLICY_ERROR = 'failed to evaluate policy'
export const CONTEXT_ERROR = 'failed to load context'

const NO_EXCEPTIONS: PartialExemption['variable'] = { allowedImages: [], allowedValues: [] }
const NO_VARIABLES = new Variables([], {})

/** Returns the function that evaluates validations, with their messages, and audit annotations. */
export function createValidationEvaluator(
  prepared: PreparedPolicy,
  view: RequestView,
  images: ImageLists,
  exemption: PartialExemption | undefined,
): Evaluator {
  const evaluate = createEvaluator(view, {
    isValidation: true,
    images,
    variables: prepared.policy.variables,
    exceptions: exemption?.variable,
    activate: (seen, toSeen) => {
      if (seen === view) return activationOf(prepared, view, images, exemption)
      const lists: Record<string, string[]> = Object.create(null)
      for (const [name, list] of Object.entries(images)) lists[name] = list.map(toSeen)
      return activationOf(prepared, seen, lists, exemption)
    },
  })
  if (!isImagePolicy(prepared.policy)) return evaluate
  return (program, options) => {
    const result = evaluate(program, options)
    const isText = result.kind === 'value' && typeof result.value === 'string'
    return isText ? { ...result, value: nameDigests(String(result.value), view) } : result
  }
}

/** Variables are evaluated at most once per pass: what waited for the host in one pass is asked again in the next. */
export function activationOf(
  prepared: PreparedPolicy,
  view: RequestView,
  images: ImageLists,
  exemption: PartialExemption | undefined,
): Activation {
  const { attestations } = prepared
  const exceptions = exemption?.variable ?? NO_EXCEPTIONS
  const attestors = prepared.attestors((): Activation => all)
  // The spread comes last: members after one make V8 build a new hidden class on every call.
  const all = {
    images,
    attestors,
    attestations,
    exceptions,
    variables: NO_VARIABLES,
    ...view.activation,
  }
  if (prepared.variables.length > 0) all.variables = new Variables(prepared.variables, all)
  return all
}

/** Every matched image that the request brings in must be pinned; the first that is not fails the policy before anything is looked up. */
function missingDigest(
  prepared: PreparedPolicy,
  view: RequestView,
  images: readonly string[],
): EvaluationResult | undefined {
  for (const image of images) {
    if (!isNewImage(prepared, view, image)) continue
    const known = hasDigest(view, image)
    if (known === true) continue
    if (known !== false) {
      return failure({ message: `failed to parse image reference ${image}: ${known.message}` })
    }
    const message = `image ${image} does not have a digest`
    return { status: 'fail', message, auditAnnotations: {}, images, image, isUnpinned: true }
  }
  return undefined
}

/**
 * A host that answers 0, without any lookup, for images outside the policy's
 * `matchImageReferences`.
 */
function matchedOnly(prepared: PreparedPolicy, view: RequestView, host: Host): Host {
  return (call) => {
    const [image] = call.args
    if (!COUNTS.has(call.name) || typeof image !== 'string') return host(call)
    const match = matchesImage(prepared, view, image)
    if (match.status === 'error') return { kind: 'error', message: match.message }
    return match.matched ? host(call) : { kind: 'value', value: 0 }
  }
}

/** State shared by the validations of one pass. */
class ValidationPass {
  readonly options: CaseOptions | undefined
  readonly #prepared: PreparedPolicy
  readonly #evaluator: Evaluator
  readonly #host: Host

  constructor(prepared: PreparedPolicy, evaluator: Evaluator, host: Host, options?: CaseOptions) {
    this.options = options
    this.#prepared = prepared
    this.#evaluator = evaluator
    this.#host = host
  }

  /**
   * The first `false` or error decides. Validations after a pending one still run, to queue their
   * host calls in the same pass, but cannot decide before it.
   */
  validations(): EvaluationResult {
    const budget = this.options?.budget ?? { limit: CEL_POLICY_COST, spent: 0 }
    let pending = false
    for (const [index, validation] of this.#prepared.validations.entries()) {
      const result = this.#evaluate(validation.program, budget)
      if (result.kind === 'value' && result.value === true) continue
      if (result.kind === 'error' && result.code === 'pending') {
        pending = true
        continue
      }
      if (pending) break
      const holds = result.kind === 'error' ? this.options?.guess?.() : false
      if (holds) continue
      if (result.kind === 'error' && holds === undefined)
        return {
          status: 'error',
          message: result.message,
          fault: result.fault,
          validationIndex: index,
        }
      return this.#failed(index, validation, budget)
    }
    if (pending) return { status: 'pending' }
    return { status: 'pass', message: 'success', auditAnnotations: {}, images: [] }
  }

  #failed(
    index: number,
    validation: PreparedPolicy['validations'][number],
    budget: Budget,
  ): EvaluationResult {
    const message = this.#message(validation, budget)
    if (message === undefined) return { status: 'pending' }
    return {
      status: 'fail',
      message: message === '' ? describeFailedValidation(index) : message,
      auditAnnotations: {},
      images: [],
      validationIndex: index,
      ...(message === '' && { hasDefaultMessage: true }),
    }
  }

  /** `messageExpression` takes the place of `message`, even when it fails; undefined while it waits for the host. */
  #message(
    { message, messageProgram }: PreparedPolicy['validations'][number],
    budget: Budget,
  ): string | undefined {
    if (messageProgram === undefined) return message ?? ''
    const result = this.#evaluate(messageProgram, budget)
    if (result.kind === 'error') {
      return result.code === 'pending'
        ? undefined
        : `failed to evaluate message expression: ${result.message}`
    }
    return typeof result.value === 'string'
      ? result.value
      : 'failed to convert message expression to string: the value is not a string'
  }

  auditAnnotations() {
    return evaluateAnnotations(this.#prepared, this.#evaluator, this.#host, this.options)
  }

  #evaluate(program: PlannedExpression, budget: Budget) {
    return this.#evaluator(program, {
      host: this.#host,
      budget,
      guess: this.options?.guess,
    })
  }
}

/** Kyverno's text for a failed validation that has no message. */
export function describeFailedValidation(index: number): string {
  return `CEL expression validation failed at index ${index}`
}

/** Kyverno's text for a policy that could not be evaluated to the end. */
export function failure({
  message,
  stage,
  fault,
}: Omit<EvaluationError, 'status'>): EvaluationError {
  return { status: 'error', message: `${POLICY_ERROR}: ${message}`, detail: message, stage, fault }
}
