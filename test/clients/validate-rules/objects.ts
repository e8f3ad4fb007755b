import { isRecord } from '#shared/json.ts'
import type { Random } from '#test/generator/random.ts'
import { isScalar, SCALARS, type Shape } from './shapes.ts'

/** In an example, a field that has to be absent. */
export const ABSENT = Symbol('absent')

export interface Drawing {
  random: Random
  /** The chance at each place that the example is not followed. */
  change: number
  /** The chance at each place of a value that does not fit the shape. */
  misfit: number
}

const MISFITS = [null, null, null, [], {}, [null], [[]], [{}], ['web', 1], { a: 'web' }]

/** A value of the shape that mostly follows the example, and is random where that says nothing. */
export function drawValue(drawing: Drawing, shape: Shape, given?: unknown): unknown {
  const { random, change, misfit } = drawing
  if (random.chance(misfit)) {
    return random.pick<unknown>(random.chance(0.6) ? MISFITS : random.pick(SCALARS).values)
  }
  const example = given === ABSENT || random.chance(change) ? undefined : given
  if (isScalar(shape)) return example ?? random.pick(shape.values)
  if (shape.type === 'array') {
    const items = Array.isArray(example) ? example : random.several(3, () => undefined)
    const extra = random.chance(change * 2) ? [undefined] : []
    return (random.chance(0.5) ? [...items, ...extra] : [...extra, ...items]).map((item) =>
      drawValue(drawing, shape.item, item),
    )
  }
  const entries = Object.entries(shape.fields).flatMap(([key, field]) => {
    const wanted = isRecord(example) ? example[key] : undefined
    const chance = wanted === undefined ? 0.75 : wanted === ABSENT ? change * 2 : 1 - change
    const isRequired = misfit === 0 && shape.required?.includes(key)
    return isRequired || random.chance(chance) ? [[key, drawValue(drawing, field, wanted)]] : []
  })
  return Object.fromEntries(entries)
}

export interface Manifest {
  apiVersion: string
  kind: string
  metadata: { name: string; namespace?: string; [more: string]: unknown }
  [more: string]: unknown
}

export interface Template {
  metadata?: object
  spec: object
}

/** A Pod, or a controller with this template. */
export function toWorkload(
  kind: string,
  name: string,
  template: Template,
  namespace = 'shop',
): Manifest {
  if (kind === 'Pod') {
    const metadata = { ...template.metadata, name, namespace }
    return { apiVersion: 'v1', kind, metadata, spec: template.spec }
  }
  const head = { kind, metadata: { name, namespace } }
  if (kind === 'CronJob') {
    const spec = { schedule: '0 0 * * *', jobTemplate: { spec: { template } } }
    return { apiVersion: 'batch/v1', ...head, spec }
  }
  const apiVersion = { Job: 'batch/v1', ReplicationController: 'v1' }[kind] ?? 'apps/v1'
  return { apiVersion, ...head, spec: { selector: {}, template } }
}
