import { createDeployment, createPodOf, listImages } from '../pod.ts'
import { admitted, check, deniedAsUnsigned, pinned, type Scenario } from '../scenario.ts'

/** These scenarios show `pin: pods`, which `init` writes. */
export const WORKLOADS: readonly Scenario[] = [
  {
    name: 'deployment',
    title: 'A Deployment is verified and stored as written, and its Pod is pinned',
    async *steps({ push }) {
      const image = await push('web', { signer: 'release-key' })
      const deployment = createDeployment('web', image.tagged)
      yield {
        sent: `Deployment with ${image.tagged}, signed`,
        object: deployment,
        expect: [
          admitted,
          check('the tag is kept', ({ object }) => listImages(object)[0] === image.tagged),
        ],
      }
      yield {
        sent: 'Pod of that Deployment',
        object: createPodOf(deployment),
        expect: [admitted, pinned(image)],
      }
      const unsigned = await push('draft')
      yield {
        sent: `Deployment with ${unsigned.tagged}, unsigned`,
        object: createDeployment('draft', unsigned.tagged),
        expect: [deniedAsUnsigned(unsigned)],
      }
    },
  },
]
