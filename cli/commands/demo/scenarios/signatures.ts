import { SUBJECT } from '#cli/emulators/sigstore/authority.ts'
import { objectAt } from '#shared/json/fields.ts'
import { OTHER_WORKFLOW } from '../images.ts'
import { createPod, withMetadata } from '../pod.ts'
import {
  admitted,
  check,
  denied,
  deniedAsUnsigned,
  findCall,
  pinned,
  type Scenario,
  sealAccepted,
} from '../scenario.ts'

/** These scenarios show normal operation: signed images are admitted and others are denied. */
export const SIGNATURES: readonly Scenario[] = [
  {
    name: 'signed',
    title: 'A signed image is admitted and pinned to its digest',
    async *steps({ push }) {
      const image = await push('api', { signer: 'release-key' })
      yield {
        sent: `Pod with ${image.tagged}, signed with the release key in KMS`,
        object: createPod('api', image.tagged),
        expect: [admitted, pinned(image)],
      }
    },
  },
  {
    name: 'unsigned',
    title: 'An unsigned image is denied',
    async *steps({ push }) {
      const image = await push('unsigned')
      yield {
        sent: `Pod with ${image.tagged}, unsigned`,
        object: createPod('unsigned', image.tagged),
        expect: [deniedAsUnsigned(image)],
      }
    },
  },
  {
    name: 'wrong-key',
    title: 'An image signed with another key is denied',
    async *steps({ push }) {
      const image = await push('foreign', { signer: 'other-key' })
      yield {
        sent: `Pod with ${image.tagged}, signed with another key`,
        object: createPod('foreign', image.tagged),
        expect: [deniedAsUnsigned(image)],
      }
    },
  },
  {
    name: 'bundle',
    title: 'A signature in a Sigstore bundle is accepted',
    async *steps({ push }) {
      const image = await push('bundled', { signer: 'release-key', bundle: true })
      yield {
        sent: `Pod with ${image.tagged}, with a Sigstore bundle as an OCI referrer`,
        object: createPod('bundled', image.tagged),
        expect: [admitted, pinned(image)],
      }
    },
  },
  {
    name: 'keyless',
    title: 'A keyless signature by the release workflow is accepted',
    async *steps({ push }) {
      for (const bundle of [false, true]) {
        const name = bundle ? 'workflow-bundle' : 'workflow'
        const image = await push(name, { signer: 'workflow', bundle })
        yield {
          sent: `Pod with ${image.tagged}, signed by ${SUBJECT} in the format of cosign ${bundle ? 3 : 2}`,
          object: createPod(name, image.tagged),
          policy: 'signed-images-keyless',
          expect: [admitted, pinned(image)],
        }
      }
    },
  },
  {
    name: 'wrong-identity',
    title: 'A keyless policy denies another workflow, and a key',
    async *steps({ push }) {
      const policy = 'signed-images-keyless'
      for (const [image, signer] of [
        [await push('tested', { signer: 'other-workflow', bundle: true }), OTHER_WORKFLOW],
        [await push('keyed', { signer: 'release-key' }), 'the release key'],
      ] as const) {
        const reason = `not signed by the release workflow: ${image.pinned}`
        yield {
          sent: `Pod with ${image.tagged}, signed by ${signer}`,
          object: createPod('foreign', image.tagged),
          policy,
          expect: [denied(`Policy ${policy} failed: ${reason}`)],
        }
      }
    },
  },
  {
    name: 'sealed',
    title: 'With a valid seal, validate makes no network request',
    async *steps({ push, submit }) {
      const image = await push('sealed', { signer: 'release-key' })
      // The first request of the hour derives the sealing key in both functions.
      await submit(createPod('first', image.tagged))
      const noKms = check('no KMS request', (got) => findCall(got, 'validate')?.used.KMS === 0)
      yield {
        sent: `a second Pod with ${image.tagged}, when both functions are warm`,
        object: createPod('second', image.tagged),
        expect: [admitted, sealAccepted, noKms],
      }
    },
  },
  {
    name: 'generated-name',
    title: 'A name generated between the phases does not break the seal',
    async *steps({ push }) {
      const image = await push('generated', { signer: 'release-key' })
      const namedLate = check(
        'only validate sees the name',
        (got) =>
          findCall(got, 'mutate')?.request.name === undefined &&
          /^generated-[a-z0-9]{5}$/.test(findCall(got, 'validate')?.request.name ?? ''),
      )
      yield {
        sent: `Pod with ${image.tagged} and generateName: generated-`,
        object: createPod('generated-', image.tagged),
        expect: [admitted, namedLate, sealAccepted],
      }
    },
  },
  {
    name: 'reinvoked',
    title: 'Reinvoking mutate on its own output changes nothing',
    async *steps({ push }) {
      const image = await push('reinvoked', { signer: 'release-key' })
      yield {
        sent: `Pod with ${image.tagged}; a later webhook adds a label, so mutate runs again`,
        object: createPod('reinvoked', image.tagged),
        reinvocation: 'IfNeeded',
        later: [(pod) => withMetadata(pod, { labels: { mesh: 'on' } })],
        expect: [
          admitted,
          pinned(image),
          check('no second patch', (got) => findCall(got, 'reinvoke')?.patch.length === 0),
          check('label kept', ({ object }) => objectAt(object, 'metadata', 'labels').mesh === 'on'),
        ],
      }
    },
  },
]
