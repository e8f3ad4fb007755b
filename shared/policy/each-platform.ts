import type { Host, HostCall } from '../cel/types.ts'
import { CONTENT_CALLS, COUNTS, PLATFORMS_CALL } from './host-functions.ts'
import type { PlatformList } from './platforms.ts'

/** The different platforms of one object's images. Each costs an evaluation, and Go has about 50. */
export const MAX_PLATFORM_NAMES = 64
export const TOO_MANY_PLATFORMS = `the images have more than ${MAX_PLATFORM_NAMES} different platforms`

/**
 * Evaluates a policy once for each platform that any of its images has, since a Pod's images run on
 * one node. An image without that platform takes part with its first one. A failure outranks an
 * error, because no other answer could undo it.
 */
export function evaluateEachPlatform<Result extends { status: string }>(
  run: (host: Host) => Result,
  host: Host,
  fail: (message: string) => Result,
): Result {
  // A policy can take its images from anywhere, so only its calls tell which platforms there are.
  const names: string[] = []
  const [exact, mixed]: [Result[], Result[]] = [[], []]
  let refusal: string | undefined
  for (let at = 0; at === 0 || at < names.length; at++) {
    let results = exact
    const result = run((call) => {
      if (!dependsOnPlatform(call)) return host(call)
      // Without the list, the call itself is pending or fails.
      const answer = host({ name: PLATFORMS_CALL, args: call.args.slice(0, 1) })
      const list = answer.kind === 'value' ? (answer.value as PlatformList) : []
      if (typeof list === 'string') {
        refusal = `an image cannot be verified for each platform: ${list}`
        return { kind: 'error', message: refusal }
      }
      for (const { name } of list) if (!names.includes(name)) names.push(name)
      if (!list.some(({ name }) => name === names[at])) results = mixed
      return host({ ...call, platform: names[at] ?? '' })
    })
    if (names.length > MAX_PLATFORM_NAMES) return fail(TOO_MANY_PLATFORMS)
    const isBad = result.status === 'fail' || result.status === 'error'
    results.push(isBad ? { ...result, platform: names[at] } : result)
  }
  // A platform that all images have is the better one to name.
  const rank = ({ status }: Result) => ['pending', 'fail', 'error', 'pass'].indexOf(status)
  const worst = [...exact, ...mixed].reduce((a, b) => (rank(b) < rank(a) ? b : a))
  return refusal === undefined || worst.status === 'pending' ? worst : fail(refusal)
}

function dependsOnPlatform({ name }: HostCall): boolean {
  return COUNTS.has(name) || CONTENT_CALLS.has(name)
}
