import { toAdmissionError } from '../../../errors.ts'
import { pinnedDigest } from '../../../image/pin.ts'
import { objectsAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { compareTexts } from '../../../policy/types.ts'
import { isPodManifest } from '../audit/manifests.ts'
import { type Container, type RunningPod, readPod } from '../audit/pod.ts'
import type { ObjectSource } from '../audit/resources.ts'
import type { ListedContainer } from './container.ts'
import { listIdleTemplates } from './idle.ts'
import type { RunningPlaces, SignersReport } from './report.ts'

/** A cluster, and how to read its Pods. */
export interface PodSource {
  name: string
  open(): Promise<ObjectSource>
}

/**
 * Collects the distinct images of all Pods, and of the workloads that have none, whatever the
 * policies and the webhooks' selectors.
 */
export class RunningImages {
  readonly #images = new Map<
    string,
    { container: ListedContainer; pods: number; in: Set<string> }
  >()

  /** Never throws: a cluster that cannot be read gets an `error`. */
  async addCluster({ name, open }: PodSource): Promise<SignersReport['clusters'][number]> {
    try {
      const source = await open()
      const listed = await source.list('Pod', (stored) =>
        readImages(stored, source.isDump && isPodManifest(stored)),
      )
      const pods = listed.filter((pod) => pod !== undefined)
      const { templates, unlisted } = await listIdleTemplates(source)
      for (const each of [...pods, ...templates.flatMap((pod) => readImages(pod, true) ?? [])])
        this.#add(each, `${name}/${each.namespace}`)
      const running = pods.filter(({ isNew }) => !isNew).length
      return { name, pods: running, ...(unlisted.length > 0 && { unlisted }) }
    } catch (thrown) {
      const { message } = toAdmissionError(thrown, `listing the Pods of cluster ${name}`)
      return { name, pods: 0, error: message }
    }
  }

  /** Lists the images in the order of their names. */
  list(): (RunningPlaces & { container: ListedContainer })[] {
    return [...this.#images]
      .sort(([a], [b]) => compareTexts(a, b))
      .map(([, each]) => ({
        container: each.container,
        pods: each.pods,
        namespaces: [...each.in].sort(),
      }))
  }

  #add({ images, isNew }: PodImages, namespace: string): void {
    for (const [key, container] of new Map(images.map((each) => [toKey(each), each]))) {
      const known = this.#images.get(key) ?? { container, pods: 0, in: new Set<string>() }
      const pods = known.pods + (isNew ? 0 : 1)
      this.#images.set(key, { ...known, pods, in: known.in.add(namespace) })
    }
  }
}

interface PodImages {
  namespace: string
  images: readonly ListedContainer[]
  /** The Pod does not exist yet. */
  isNew: boolean
}

function readImages(stored: JsonObject, isNew: boolean): PodImages | undefined {
  const pod = readPod(stored)
  if (pod === undefined) return undefined
  const images = [...pod.containers, ...listVolumes(pod)]
  return {
    namespace: pod.namespace,
    isNew,
    images: isNew ? images.map((each) => ({ ...each, isNew })) : images,
  }
}

function toKey({ image, reported, digest, isNew }: ListedContainer): string {
  return JSON.stringify([image, reported, isNew === true && digest === undefined])
}

/** Image volumes, in the form of containers. */
function listVolumes({ object }: RunningPod): Container[] {
  return objectsAt(object, 'spec', 'volumes').flatMap((volume) => {
    const [name, image] = [stringAt(volume, 'name'), stringAt(volume, 'image', 'reference')]
    return image === '' ? [] : [{ list: 'containers', name, image, digest: pinnedDigest(image) }]
  })
}
