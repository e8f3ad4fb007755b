import type { Random } from '#test/generator/random.ts'
import type { Step, Workload } from '../history.ts'
import type { DrawnImages } from './images.ts'
import { maybe } from './policies.ts'

/** The workloads of one history, and what people do with them. */
export class DrawnWorkloads {
  readonly #random: Random
  readonly #images: DrawnImages
  readonly #injectsLate: boolean
  readonly #all: Workload[] = []

  constructor(random: Random, images: DrawnImages, injectsLate: boolean) {
    this.#injectsLate = injectsLate
    this.#random = random
    this.#images = images
  }

  drawNew(): Step {
    const random = this.#random
    const name = () => this.#images.drawName()
    const kind = random.pick([
      'Deployment',
      'Deployment',
      'Deployment',
      'Database',
      'Database',
      'CronJob',
      'Job',
      'Pod',
    ] as const)
    const isBlank = kind === 'Deployment' && this.#all.length > 0 && random.chance(0.05)
    const workload: Workload = {
      name: `w${this.#all.length + 1}`,
      kind,
      containers: isBlank
        ? [' ']
        : random.chance(0.35)
          ? [name(), this.#images.drawName(0.4)]
          : [name()],
      ...maybe(random, 0.12, { init: name() }),
      ...maybe(random, 0.07, { volume: name() }),
      ...maybe(random, 0.12, {
        sidecar: name(),
        ...maybe(random, this.#injectsLate ? 0.5 : 0, { isInjectedLate: true }),
      }),
      ...(this.#images.hasConfigRule && maybe(random, 0.5, { isOnAmd64: true })),
      ...maybe(random, 0.2, { inLab: true }),
      ...maybe(random, 0.7, { isStrict: true }),
      ...maybe(random, 0.05, { pin: random.pick(['pods', 'workloads'] as const) }),
    }
    this.#all.push(workload)
    return { do: 'apply', ...workload }
  }

  /** The last workload again, on the other side of every selector. */
  drawTwin(): Step {
    const { inLab, isStrict, ...same } = this.#all.at(-1)!
    const workload: Workload = {
      ...same,
      name: `w${this.#all.length + 1}`,
      ...(!inLab && { inLab: true }),
      ...(!isStrict && { isStrict: true }),
    }
    this.#all.push(workload)
    return { do: 'apply', ...workload }
  }

  /** Then the Pods are such as Countersign has admitted, and the list has their entries. */
  replaceAll(): Step[] {
    return [...this.#all.map(({ name }): Step => ({ do: 'replace Pod', name })), { do: 'refresh' }]
  }

  /** A rollout of this tag, or one that may have it. */
  drawRollout(image: string): Step {
    const { name } = this.#random.pick(this.#all)
    const kind = this.#random.pick(['Job', 'Pod', 'Deployment'] as const)
    if (this.#random.chance(0.4)) return { do: 'restart', name }
    const workload: Workload = {
      name: `w${this.#all.length + 1}`,
      kind,
      containers: [image],
      isStrict: true,
    }
    this.#all.push(workload)
    return { do: 'apply', ...workload }
  }

  /** A Pod starts, and somebody sends it again. */
  drawReplay(): [Step, Step] {
    const { name, inLab, isStrict } = this.#random.pick(this.#all)
    return [
      { do: 'replace Pod', name },
      { do: 'forge', name, ...(inLab && { inLab }), ...(isStrict && { isStrict }) },
    ]
  }

  /** Somebody tries the images of running Pods in places where nothing has verified them. */
  drawCopies(): Step[] {
    const { name, containers, inLab, isStrict } = this.#random.pick(this.#all)
    const same = { name, ...(isStrict && { isStrict }) }
    return [
      { do: 'forge', ...same, ...(inLab && { inLab }) },
      { do: 'forge', ...same, ...(inLab && { inLab }), isBare: true },
      { do: 'forge', ...same, ...(!inLab && { inLab: true }) },
      { do: 'forge', ...same, ...(inLab && { inLab }), claims: 'a seal' },
      { do: 'relabel', name },
      { do: 'debug', name, image: containers[0]!.trim() || this.#images.drawName() },
    ]
  }

  scaleAll(): Step[] {
    return this.#all.map(({ name }) => ({ do: 'scale', name }))
  }

  /** Gives the label `strict` to the Pods that lack it. */
  labelAll(): Step[] {
    return this.#all.flatMap(({ name, isStrict }) => (isStrict ? [] : { do: 'relabel', name }))
  }

  drawStep(): Step {
    const random = this.#random
    const { name, kind, containers } = random.pick(this.#all)
    const image = this.#images.drawName()
    const what = random.pick([
      'new',
      'new',
      'apply',
      'apply',
      'apply',
      'restart',
      'replace Pod',
      'scale',
      'debug',
      'debug',
      'set image',
      'set image',
      'relabel',
      'relabel',
      'forge',
      'forge',
    ] as const)
    if (what === 'new') return this.drawNew()
    // An update changes the first image or another one, swaps two, or has those of the creation.
    if (what === 'apply')
      return {
        do: what,
        name,
        kind,
        ...random.pick([
          { containers: [image] },
          { containers: [image] },
          { containers: [...containers.slice(0, -1), image] },
          { containers: containers.toReversed() },
          { containers, init: image },
        ]),
      }
    if (what === 'forge')
      return {
        do: what,
        name,
        ...random.pick([{ image }, { also: image }, {}]),
        ...maybe(random, 0.4, { claims: random.pick(['a node', 'a seal'] as const) }),
        ...maybe(random, 0.2, { inLab: true }),
        ...maybe(random, 0.6, { isStrict: true }),
      }
    return what === 'debug' || what === 'set image' ? { do: what, name, image } : { do: what, name }
  }
}
