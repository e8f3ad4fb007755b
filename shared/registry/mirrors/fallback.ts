import { AdmissionError, toAdmissionError } from '../../errors.ts'
import { formatRepository, type Repository } from '../types.ts'
import type { Route } from './rules.ts'

/**
 * How long a mirror is waited for before the next source is asked as well, milliseconds. A call's
 * own timeout would leave the origin no time, and a cache that is filling must not be given up.
 */
const MIRROR_HEAD_START_MS = 1000

export interface FallbackOptions {
  /** Default `MIRROR_HEAD_START_MS`. */
  headStartMs?: number
  /** Told when a mirror fails or is slow, which a fallback would otherwise hide. */
  onFailure(host: string, reason: string): void
}

/** One question for the sources of a route. */
export interface Question<T> {
  /**
   * Asks a mirror, and throws unless it has the answer, since the origin may have what a mirror
   * lacks. Calling `askNext` starts the next source without waiting for this one.
   */
  atMirror(mirror: Repository, askNext: () => void): Promise<T>
  atOrigin(): Promise<T>
}

/** Asks mirrors in order and then the origin, for one request. */
export class Fallback {
  readonly #options: FallbackOptions
  /** The hosts that have used up a head start in this request, and get no other. */
  readonly #slow = new Set<string>()

  constructor(options: FallbackOptions) {
    this.#options = options
  }

  /**
   * The first answer. Without one it throws what each source said, which is `REGISTRY_NOT_FOUND`
   * only if all of them lack the content.
   */
  ask<T>(route: Route, question: Question<T>): Promise<T> {
    const { mirrors } = route
    const { headStartMs = MIRROR_HEAD_START_MS, onFailure } = this.#options
    const errors: AdmissionError[] = []
    let [started, failed, isAnswered] = [0, 0, false]
    let timer: ReturnType<typeof setTimeout> | undefined
    return new Promise((resolve, reject) => {
      const startNext = () => {
        clearTimeout(timer)
        const at = started++
        const mirror = mirrors[at]
        const askNext = () => {
          if (mirror && !isAnswered && at === started - 1) startNext()
        }
        const answer = mirror
          ? question.atMirror(mirror, askNext)
          : askOrigin(route, question.atOrigin)
        if (mirror !== undefined) {
          const { host } = mirror
          const passOver = () => {
            this.#slow.add(host)
            onFailure(host, `${formatRepository(mirror)}: no answer in ${headStartMs} ms`)
            startNext()
          }
          timer = setTimeout(passOver, this.#slow.has(host) ? 0 : headStartMs)
        }
        const succeed = (value: T) => {
          isAnswered = true
          clearTimeout(timer)
          resolve(value)
        }
        answer.then(succeed, (thrown: unknown) => {
          if (isAnswered) return
          const error = toAdmissionError(thrown, 'reading a registry')
          errors[at] = error
          if (mirror && isFailure(error)) onFailure(mirror.host, error.message)
          askNext()
          if (++failed > mirrors.length)
            reject(combine(errors[mirrors.length] ?? error, mirrors, errors))
        })
      }
      startNext()
    })
  }
}

/** Asks the origin, or throws `REGISTRY_FORBIDDEN_ADDRESS` if the config rules that out. */
async function askOrigin<T>(route: Route, ask: () => Promise<T>): Promise<T> {
  if (route.askOrigin) return ask()
  const message = `${formatRepository(route.origin)} was not asked, because its entry in registries.mirrors has askOrigin: false`
  throw new AdmissionError('REGISTRY_FORBIDDEN_ADDRESS', message)
}

/** A mirror that lacks something is in order, and so is one whose caller's key service is down. */
function isFailure({ code }: AdmissionError): boolean {
  return code.startsWith('REGISTRY_') && code !== 'REGISTRY_NOT_FOUND'
}

/** The origin's error leads, unless it lacks what a failing mirror may have. */
function combine(
  origin: AdmissionError,
  mirrors: readonly Repository[],
  errors: readonly AdmissionError[],
): AdmissionError {
  const failing = errors.findIndex(({ code }) => code !== 'REGISTRY_NOT_FOUND')
  const [mirror, cause] = [mirrors[failing], errors[failing]]
  if (origin.code === 'REGISTRY_NOT_FOUND' && mirror && cause) {
    const message = `mirror ${mirror.host}: ${cause.message}; at the origin: ${origin.message}`
    return new AdmissionError(cause.code, message, { cause, mirror: mirror.host, others: [origin] })
  }
  const others = mirrors.flatMap(({ host }, at) => {
    const message = errors[at]?.message
    return message === origin.message ? [] : `mirror ${host}: ${message}`
  })
  return origin.append(others, origin.code, {
    others: errors.slice(0, mirrors.length),
  })
}
