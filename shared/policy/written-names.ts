import type { Activation, EvaluateOptions } from '../cel/run/frame.ts'
import type { Host } from '../cel/types.ts'
import { isPinned, withoutDigest } from '../image/pin.ts'
import { type JsonObject, type JsonValue, mapStrings, stringifyJson } from '../json.ts'
import { type DigestUse, findDigestUse } from './digest-use.ts'
import { IMAGE_CALLS } from './host-functions.ts'
import { createView, type RequestView, remember } from './request-view.ts'
import type { CompiledPolicy, PlannedExpression } from './types.ts'

// An expression sees an image as its sender wrote it, without the digest that mutate has added. It
// sees that digest if it spells it out, or has looked up a list that does. A function that asks a
// registry always gets the digest.

type Result = ReturnType<PlannedExpression['evaluate']>

export type Evaluator = (program: PlannedExpression, options: EvaluateOptions) => Result

export interface Scope {
  /** Makes the variables of the expressions from the request, and the names, that they may see. */
  activate(seen: RequestView, toSeen: (image: string) => string): Activation
  variables?: CompiledPolicy['variables']
  /** The lists of the variable `images`, with their digests. */
  images?: Readonly<Record<string, readonly string[]>>
  /** The values of the variable `exceptions`. */
  exceptions?: Readonly<Record<string, readonly string[]>> | undefined
  /**
   * A validation that tests for any digest sees ours, since it may count on mutate to add one. A
   * condition does not, or `!image.contains('@')` would end its policy.
   */
  isValidation?: boolean
}

/** Returns the function that evaluates one group of expressions, which share their variables. */
export function createEvaluator(view: RequestView, scope: Scope): Evaluator {
  if (view.request.addedDigests?.length) {
    const evaluator = new HidingEvaluator(view, scope)
    return (program, options) => evaluator.evaluate(program, options)
  }
  const activation = scope.activate(view, (image) => image)
  return (program, options) => program.evaluate(activation, options)
}

/** The request without the digests of these images, which the old object loses too. */
export function hideDigests(view: RequestView, hidden: readonly string[]): RequestView {
  if (hidden.length === 0) return view
  return remember(hideDigests, view, hidden.join(' '), () => {
    const { addedDigests: _, ...request } = view.request
    const hide = (object: JsonObject | null) => object && mapStrings(object, toWritten(hidden))
    const objects = { object: hide(request.object), oldObject: hide(request.oldObject) }
    return (view.derive ?? createView)(Object.assign(request, objects), view)
  })
}

function toWritten(hidden: readonly string[]) {
  return (text: string) => (hidden.includes(text) ? withoutDigest(text) : text)
}

/** The end of a name may be followed by punctuation. */
const NAME = /\w[\w./:@-]*\w/g

/** Gives the images in a text their digests back, so that it says which builds were verified. */
export function nameDigests(text: string, { request }: RequestView): string {
  const { addedDigests: added = [] } = request
  if (added.length === 0) return text
  return text.replace(NAME, (name) => added.find((image) => withoutDigest(image) === name) ?? name)
}

/** The request in which all digests count as written. The Pods of a pinned template are sent so. */
export function showDigests(view: RequestView): RequestView {
  const { addedDigests: _, ...request } = view.request
  return createView(request, view)
}

/** What the host calls of some evaluations have shown. */
interface Calls {
  lists: JsonValue[]
  /** The most images that one name has stood for. */
  choices: number
  /** A registry was asked about a tag that the object does not have, such as a rewritten one. */
  hasOtherTag: boolean
}

const createCalls = (): Calls => ({ lists: [], choices: 1, hasOtherTag: false })

class HidingEvaluator {
  readonly #view: RequestView
  readonly #scope: Scope
  readonly #activations = new Map<string, Activation>()
  /** A variable calls the host only once, so this is about all expressions so far. */
  readonly #calls = createCalls()

  constructor(view: RequestView, scope: Scope) {
    this.#view = view
    this.#scope = scope
  }

  evaluate(program: PlannedExpression, options: EvaluateOptions): Result {
    const use = findDigestUse(program.checked, this.#scope.variables)
    const calls = this.#calls
    let hidden = this.#listHidden(use)
    let result = this.#run(program, options, hidden)
    if (!use.callsHost) return result
    if (hidden.some((image) => isListed(image, calls.lists))) {
      // Variables of its own tell which of the lists this expression reads.
      const own = createCalls()
      const host = options.host && this.#wrap(options.host, hidden, 0, own)
      program.evaluate(this.#activate(hidden), { ...options, ...(host && { host }) })
      hidden = hidden.filter((image) => !isListed(image, own.lists))
      result = this.#run(program, options, hidden)
    }
    const holds = () => hidden.length > 0 && result.kind === 'value' && result.value === true
    for (let choice = 1; choice < calls.choices && holds(); choice++)
      result = this.#run(program, options, hidden, choice)
    // A name that is made from a written one has no digest, and so says nothing of what runs.
    return calls.hasOtherTag && holds() ? this.#run(program, options, []) : result
  }

  #listHidden({ testsAny, spelled, identifiers }: DigestUse): readonly string[] {
    const { request, namespace } = this.#view
    if (testsAny && this.#scope.isValidation) return []
    const { state } = namespace
    const lists = [
      identifiers.has('exceptions') && Object.values(this.#scope.exceptions ?? {}).join(),
      identifiers.has('namespaceObject') && state.status === 'known' && state.object,
    ]
    return (request.addedDigests ?? []).filter(
      (image) =>
        !spelled.some((digest) => image.includes(`@sha256:${digest}`)) && !isListed(image, lists),
    )
  }

  #run(
    program: PlannedExpression,
    options: EvaluateOptions,
    hidden: readonly string[],
    choice = 0,
  ): Result {
    const key = `${choice} ${hidden.join(' ')}`
    const activation = this.#activations.get(key) ?? this.#activate(hidden)
    this.#activations.set(key, activation)
    if (options.host === undefined || hidden.length === 0)
      return program.evaluate(activation, options)
    const host = this.#wrap(options.host, hidden, choice, this.#calls)
    return program.evaluate(activation, Object.assign({}, options, { host }))
  }

  #activate(hidden: readonly string[]): Activation {
    return this.#scope.activate(hideDigests(this.#view, hidden), toWritten(hidden))
  }

  /** Two containers may have one tag with different digests. `choice` says which of them is meant. */
  #wrap(host: Host, hidden: readonly string[], choice: number, calls: Calls): Host {
    return (call) => {
      const [name, ...rest] = call.args
      if (!IMAGE_CALLS.has(call.name) || typeof name !== 'string') {
        const answer = host(call)
        if (answer.kind === 'value') calls.lists.push(answer.value)
        return answer
      }
      const images = this.#listImagesNamed(name, hidden)
      calls.choices = Math.max(calls.choices, images.length)
      calls.hasOtherTag ||= images.length === 0 && !isPinned(name)
      return host({ ...call, args: [images[choice] ?? images[0] ?? name, ...rest] })
    }
  }

  /** The request's images that an expression sees under this name. */
  #listImagesNamed(name: string, hidden: readonly string[]): string[] {
    const { extraction } = this.#view
    const images = hidden.filter((image) => withoutDigest(image) === name)
    const isTagToo =
      (extraction.status === 'ok' && extraction.found.images.some(({ image }) => image === name)) ||
      Object.values(this.#scope.images ?? {}).some((list) => list.includes(name))
    return isTagToo ? [...images, name] : images
  }
}

/** A list may have a digest in the short form that Docker shows, so only that many digits are compared. */
const SHORT_DIGEST = /(?<![0-9a-f])[0-9a-f]{12}/g

/** A policy is evaluated several times for one request, and a list can be long. */
const digestsByList = new WeakMap<object, ReadonlySet<string>>()

function isListed(image: string, lists: readonly JsonValue[]): boolean {
  const [digest = ''] = image.slice(image.lastIndexOf(':')).match(SHORT_DIGEST) ?? []
  return lists.some((list) => {
    if (list === null || typeof list !== 'object') return String(list).includes(digest)
    const digests = digestsByList.get(list) ?? new Set(stringifyJson(list).match(SHORT_DIGEST))
    digestsByList.set(list, digests)
    return digests.has(digest)
  })
}
