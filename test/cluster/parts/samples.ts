import { isJsonObject, type JsonObject, type JsonValue } from '#shared/json.ts'
import { Random } from '#test/generator/random.ts'
import { SEED, scale } from '#test/runner/random.ts'
import type { OpenApiSchema } from './api-documents.ts'

/** What stands in a field. `filled` goes on into its members. */
type Filling = 'absent' | 'null' | 'zero' | 'filled'

/** Deeper than any type but the schema of a CRD, which contains itself. */
const MAX_DEPTH = 14
const RANDOM_SAMPLES = scale(30)

const words = (text: string) => text.split(' ')
const DIGEST = `sha256:${'a'.repeat(64)}`

/** By type, format or name. The first is the zero value. */
const VALUES: Readonly<Record<string, JsonValue[]>> = {
  string: words(' x cpu Resource Container User Group ClientIP ExactCount'),
  image: words(` a a:1 a:latest A h:5/a H.x/a_b a//b a@${DIGEST} a:latest@${DIGEST}`),
  restartPolicy: words(' x Always'),
  byte: ['', 'aGk=', 'aG\nl='],
  boolean: [false, true],
  integer: [0, 1, 7, -2],
  number: [0, 1.5],
  IntOrString: [0, '', 8, '10%'],
  Quantity: [
    0,
    0.5,
    ...words('01 +1 5. 1.500 1000m 1e3 12e-1 1E4 100n 0.0001 1.5Gi 0.1Ki 08Mi 1024Mi -2k'),
  ],
  Time: [null, '2024-02-29T23:30:00.5-02:00'],
  MicroTime: [null, '2024-02-29T23:30:00.000120+01:00'],
}
const FIXED: Readonly<Record<string, Filling>> = {
  'ObjectMeta.managedFields': 'absent',
  // Their timeAdded defaults to the current time.
  'Device.taints': 'absent',
  // These two get a default if they are absent but not if they are empty, which decoding erases.
  'NodeStatus.allocatable': 'absent',
  'HPAScalingRules.policies': 'absent',
  // Reaches v2 by way of an annotation here, which adds an averageValue of 0.
  'HorizontalPodAutoscalerStatus.currentCPUUtilizationPercentage': 'absent',
}
const MAP_KEYS = ['cpu', 'memory', 'hugepages-2Mi', 'other']
const WRONG_VALUES = [1.5, 2 ** 40, 'a b', '2024-01-02', true, [], {}, [{}]]

/**
 * Objects in which every field is once absent, null and empty, level by level; then random ones,
 * each also with a value of the wrong type. Few are valid, but mutating admission sees them anyway.
 */
export function samplesOf(schema: OpenApiSchema): JsonObject[] {
  const random = new Random(SEED)
  const systematic = (['absent', 'null', 'zero'] as const).flatMap((filling) =>
    Array.from({ length: MAX_DEPTH }, (_, level) =>
      sample(schema, random, (depth) => (depth < level ? 'filled' : filling)),
    ),
  )
  const mixed = Array.from({ length: RANDOM_SAMPLES }, () =>
    sample(schema, random, (depth) =>
      depth === 0 || random.chance(0.65) ? 'filled' : random.pick(['absent', 'null', 'zero']),
    ),
  )
  return [...systematic, ...mixed, ...mixed.map((each) => spoiled(each, random))].filter(
    isJsonObject,
  )
}

function sample(
  root: OpenApiSchema,
  random: Random,
  choose: (depth: number) => Filling,
): JsonValue {
  function members(schemas: [string, OpenApiSchema][], parents: OpenApiSchema[]) {
    return schemas.flatMap(([key, schema]): [string, JsonValue][] => {
      const isRecursive = schema.$ref && parents.some(({ $ref }) => $ref === schema.$ref)
      const filling = isRecursive
        ? 'absent'
        : (fixedFilling(key, parents.at(-1)!) ?? choose(parents.length - 1))
      if (filling === 'absent') return []
      return [[key, filling === 'null' ? null : value(key, schema, filling === 'zero', parents)]]
    })
  }

  function value(
    key: string,
    schema: OpenApiSchema,
    isZero: boolean,
    above: OpenApiSchema[],
  ): JsonValue {
    const { $ref = '', format = '', type = '', items, additionalProperties, properties } = schema
    const isNamed = type === 'string' && ['image', 'restartPolicy'].includes(key)
    const values = VALUES[$ref] ?? VALUES[format] ?? VALUES[isNamed ? key : type]
    // A value outside an enum is defaulted before it is refused.
    const listed = schema.enum && [...schema.enum, 'x']
    if (values) return isZero ? values[0]! : random.pick(listed ?? values.slice(1))
    if (isZero) return items ? [] : {}
    const parents = [...above, schema]
    if (items) return members([['', items]], parents).map(([, item]) => item)
    const schemas: [string, OpenApiSchema][] =
      typeof additionalProperties === 'object'
        ? MAP_KEYS.map((name) => [name, additionalProperties])
        : Object.entries(properties ?? {})
    const unknown = typeof additionalProperties !== 'object' && { Unknown: { a: null } }
    return { ...Object.fromEntries(members(schemas, parents)), ...unknown }
  }

  return value('', root, false, [])
}

/** Keeps clear of what the simulator does not model, and of what the server leaves to chance. */
function fixedFilling(key: string, parent: OpenApiSchema): Filling | undefined {
  // Of several errors in an embedded resource, the server reports any one.
  if (parent['x-kubernetes-embedded-resource'] && /^(kind|apiVersion)$/.test(key)) return 'filled'
  return FIXED[`${parent.$ref}.${key}`]
}

function spoiled(value: JsonValue, random: Random): JsonValue {
  const keys = typeof value === 'object' ? Object.keys(value ?? {}) : []
  if (keys.length === 0 || random.chance(0.1)) return random.pick(WRONG_VALUES)
  if (Array.isArray(value)) return value.map((item) => spoiled(item, random))
  const key = random.pick(keys)
  return isJsonObject(value) ? { ...value, [key]: spoiled(value[key]!, random) } : value
}
