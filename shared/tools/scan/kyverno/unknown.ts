import type { AdmissionRequest } from '../../../admission/types.ts'
import type { HostAnswer, HostCall } from '../../../cel/types.ts'
import { CallCache } from '../../../engine/host-calls/call-cache.ts'
import type { Pass } from '../../../engine/host-calls/types.ts'
import type { AdmissionError, ErrorCode } from '../../../errors.ts'
import { IMAGE_CALLS, PLATFORMS_CALL, TAG_CALL } from '../../../policy/host-functions.ts'
import { createView, type RequestView } from '../../../policy/request-view.ts'
import { type CompiledPolicy, isImagePolicy } from '../../../policy/types.ts'
import { FactSet } from '../../../seal/facts.ts'
import type { ScanRun } from './types.ts'

export const NO_REGISTRY =
  'it needs the registry; use --verify-images, or --registry FOLDER for a recording'
const NO_HTTP =
  'it calls an HTTP service; use --verify-images, with its host in http.allow of the config'
const NO_LOGIN = 'if the config has no login for that registry, run `docker login`'
const NO_KEY =
  'if you have no access to the key, check with `kubectl apply --dry-run=server` instead, or ask its owner for the right to read the public key, which cannot sign'

/** The last two are about a key service's login, since a scan goes on without that of a registry. */
const KEY_ERRORS: readonly ErrorCode[] = [
  'KMS_REFUSED',
  'KMS_UNAVAILABLE',
  'CONFIG_INVALID',
  'SECRET_UNAVAILABLE',
]

/** Calls that give a ValidatingPolicy another result when the object is applied than in the scan. */
const AT_ADMISSION = new Map([
  ['time.now', 'it depends on the time at which the object is applied'],
  ['random', 'it depends on a random value'],
])

/** Something that a cluster would have known, and the scan does not. */
export interface UnknownReason {
  message: string
  image?: string | undefined
  /**
   * True if evaluation continued with a placeholder. Other unknowns enter it as errors, which CEL
   * drops only where they cannot change the result.
   */
  isGuess?: boolean
}

/** The result of some evaluation, and what it read from outside the manifest. */
export interface Watched<T> {
  value: T
  unknownReasons: UnknownReason[]
  calls: { call: HostCall; answer: HostAnswer }[]
}

/** True if the first argument of the call is an image. */
export function isAboutImage({ name }: HostCall): boolean {
  return IMAGE_CALLS.has(name)
}

/** Most people who scan lack the logins that the functions have. */
function withAdvice(message: string, causes: readonly AdmissionError[] = []): string {
  if (causes.some(({ code }) => code === 'REGISTRY_UNAUTHORIZED')) return `${message}; ${NO_LOGIN}`
  const lacksKey = causes.some(({ code }) => KEY_ERRORS.includes(code))
  return lacksKey ? `${message}; ${NO_KEY}` : message
}

export function describeMissingNamespace(name = ''): string {
  return `it depends on namespace ${name}; give its Namespace`
}

/**
 * A call cache that separates gaps in the scan's input from errors that a cluster would get too.
 */
export class ScanCallCache extends CallCache {
  readonly #run: ScanRun
  #seen: Omit<Watched<never>, 'value'> = { unknownReasons: [], calls: [] }

  constructor(run: ScanRun) {
    super(new FactSet(), { isSealed: () => false })
    this.#run = run
  }

  /** Calls must not overlap. */
  async watch<T>(work: () => T | Promise<T>): Promise<Watched<T>> {
    this.#seen = { unknownReasons: [], calls: [] }
    const watched = { value: await work(), ...this.#seen }
    this.#seen = { unknownReasons: [], calls: [] }
    return watched
  }

  /**
   * Returns a view that records an unknown reason when a placeholder or unknown Namespace is read.
   */
  viewOf(request: AdmissionRequest, before?: RequestView): RequestView {
    const view = createView(request, before)
    const activation = { ...view.activation, ...this.#watched(view) }
    const { namespaceObject } = activation
    activation.namespaceObject = () => {
      if (view.namespace.state.status === 'unknown')
        this.#seen.unknownReasons.push({ message: describeMissingNamespace(request.namespace) })
      return typeof namespaceObject === 'function' ? namespaceObject() : namespaceObject
    }
    return { ...view, activation, derive: (...call) => this.viewOf(...call) }
  }

  /** Only expressions get the watched values, because the engine itself reads the whole request. */
  #watched({ request, activation }: RequestView): RequestView['activation'] {
    const { asked } = this.#run
    const stored = asked.isOldKnown === false ? asked.request.oldObject : request.oldObject
    const plain = { ...asked.request, object: request.object, oldObject: stored }
    const markUnknown = (message: string) =>
      this.#seen.unknownReasons.push({ message, isGuess: true })
    const { object, oldObject, user, options } = asked.watch?.(plain, markUnknown) ?? plain
    return {
      object,
      oldObject,
      request: {
        ...Object(activation.request),
        object,
        oldObject,
        userInfo: user,
        ...(options && { options }),
      },
    }
  }

  override answer(policy: CompiledPolicy, call: HostCall, pass: Pass): HostAnswer {
    const image = isAboutImage(call) ? String(call.args[0]) : undefined
    // Whatever digest mutate adds to a tag, it is the one that the tag means.
    if (call.name === TAG_CALL && this.#run.unresolved.has(image ?? ''))
      return { kind: 'value', value: true }
    const unasked = this.#whyUncalled(policy, call, image)
    const answer: HostAnswer =
      unasked === undefined ? super.answer(policy, call, pass) : { kind: 'error', message: unasked }
    // The expression's own call follows, and reports the same gap.
    if (call.name === PLATFORMS_CALL) return answer
    const { unknownReasons, calls } = this.#seen
    calls.push({ call, answer })
    if (answer.kind === 'error' && (unasked !== undefined || this.#isUnanswered(call, image))) {
      unknownReasons.push({
        message: image ? withAdvice(answer.message, answer.causes) : answer.message,
        image,
      })
    }
    return answer
  }

  #whyUncalled(
    policy: CompiledPolicy,
    { name }: HostCall,
    image: string | undefined,
  ): string | undefined {
    const { services } = this.#run.settings
    if (image !== undefined) return services ? this.#run.unresolved.get(image) : NO_REGISTRY
    if (!isImagePolicy(policy) && AT_ADMISSION.has(name)) return AT_ADMISSION.get(name)
    return name.startsWith('http.') && services?.http === undefined ? NO_HTTP : undefined
  }

  #isUnanswered({ name }: HostCall, image: string | undefined): boolean {
    if (image !== undefined) return this.#run.resolver.isInconclusive
    if (name.startsWith('resource.')) return !this.#run.asked.context.cluster.isComplete
    return name.startsWith('http.')
  }
}
