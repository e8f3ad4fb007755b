import { isRecord } from '#shared/json.ts'
import { Random } from '#test/generator/random.ts'
import type { Cases } from './compare.ts'
import { drawConditionRule } from './conditions.ts'
import type { Request } from './kyverno.ts'
import { drawValue, type Template, toWorkload } from './objects.ts'
import { drawPatterns } from './patterns.ts'
import { matching, toPolicy } from './policies.ts'
import { drawMapShape, POD, toSchema } from './shapes.ts'

export type Checks = 'patterns' | 'conditions'

const RULES_PER_POLICY = 10
const CUSTOM = { rules: 40, objects: 24 }
const PODS = { rules: 30, objects: 45 }

/** From the example itself to an object that is far from it. */
const CHANGES = [0, 0.03, 0.08, 0.2]

function toPolicies(rules: readonly object[], kind: string) {
  const named = rules.map((rule, at) => ({
    name: `r${at}`,
    match: matching({ kinds: [kind] }),
    ...rule,
  }))
  return Array.from({ length: rules.length / RULES_PER_POLICY }, (_, at) =>
    toPolicy(`p${at}`, named.slice(at * RULES_PER_POLICY, (at + 1) * RULES_PER_POLICY)),
  )
}

/**
 * Rules for a custom kind. Kyverno applies every rule to every object, so each rule has a field of
 * `spec` to itself, and every object has a value for each rule.
 */
export function drawCustomCases(seed: number, checks: Checks, hasSchema: boolean): Cases {
  const random = new Random(seed)
  const drawn = Array.from({ length: CUSTOM.rules }, (_, at) => {
    const field = `r${at}`
    const shape = drawMapShape(random)
    if (checks === 'conditions') {
      const rule = drawConditionRule(
        { random, hasTypes: hasSchema },
        { text: `request.object.spec.${field}`, shape },
      )
      return { field, shape, rule, examples: [undefined] }
    }
    const key = random.chance(0.2) ? `=(${field})` : field
    const { check, examples } = drawPatterns(random, shape, (inner) => ({ spec: { [key]: inner } }))
    return { field, shape, rule: { validate: check }, examples }
  })
  const specs = Array.from({ length: CUSTOM.objects }, (_, at) => {
    const misfit = hasSchema ? 0 : [0, 0.05, 0.2][at % 3]!
    const drawing = { random, change: CHANGES[at % CHANGES.length]!, misfit }
    return Object.fromEntries(
      drawn.map(({ field, shape, examples }) => [
        field,
        drawValue(drawing, shape, random.pick(examples)),
      ]),
    )
  })
  const requests = [...specs, {}, undefined, ...(hasSchema ? [] : [null, 'web'])].map(
    (spec, at) => ({
      object: {
        apiVersion: 'example.com/v1',
        kind: 'Widget',
        metadata: { name: `o${at}`, namespace: 'shop' },
        spec,
      },
    }),
  )
  const fields = Object.fromEntries(drawn.map(({ field, shape }) => [field, shape]))
  const schema = toSchema({ type: 'object', fields: { spec: { type: 'object', fields } } })
  return {
    policies: toPolicies(
      drawn.map(({ rule }) => rule),
      'example.com/v1/Widget',
    ),
    definitions: hasSchema ? [toDefinition(schema)] : [],
    requests,
    keepsIntegers: checks === 'patterns',
    show: ({ object: { spec } }, rule) => ({
      spec: isRecord(spec) ? { [rule]: spec[rule] } : spec,
    }),
  }
}

function toDefinition(openAPIV3Schema: object): object {
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'widgets.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { kind: 'Widget', plural: 'widgets' },
      versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema } }],
    },
  }
}

/** Rules for Pods, with Pods and controllers that the API server can decode. */
export function drawPodCases(seed: number, checks: Checks): Cases {
  const random = new Random(seed)
  const drawn = Array.from({ length: PODS.rules }, () => {
    if (checks === 'conditions') {
      const part = random.chance(0.75) ? 'spec' : 'metadata'
      const root = { text: `request.object.${part}`, shape: POD.fields[part]! }
      return { rule: drawConditionRule({ random, hasTypes: true }, root), examples: [undefined] }
    }
    const { check, examples } = drawPatterns(random, POD)
    return { rule: { validate: check }, examples }
  })
  const requests = Array.from({ length: PODS.objects }, (_, at): Request => {
    const drawing = { random, change: random.pick(CHANGES), misfit: 0 }
    const example = random.pick(drawn[at % drawn.length]!.examples)
    const kind = random.pick(['Pod', 'Pod', 'Deployment', 'CronJob'])
    return { object: toWorkload(kind, `o${at}`, drawValue(drawing, POD, example) as Template) }
  })
  return {
    policies: toPolicies(
      drawn.map(({ rule }) => rule),
      'Pod',
    ),
    requests,
    keepsIntegers: checks === 'patterns',
  }
}
