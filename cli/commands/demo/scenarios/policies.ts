import { BUILDER, REVIEWED_POLICY } from '#cli/common/sample-policies/demo.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { createPod, listImages, withMetadata } from '../pod.ts'
import {
  admitted,
  check,
  denied,
  deniedAsUnsigned,
  findCall,
  pinned,
  type Scenario,
} from '../scenario.ts'

const UNTRUSTED_BUILDER = 'https://laptop.example.com/bob'

const mentionsSignature = (text: string) => text.includes('not signed by the release key')

function createProvenance(builder: string) {
  return {
    buildDefinition: { buildType: 'https://ci.example.com/container', externalParameters: {} },
    runDetails: { builder: { id: builder } },
  }
}

const notPinned = (tag: string) => check('not pinned', (got) => listImages(got.object)[0] === tag)

/** These scenarios show other actions, attestations, exceptions and ImagePolicyWebhook. */
export const POLICIES: readonly Scenario[] = [
  {
    name: 'audit',
    title: 'An Audit policy admits the image and records the failure',
    async *steps({ push }) {
      const image = await push('audited')
      const audited = check('failure in the audit log', ({ auditAnnotations }) =>
        Object.values(auditAnnotations).some(mentionsSignature),
      )
      yield {
        sent: `Pod with ${image.tagged}, unsigned, under validationActions: [Audit]`,
        object: createPod('audited', image.tagged),
        policy: 'signed-images-audit',
        expect: [admitted, audited],
      }
    },
  },
  {
    name: 'warn',
    title: 'A Warn policy admits the image with a warning',
    async *steps({ push }) {
      const image = await push('warned')
      yield {
        sent: `Pod with ${image.tagged}, unsigned, under validationActions: [Warn]`,
        object: createPod('warned', image.tagged),
        policy: 'signed-images-warn',
        expect: [admitted, check('user warned', (got) => got.warnings.some(mentionsSignature))],
      }
    },
  },
  {
    name: 'provenance',
    title: 'Provenance must name the trusted builder',
    async *steps({ push }) {
      const policy = 'built-images'
      const built = await push('built', { provenance: createProvenance(BUILDER) })
      const readsOnce = check(
        'validate fetches only the sealed provenance',
        (got) => findCall(got, 'validate')?.used.registry === 1,
      )
      yield {
        sent: `Pod with ${built.tagged}, whose provenance names ${BUILDER}`,
        object: createPod('built', built.tagged),
        policy,
        expect: [admitted, pinned(built), readsOnce],
      }
      const homemade = await push('homemade', { provenance: createProvenance(UNTRUSTED_BUILDER) })
      yield {
        sent: `Pod with ${homemade.tagged}, whose provenance names ${UNTRUSTED_BUILDER}`,
        object: createPod('homemade', homemade.tagged),
        policy,
        expect: [
          denied(`Policy ${policy} failed: built by ${UNTRUSTED_BUILDER}: ${homemade.pinned}`),
        ],
      }
      const unknown = await push('unknown')
      const reason = `no provenance by the release workflow: ${unknown.pinned}`
      yield {
        sent: `Pod with ${unknown.tagged}, without provenance`,
        object: createPod('unknown', unknown.tagged),
        policy,
        expect: [denied(`Policy ${policy} failed: ${reason}`)],
      }
    },
  },
  {
    name: 'exceptions',
    title: 'An exception exempts only the image or namespace that it names',
    async *steps({ push, registry }) {
      const policy = 'signed-images-exempt'
      const legacy = await push('legacy')
      yield {
        sent: `Pod with ${legacy.tagged}, unsigned, with an exception`,
        object: createPod('legacy', legacy.tagged),
        policy,
        expect: [admitted, notPinned(legacy.tagged)],
      }
      const other = await push('legacy-copy')
      yield {
        sent: `Pod with ${other.tagged}, unsigned, without an exception`,
        object: createPod('legacy-copy', other.tagged),
        policy,
        expect: [deniedAsUnsigned(other, policy)],
      }
      const target = { url: registry.url, repository: legacy.repository }
      const { digest } = await pushImage(target, { text: 'something else\n', tag: 'other' })
      const smuggled = { ...legacy, digest, pinned: `${legacy.tagged}@${digest}` }
      yield {
        sent: `Pod with ${smuggled.pinned}: the exempt tag with the digest of another image`,
        object: createPod('smuggled', smuggled.pinned),
        policy,
        expect: [deniedAsUnsigned(smuggled, policy)],
      }
      yield {
        sent: `Pod with ${other.tagged} in namespace lab, which is exempt from the policy`,
        object: withMetadata(createPod('lab', other.tagged), { namespace: 'lab' }),
        policy,
        expect: [admitted, notPinned(other.tagged)],
      }
    },
  },
  {
    name: 'image-review',
    title: 'ImagePolicyWebhook gets the same verdicts, including for init containers',
    async *steps({ push }) {
      const route = { policy: REVIEWED_POLICY, imageReview: true }
      const reviewed = check('2 images reviewed', ({ imageReviews: [review, ...others] }) => {
        const containers = review?.status !== undefined && review.spec.containers
        return others.length === 0 && Array.isArray(containers) && containers.length === 2
      })
      const good = await push('reviewed', { signer: 'release-key' })
      yield {
        sent: `Pod with ${good.tagged}, signed, in a container and an init container`,
        object: createPod('reviewed', good.tagged, good.tagged),
        ...route,
        expect: [admitted, pinned(good), reviewed],
      }
      const bad = await push('unreviewed')
      const reason = `Policy ${REVIEWED_POLICY} failed: not signed by the release key: ${bad.pinned}`
      const prefix =
        'pods "reviewed" is forbidden: image policy webhook backend denied one or more images: '
      yield {
        sent: `Pod with ${good.tagged} and an init container with ${bad.tagged}, unsigned`,
        object: createPod('reviewed', good.tagged, bad.tagged),
        ...route,
        expect: [denied(reason, prefix), reviewed],
      }
    },
  },
]
