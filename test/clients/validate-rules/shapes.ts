import type { Random } from '#test/generator/random.ts'

export type Scalar = string | number | boolean

/** The values of a field. They are few, so that rules and objects often meet on one. */
export interface ScalarShape {
  type: 'string' | 'integer' | 'number' | 'boolean'
  values: readonly Scalar[]
  /** The values ascend, so bounds and ranges fit them. */
  isOrdered?: true
}

export interface MapShape {
  type: 'object'
  fields: Readonly<Record<string, Shape>>
  required?: readonly string[]
  /** A schema allows any key, as for labels. */
  isOpen?: true
  /** For a key, a wildcard that fits no other: of several that fit, Kyverno picks one at random. */
  wildcards?: Readonly<Record<string, string>>
}

export interface ListShape {
  type: 'array'
  item: Shape
}

/** What rules and objects are both drawn from. */
export type Shape = ScalarShape | MapShape | ListShape

const texts = (...values: string[]): ScalarShape => ({ type: 'string', values })
const ordered = (type: ScalarShape['type'], ...values: Scalar[]): ScalarShape => ({
  type,
  values,
  isOrdered: true,
})
const map = (fields: MapShape['fields'], ...required: string[]): MapShape => ({
  type: 'object',
  fields,
  required,
})
const list = (item: Shape): ListShape => ({ type: 'array', item })

const WORD = texts('web', 'db', 'web-1', 'Web', 'a.b', '', '*', 'w?b', 'we*')
const QUANTITY = ordered('string', '0', '100m', '0.5', '1', '1G', '1024Mi', '1Gi', '2Gi')
const INTEGER = ordered('integer', -1, 0, 1, 2, 10, 1000)
const BOOLEAN: ScalarShape = { type: 'boolean', values: [true, false] }

export const SCALARS: readonly ScalarShape[] = [
  WORD,
  WORD,
  QUANTITY,
  INTEGER,
  BOOLEAN,
  ordered('string', '0', '500ms', '30s', '60s', '1m', '1h', '1h30m'),
  ordered('number', -0.5, 0, 0.25, 1, 1.5, 10),
  ordered('string', '-1', '0', '1', '1.0', '02', '10', '1e3'),
  texts('true', 'false', 'null', '1.2.3', '1.10.0', 'é'),
]

const MARKS: MapShape = {
  ...map({ app: WORD, 'example.com/team': WORD, size: QUANTITY }),
  isOpen: true,
  wildcards: { app: 'a?p', 'example.com/team': 'example.com/*', size: '*ze' },
}
/** The API server refuses a wildcard in the value of a label. */
const LABEL = texts('web', 'db', 'web-1', 'Web', 'a.b', '')
const LABELS = { ...MARKS, fields: { ...MARKS.fields, app: LABEL, 'example.com/team': LABEL } }
const METADATA = map({ labels: LABELS, annotations: MARKS })

const AMOUNTS: MapShape = { ...map({ cpu: QUANTITY, memory: QUANTITY }), isOpen: true }
const USER = ordered('integer', 0, 1, 1000, 2000)
const PORT = ordered('integer', 22, 80, 443, 8080)
const CONTAINERS = list(
  map(
    {
      name: texts('web', 'db', 'web-1'),
      image: texts('nginx', 'nginx:1.2', 'example.com/web:latest', 'example.com/db:1.2'),
      args: list(WORD),
      env: list(map({ name: texts('A', 'B'), value: WORD }, 'name')),
      ports: list(map({ containerPort: PORT, hostPort: PORT }, 'containerPort')),
      resources: map({ limits: AMOUNTS, requests: AMOUNTS }),
      securityContext: map({
        privileged: BOOLEAN,
        runAsUser: USER,
        capabilities: map({ drop: list(texts('ALL', 'NET_RAW', 'CHOWN')) }),
      }),
    },
    'name',
    'image',
  ),
)
const VOLUME = map(
  { name: texts('data', 'tmp'), hostPath: map({ path: texts('/', '/var/lib', '/tmp') }, 'path') },
  'name',
)

/** A Pod or a Pod template. */
export const POD = map(
  {
    metadata: METADATA,
    spec: map(
      {
        containers: CONTAINERS,
        initContainers: CONTAINERS,
        hostNetwork: BOOLEAN,
        priorityClassName: texts('high', 'low'),
        securityContext: map({
          runAsNonRoot: BOOLEAN,
          runAsUser: USER,
          supplementalGroups: list(USER),
        }),
        volumes: list(VOLUME),
      },
      'containers',
    ),
  },
  'metadata',
  'spec',
)

/** Some of these need quotes in JMESPath, or are reserved in CEL. */
const NAMES = ['a', 'b', 'name', 'items', 'x-y', 'in', 'namespace']

export function drawMapShape(random: Random, depth = 2): MapShape {
  const fields: Record<string, Shape> = {}
  for (let count = 1 + random.below(3); count > 0; count--) {
    const shape = drawShape(random, depth)
    fields[random.pick(NAMES)] = shape
    // Two lists of one shape are what a multi-select joins.
    if (shape.type === 'array' && random.chance(0.3)) fields[random.pick(NAMES)] = shape
  }
  if (depth === 2 && random.chance(0.15)) fields.metadata = METADATA
  const required = Object.keys(fields).filter(() => random.chance(0.2))
  return map(fields, ...required)
}

function drawShape(random: Random, depth: number): Shape {
  if (depth === 0 || random.chance(0.35)) return random.pick(SCALARS)
  if (random.chance(0.35)) return drawMapShape(random, depth - 1)
  return list(random.chance(0.6) ? drawMapShape(random, depth - 1) : drawShape(random, depth - 1))
}

export const isScalar = (shape: Shape): shape is ScalarShape => 'values' in shape

/** The shape as the schema of a CustomResourceDefinition. */
export function toSchema(shape: Shape): object {
  const { type } = shape
  if (isScalar(shape)) return { type }
  if (shape.type === 'array') return { type, items: toSchema(shape.item) }
  if (shape.isOpen) return { type, additionalProperties: { type: 'string' } }
  const properties = Object.entries(shape.fields).map(([key, field]) => [key, toSchema(field)])
  const { required = [] } = shape
  return {
    type,
    properties: Object.fromEntries(properties),
    ...(required.length > 0 && { required }),
  }
}
