import type { ChainStage, WebhookCall } from '#cli/emulators/apiserver/calls.ts'
import type { Admission } from '#cli/emulators/apiserver/server.ts'
import { type DemoImage, pinnedReference } from './images.ts'
import { imagesOf } from './pod.ts'
import { type DemoAdmission, type Stage, VALIDATING } from './stage.ts'

/** One or more submissions to the API server, each with assertions on its outcome. */
export interface Scenario {
  /** For `--scenario`. */
  name: string
  title: string
  run: (stage: Stage) => Promise<readonly Act[]>
}

/** One submission and its outcome. */
export interface Act {
  /** A human-readable description of the submission. */
  sent: string
  admission: DemoAdmission
  checks: readonly Assertion[]
}

/** An expectation about an admission, and whether it holds. */
export interface Assertion {
  what: string
  holds: boolean
}

export interface Played {
  name: string
  title: string
  /** True when every check of every act holds. */
  ok: boolean
  acts: readonly Act[]
  ms: number
}

/** Plays one scenario. */
export async function play(scenario: Scenario, stage: Stage): Promise<Played> {
  const { name, title } = scenario
  const started = performance.now()
  const acts = await scenario.run(stage)
  const ok = acts.every(({ checks }) => checks.every(({ holds }) => holds))
  return { name, title, ok, acts, ms: performance.now() - started }
}

/** Asserts that the submission was admitted. */
export function admitted(admission: Admission): Assertion {
  return { what: 'admitted', holds: admission.allowed }
}

/** Asserts that the stored image is the user's reference with exactly this digest appended. */
export function pinned(admission: Admission, image: DemoImage): Assertion {
  const [stored] = imagesOf(admission.object)
  return { what: 'pinned to the digest', holds: stored === pinnedReference(image) }
}

/** Asserts that the validating webhook denied the submission with this message or pattern. */
export function denied(admission: Admission, message: string | RegExp): Assertion {
  const prefix = `admission webhook "${VALIDATING}" denied the request: `
  const said = admission.message.slice(prefix.length)
  const right = typeof message === 'string' ? said === message : message.test(said)
  const holds = !admission.allowed && admission.message.startsWith(prefix) && right
  return {
    what: holds ? 'denied for the right reason' : `expected a denial with ${message}`,
    holds,
  }
}

/** Asserts that the review plugin denied the submission with this reason from its backend. */
export function deniedByReview(
  { allowed, message, imageReviews }: Admission,
  reason: string,
): Assertion {
  const said = message.replace(/^pods ".*?" is forbidden: /, '')
  const wanted = `image policy webhook backend denied one or more images: ${reason}`
  const holds = !allowed && imageReviews.length === 1 && said === wanted
  return { what: holds ? 'denied for the right reason' : `expected a denial with ${reason}`, holds }
}

/** Asserts that the image review listed `count` images and was answered. */
export function reviewedImages({ imageReviews: [review] }: Admission, count: number): Assertion {
  const asked = review?.spec.containers
  const holds = review?.status !== undefined && Array.isArray(asked) && asked.length === count
  return { what: `asked about ${count} images`, holds }
}

/** The denial message of `signed-images` for this image. */
export function unsigned(image: DemoImage): string {
  return `Policy signed-images failed: not signed by the release key: ${pinnedReference(image)}`
}

/** The denial message of `signed-images-keyless` for this image. */
export function unsignedByWorkflow(image: DemoImage): string {
  return `Policy signed-images-keyless failed: not signed by the release workflow: ${pinnedReference(image)}`
}

/** Asserts that this phase made no registry or KMS request. */
export function offline(admission: Admission, phase: ChainStage): Assertion {
  const { used } = callOf(admission, phase) ?? { used: { missing: 1 } }
  const holds = Object.values(used).every((count) => count === 0)
  return { what: `${phase}: 0 registry and 0 KMS requests`, holds }
}

/** Asserts that validate opened the seal and made no registry request. */
export function sealAccepted(admission: DemoAdmission): Assertion {
  const requests = callOf(admission, 'validate')?.used.registry
  return { what: 'the seal counts', holds: admission.seal === 'open' && requests === 0 }
}

/** Asserts that validate refused the seal and queried the registry itself. */
export function sealRefused(admission: DemoAdmission): Assertion {
  const requests = callOf(admission, 'validate')?.used.registry ?? 0
  const refused = admission.seal?.startsWith('refused: ') ?? false
  return { what: 'the seal is refused, the image verified live', holds: refused && requests > 0 }
}

/** Asserts that validate queried the registry, so no seal covered this image. */
export function verifiedLive(admission: Admission): Assertion {
  const requests = callOf(admission, 'validate')?.used.registry ?? 0
  return { what: 'the image is verified live', holds: requests > 0 }
}

/** Asserts that every webhook call took less than `ms`. */
export function within(admission: Admission, ms: number): Assertion {
  return { what: `answered within ${ms} ms`, holds: admission.calls.every((call) => call.ms < ms) }
}

/** The first call of a phase. */
export function callOf(admission: Admission, phase: ChainStage): WebhookCall | undefined {
  return admission.calls.find((call) => call.phase === phase)
}
