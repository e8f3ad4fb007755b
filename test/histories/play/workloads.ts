import { objectAt, objectsAt, stringAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { Attempt, Image, Registry, Request } from '../attempt.ts'
import type { Build, Step, Workload, WorkloadStep } from '../history.ts'
import { CACHE, ORIGIN, parseName, resolveTag } from '../names.ts'
import type { ApiServer, Reply } from './api-server.ts'
import { type Forgery, writeForgedPod } from './forged.ts'
import { getDigest, withBuilds, withDigests } from './images.ts'
import {
  getCollection,
  getPath,
  getTemplate,
  readImages,
  writeJob,
  writeManifest,
  writePod,
  writeReplicaSet,
  writeScale,
} from './objects.ts'

/** A request about a workload, and its answer. */
export type Answered = Pick<
  Attempt,
  'title' | 'request' | 'code' | 'message' | 'admitted' | 'isOwnerRefused'
> & {
  workload: string
}

interface Running {
  /** As it was last applied. */
  written: Workload
  stored: JsonObject
  /** The ReplicaSet or Job that owns the Pod, and its next one if that has no Pod yet. */
  owners: JsonObject[]
  pod?: { stored: JsonObject; images: Image[]; written: Workload } | undefined
}

interface Ports {
  api: ApiServer
  getRegistry(): Registry
  record(answered: Answered): void
}

/** Plays the users, the controllers and the kubelet. */
export class Workloads {
  readonly #ports: Ports
  readonly #all = new Map<string, Running>()
  #jobs = 0

  constructor(ports: Ports) {
    this.#ports = ports
  }

  async take(step: WorkloadStep): Promise<void> {
    const running = this.#all.get(step.name)
    if (step.do === 'apply') {
      const { do: _, ...workload } = step
      return this.#apply(workload, running)
    }
    if (running === undefined) return
    if (step.do === 'debug') return this.#debug(running, step.image)
    if (step.do === 'set image') return this.#setImage(running, step.image)
    if (step.do === 'scale') return this.#scale(running)
    if (step.do === 'relabel') return this.#relabel(running)
    if (step.do === 'forge') return this.#forge(running, step)
    if (step.do === 'replace Pod' || !['Deployment', 'CronJob'].includes(running.written.kind))
      return this.#createPod(running, 'a new Pod', false)
    const restarted = structuredClone(running.stored)
    const metadata = objectAt(getTemplate(restarted), 'metadata')
    const annotations = {
      ...objectAt(metadata, 'annotations'),
      'kubectl.kubernetes.io/restartedAt': new Date(Date.now()).toISOString(),
    }
    Object.assign(metadata, { annotations })
    await this.#write(running.written, restarted, running, 'the restart')
  }

  /** Has each workload ask for its next Pod, as a dry run. */
  async askForPods(occasion = ''): Promise<void> {
    for (const each of this.#all.values())
      await this.#createPod(each, `the next Pod${occasion}`, true)
  }

  /** True if none of the Pods that this step starts has the owner and the revision of an earlier Pod. */
  startsRollout(step: Step): boolean {
    const kind = 'name' in step && this.#all.get(step.name)?.written.kind
    if (step.do === 'apply') return !kind
    if (step.do === 'replace Pod') return kind === 'Database' || kind === 'CronJob'
    return step.do === 'debug' || (step.do === 'restart' && kind !== 'Job')
  }

  /** Only a Pod shows a sidecar, and only one of the current version shows what an operator asks for. */
  showsNextPod(name: string): boolean {
    const { written, pod } = this.#all.get(name) ?? {}
    if (written?.kind === 'Database') return pod?.written === written
    return written?.sidecar === undefined || pod !== undefined
  }

  async #apply(workload: Workload, running: Running | undefined): Promise<void> {
    if (running === undefined)
      return this.#write(workload, writeManifest(workload), undefined, 'the creation')
    // Only the images change. A Job's cannot, and a Pod keeps its number of containers.
    const { kind, containers, init } = running.written
    const updated = {
      ...running.written,
      containers: containers.map((each, at) => workload.containers[at] ?? each),
      ...(init && { init: workload.init ?? init }),
    }
    if (kind === 'Job') return
    const object = structuredClone(running.stored)
    for (const [at, image] of updated.containers.entries())
      Object.assign(objectsAt(getTemplate(object), 'spec', 'containers')[at]!, {
        image: withDigests(image),
      })
    for (const each of objectsAt(getTemplate(object), 'spec', 'initContainers'))
      Object.assign(each, { image: withDigests(updated.init!) })
    return this.#write(updated, object, running, 'the update')
  }

  async #write(
    written: Workload,
    object: JsonObject,
    running: Running | undefined,
    what: string,
  ): Promise<void> {
    let stored = object
    if (written.kind !== 'Database') {
      const isPod = written.kind === 'Pod'
      const reply = await this.#ports.api.send(
        running ? 'PUT' : 'POST',
        running ? getPath(object) : getCollection(object),
        object,
      )
      const sent = listImages(written, object)
      const images = running
        ? compareImages(
            sent,
            { stored: running.stored, images: listImages(running.written, running.stored) },
            reply,
          )
        : isPod
          ? withSidecar(written, sent)
          : sent
      this.#record(
        written,
        what,
        {
          ...describe(written),
          kind: isPod ? 'Pod' : 'workload',
          pin: written.pin,
          isUpdate: !!running,
          images,
        },
        reply,
      )
      if (reply.code >= 300) return
      stored = reply.body
    }
    const next = { owners: [], ...running, written, stored }
    this.#all.set(written.name, next)
    if (written.kind !== 'Pod') return this.#createPod(next, 'the first Pod', false)
    next.stored = await this.#start(next, stored, listImages(written, stored))
  }

  async #createPod(running: Running, what: string, isDry: boolean): Promise<void> {
    const { written, stored } = running
    const { api } = this.#ports
    if (written.kind === 'Pod' || written.containers.includes(' ')) return
    const create = (object: JsonObject, dryRun = isDry) =>
      api.send('POST', getCollection(object) + (dryRun ? '?dryRun=All' : ''), object)
    let owner: Reply = { code: 200, body: stored }
    if (written.kind === 'CronJob')
      owner = await create(writeJob(stored, Math.floor(Date.now() / 60_000) + this.#jobs++))
    if (written.kind === 'Deployment') {
      const wanted = writeReplicaSet(stored)
      const found = running.owners.find((each) => getPath(each) === getPath(wanted))
      owner = found ? { code: 200, body: found } : await create(wanted, false)
    }
    const isNewOwner = owner.code === 201 && (written.kind === 'Deployment' || !isDry)
    if (isNewOwner) running.owners.push(owner.body)
    const images = withSidecar(written, listImages(written, owner.code < 300 ? owner.body : stored))
    const reply = owner.code < 300 ? await create(writePod(owner.body)) : owner
    this.#record(
      written,
      what,
      {
        ...describePod(written),
        kind: 'Pod',
        owner: written.kind,
        images: markRewritten(images, running.pod?.images),
      },
      reply,
      owner.code >= 300,
    )
    if (isDry || reply.code >= 300) return
    const ended = [
      ...running.owners.filter((each) => each !== owner.body),
      ...(running.pod ? [running.pod.stored] : []),
    ]
    for (const each of ended)
      await api.send('DELETE', `${getPath(each)}?gracePeriodSeconds=0&propagationPolicy=Background`)
    running.owners = running.owners.filter((each) => each === owner.body)
    await this.#start(running, reply.body, images)
  }

  /** Reports the digests that the node has pulled. */
  async #start(running: Running, pod: JsonObject, images: Image[]): Promise<JsonObject> {
    const toStatus = ({ name, image }: JsonObject) => {
      const named = withBuilds(String(image))
      const { repository, digest = resolveTag(named, this.#ports.getRegistry()) } = parseName(named)
      const imageID = digest ? `${repository}@${getDigest(digest)}` : ''
      return { name: name!, image: image!, imageID, ready: true, restartCount: 0 }
    }
    const status = {
      ...objectAt(pod, 'status'),
      phase: 'Running',
      containerStatuses: objectsAt(pod, 'spec', 'containers').map(toStatus),
      initContainerStatuses: objectsAt(pod, 'spec', 'initContainers').map(toStatus),
    }
    const { body } = await this.#ports.api.send('PUT', `${getPath(pod)}/status`, { ...pod, status })
    running.pod = { stored: body, images: keepWritten(images, body), written: running.written }
    return body
  }

  async #debug({ written, pod }: Running, name: string): Promise<void> {
    if (pod === undefined) return
    const spec = {
      ...objectAt(pod.stored, 'spec'),
      ephemeralContainers: [{ name: 'debug', image: withDigests(name) }],
    }
    const reply = await this.#ports.api.send(
      'PUT',
      `${getPath(pod.stored)}/ephemeralcontainers?dryRun=All`,
      { ...pod.stored, spec },
    )
    const images: Image[] = [...pod.images, { name, place: 'debug' }]
    const owner = written.kind === 'Pod' ? undefined : written.kind
    this.#record(
      written,
      'the debugging',
      { ...describePod(written), kind: 'debug', owner, images },
      reply,
    )
  }

  /** Changes the first container of the running Pod, as a dry run. */
  async #setImage({ written, pod }: Running, name: string): Promise<void> {
    if (pod === undefined) return
    const object = structuredClone(pod.stored)
    Object.assign(objectsAt(object, 'spec', 'containers')[0]!, { image: withDigests(name) })
    const reply = await this.#ports.api.send('PUT', `${getPath(object)}?dryRun=All`, object)
    const images = compareImages([{ name, place: 'container' }, ...pod.images.slice(1)], pod, reply)
    const owner = written.kind === 'Pod' ? undefined : written.kind
    this.#record(
      written,
      'the update of the Pod',
      { ...describePod(written), kind: 'Pod', owner, isUpdate: true, images },
      reply,
    )
  }

  /** Asks for a second replica, as a dry run. A Scale has none of its Deployment's labels. */
  async #scale({ written, stored }: Running): Promise<void> {
    if (written.kind !== 'Deployment') return
    const path = `${getPath(stored)}/scale?dryRun=All`
    const { code, body } = await this.#ports.api.send('PUT', path, writeScale(stored, 2))
    const images = listImages(written, stored)
    this.#record(
      written,
      'the scaling',
      { ...describe(written), isStrict: false, kind: 'scale', images },
      { code, body: code < 300 ? stored : body },
    )
  }

  /** Changes only the label `strict` of the running Pod, as a dry run. */
  async #relabel({ pod }: Running): Promise<void> {
    if (pod === undefined) return
    const { written, stored } = pod
    const { strict, ...others } = objectAt(stored, 'metadata', 'labels')
    const object = withMetadata(stored, {
      labels: { ...others, ...(!strict && { strict: 'yes' }) },
    })
    const reply = await this.#ports.api.send('PUT', `${getPath(object)}?dryRun=All`, object)
    const images = pod.images.map((image) => ({ ...image, isRunning: true }))
    const owner = written.kind === 'Pod' ? undefined : written.kind
    const update = { isUpdate: true, isRelabelled: true, isStrict: !strict } as const
    this.#record(
      written,
      'the new label',
      { ...describePod(written), ...update, kind: 'Pod', owner, images },
      reply,
    )
  }

  async #forge({ written, pod }: Running, step: Forgery): Promise<void> {
    const { image, also, inLab, isStrict, isBare } = step
    if (pod === undefined) return
    const forged: Workload = {
      name: written.name,
      kind: 'Pod',
      containers: [
        ...(image
          ? [image]
          : pod.images
              .filter(({ place }) => place === 'container')
              .map(({ name, stored }) => (stored ? `${name}@${stored}` : name))),
        ...(also ? [also] : []),
      ],
      ...(inLab && { inLab }),
      ...(isStrict && { isStrict }),
    }
    const object = writeForgedPod(forged, pod.stored, step, this.#ports.getRegistry())
    const reply = await this.#ports.api.send('POST', `${getCollection(object)}?dryRun=All`, object)
    const owner = written.kind === 'Pod' || isBare ? undefined : written.kind
    this.#record(
      written,
      'a forged Pod',
      {
        ...describe(forged),
        name: stringAt(object, 'metadata', 'generateName').replace(/-.*/, '-'),
        kind: 'Pod',
        owner,
        isForged: true,
        images: listImages(forged, object),
      },
      reply,
    )
  }

  #record(
    { name }: Workload,
    what: string,
    request: Request,
    { code, body }: Reply,
    isOwnerRefused = false,
  ): void {
    const admitted = code < 300 ? readNames(body) : undefined
    const message = admitted ? '' : withBuilds(stringAt(body, 'message'))
    this.#ports.record({
      workload: name,
      title: `${what} of ${name}`,
      request,
      code,
      message,
      admitted,
      isOwnerRefused,
    })
  }
}

const readNames = (object: JsonObject) => readImages(object).map(({ name }) => name)

function describe({ name, inLab, isStrict, isOnAmd64 }: Workload) {
  return {
    name,
    namespace: inLab ? ('lab' as const) : ('shop' as const),
    isStrict: isStrict === true,
    ...(isOnAmd64 && { isOnAmd64 }),
  }
}

export function describePod(workload: Workload) {
  const { name, kind } = workload
  return { ...describe(workload), name: kind === 'Pod' ? name : `${name}-` }
}

/** The images of an object, each without a digest that its user did not write. */
function keepWritten(written: readonly { name: string }[], object: JsonObject): Image[] {
  return readImages(object).map(({ name, place }, at) => {
    const [tagged = '', stored] = name.split('@') as [string, Build | undefined]
    return written[at]?.name.includes('@') ? { name, place } : { name: tagged, place, stored }
  })
}

function listImages({ containers, init, volume, sidecar }: Workload, object: JsonObject): Image[] {
  const names = [...containers, init, volume, sidecar].filter((name) => name !== undefined)
  return keepWritten(
    names.map((name) => ({ name })),
    object,
  )
}

function withSidecar({ sidecar, isInjectedLate }: Workload, images: Image[]): Image[] {
  return sidecar
    ? [...images, { name: sidecar, place: isInjectedLate ? 'late sidecar' : 'sidecar' }]
    : images
}

function markRewritten(images: Image[], running: readonly Image[] = []): Image[] {
  return images.map((image, at) =>
    running[at]?.name.startsWith(CACHE) && image.name.startsWith(ORIGIN)
      ? { ...image, wasRewritten: true }
      : image,
  )
}

/** Adds to the images of an update what the object has had. */
function compareImages(
  sent: Image[],
  { images: before, stored }: Omit<NonNullable<Running['pod']>, 'written'>,
  reply: Reply,
): Image[] {
  const [old, now] = [readNames(stored), readNames(reply.body)]
  return sent.map((image, at) => {
    const isSameTag =
      parseName(old[at]!).tag === parseName(image.name).tag && !image.name.includes('@')
    const kept = isSameTag ? (before[at]!.stored ?? parseName(old[at]!).digest) : undefined
    const isRunning = now[at] === undefined ? image.name === before[at]!.name : old[at] === now[at]
    return { ...image, stored: image.stored ?? kept, isSentAsTag: !image.stored, isRunning }
  })
}
