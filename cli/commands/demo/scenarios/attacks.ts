import { OUTCOMES_ANNOTATION, SEAL_ANNOTATION } from '#shared/seal/annotation.ts'
import type { Environment } from '../environment.ts'
import { createPod, getAnnotations, withImage, withMetadata } from '../pod.ts'
import {
  admitted,
  check,
  denied,
  deniedAsUnsigned,
  type Scenario,
  sealAccepted,
  sealRejected,
  verifiedAgain,
} from '../scenario.ts'
import { backdate, forgePod, type SealedPod } from '../seals.ts'

/**
 * Replays run with empty caches and without the mutating webhook, which would overwrite the
 * annotations. Only the seal could then get the image admitted.
 */
const VALIDATE_ONLY = { cold: true, mutating: false }

/** This is longer than a seal's lifetime plus the allowed clock skew. */
const EXPIRED_MS = 130_000

/** These attacks need a user who can create Pods, read other Pods, or run a later webhook. */
export const ATTACKS: readonly Scenario[] = [
  {
    name: 'forged-outcome',
    title: 'A forged seal and outcome annotation are rejected',
    async *steps(env) {
      const image = await env.push('forged')
      const pod = forgePod('forged', image, await admitPod(env, 'forged-from'))
      const replaced = check('mutate replaced both annotations', ({ object }) =>
        [OUTCOMES_ANNOTATION, SEAL_ANNOTATION].every(
          (key) => getAnnotations(pod)[key] !== getAnnotations(object)[key],
        ),
      )
      yield {
        sent: 'Pod with an unsigned image, a passing outcome, and a seal made with another key',
        object: pod,
        expect: [deniedAsUnsigned(image), replaced],
      }
      yield {
        sent: 'the same Pod in a cluster without the mutating webhook',
        object: pod,
        ...VALIDATE_ONLY,
        expect: [deniedAsUnsigned(image), sealRejected, verifiedAgain],
      }
    },
  },
  {
    name: 'replay-image',
    title: 'A seal does not cover another image',
    async *steps(env) {
      const { pod } = await admitPod(env, 'replay-image')
      const image = await env.push('stowaway')
      yield {
        sent: 'a copy of an admitted Pod and its seal, with an unsigned image',
        object: withImage(pod, image.pinned),
        ...VALIDATE_ONLY,
        expect: [deniedAsUnsigned(image), verifiedAgain],
      }
    },
  },
  {
    name: 'replay-namespace',
    title: 'A seal is rejected in another namespace',
    async *steps(env) {
      const { pod, image } = await admitThenUnsign(env, 'replay-namespace')
      yield {
        sent: 'for comparison, a copy of an admitted Pod whose signature was just deleted',
        object: pod,
        ...VALIDATE_ONLY,
        expect: [admitted, sealAccepted],
      }
      yield {
        sent: 'the same Pod and seal in namespace payments',
        object: withMetadata(pod, { namespace: 'payments' }),
        ...VALIDATE_ONLY,
        expect: [deniedAsUnsigned(image), sealRejected, verifiedAgain],
      }
    },
  },
  {
    name: 'replay-cluster',
    title: 'A seal is rejected in another cluster',
    async *steps(env) {
      const { pod, image } = await admitThenUnsign(env, 'replay-cluster')
      yield {
        sent: 'a Pod sealed in prod-eu and sent to prod-us; its signature was just deleted',
        object: pod,
        ...VALIDATE_ONLY,
        cluster: 'prod-us',
        expect: [deniedAsUnsigned(image), sealRejected, verifiedAgain],
      }
    },
  },
  {
    name: 'replay-expired',
    title: 'An expired seal is rejected',
    async *steps(env) {
      const { pod, image } = await admitThenUnsign(env, 'replay-expired')
      yield {
        sent: 'a Pod sealed 130 seconds ago; its signature was deleted since',
        object: await backdate(pod, EXPIRED_MS, env.keyRing),
        ...VALIDATE_ONLY,
        expect: [deniedAsUnsigned(image), sealRejected, verifiedAgain],
      }
    },
  },
  {
    name: 'swapped',
    title: 'An image swapped in by a later webhook is denied',
    async *steps({ push }) {
      const good = await push('swapped', { signer: 'release-key' })
      const bad = await push('swapped-in')
      const pod = createPod('swapped', good.tagged)
      yield {
        sent: `Pod with ${good.tagged}, signed; a later webhook replaces it with ${bad.pinned}`,
        object: pod,
        later: [(object) => withImage(object, bad.pinned)],
        expect: [deniedAsUnsigned(bad), verifiedAgain],
      }
      yield {
        sent: 'the same, but replaced with an image by tag',
        object: pod,
        later: [(object) => withImage(object, bad.tagged)],
        expect: [denied(`Policy signed-images failed: image ${bad.tagged} does not have a digest`)],
      }
      yield {
        sent: 'the same with reinvocationPolicy: IfNeeded, so that mutate sees the new image',
        object: pod,
        later: [(object) => withImage(object, bad.tagged)],
        reinvocation: 'IfNeeded',
        expect: [deniedAsUnsigned(bad)],
      }
    },
  },
  {
    name: 'tampered',
    title: 'A manifest that does not match its digest is denied',
    async *steps({ push, registry }) {
      const image = await push('tampered', { signer: 'release-key' })
      const manifest = new RegExp(`manifests/${image.digest}$`)
      const restore = registry.failures.add({ kind: 'wrong-bytes' }, { on: manifest })
      yield {
        sent: `Pod with ${image.pinned}, signed, but the registry serves other bytes`,
        object: createPod('tampered', image.pinned),
        cold: true,
        expect: [denied(/hashes to sha256:/)],
      }
      restore()
    },
  },
]

/** Admits a Pod with a signed image and returns it as stored. */
async function admitPod({ push, submit }: Environment, name: string): Promise<SealedPod> {
  const image = await push(name, { signer: 'release-key' })
  const pod = createPod(name, image.tagged)
  return { pod: (await submit(pod)).object ?? pod, image }
}

/** Admits a Pod and deletes its image's signature, so that only the seal proves it. */
async function admitThenUnsign(env: Environment, name: string): Promise<SealedPod> {
  const sealed = await admitPod(env, name)
  env.deleteSignature(sealed.image)
  return sealed
}
