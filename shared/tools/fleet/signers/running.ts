import { toAdmissionError } from '../../../errors.ts'
import { pinnedDigest } from '../../../image/pin.ts'
import { objectsAt, stringAt } from '../../../json/fields.ts'
import { compareTexts } from '../../../policy/types.ts'
import { type Container, type RunningPod, readPod } from '../audit/pod.ts'
import type { ObjectSource } from '../audit/resources.ts'
import type { RunningPlaces, SignersReport } from './report.ts'

/** A cluster, and how to read its Pods. */
export interface PodSource {
  name: string
  open(): Promise<ObjectSource>
}

/** Collects the distinct images of all Pods, whatever the policies and the webhooks' selectors. */
export class RunningImages {
  readonly #images = new Map<string, { container: Container; pods: number; in: Set<string> }>()

  /** Never throws: a cluster that cannot be read gets an `error`. */
  async addCluster({ name, open }: PodSource): Promise<SignersReport['clusters'][number]> {
    try {
      const listed = await (await open()).list('Pod', (stored) => {
        const pod = readPod(stored)
        return pod && { namespace: pod.namespace, images: [...pod.containers, ...listVolumes(pod)] }
      })
      const pods = listed.filter((pod) => pod !== undefined)
      for (const { namespace, images } of pods) this.#add(images, `${name}/${namespace}`)
      return { name, pods: pods.length }
    } catch (thrown) {
      const { message } = toAdmissionError(thrown, `listing the Pods of cluster ${name}`)
      return { name, pods: 0, error: message }
    }
  }

  /** Lists the images in the order of their names. */
  list(): (RunningPlaces & { container: Container })[] {
    return [...this.#images]
      .sort(([a], [b]) => compareTexts(a, b))
      .map(([, each]) => ({
        container: each.container,
        pods: each.pods,
        namespaces: [...each.in].sort(),
      }))
  }

  #add(containers: readonly Container[], namespace: string): void {
    for (const [key, container] of new Map(containers.map((each) => [toKey(each), each]))) {
      const known = this.#images.get(key) ?? { container, pods: 0, in: new Set<string>() }
      this.#images.set(key, { ...known, pods: known.pods + 1, in: known.in.add(namespace) })
    }
  }
}

function toKey({ image, reported }: Container): string {
  return JSON.stringify([image, reported])
}

/** Image volumes, in the form of containers. */
function listVolumes({ object }: RunningPod): Container[] {
  return objectsAt(object, 'spec', 'volumes').flatMap((volume) => {
    const [name, image] = [stringAt(volume, 'name'), stringAt(volume, 'image', 'reference')]
    return image === '' ? [] : [{ list: 'containers', name, image, digest: pinnedDigest(image) }]
  })
}
