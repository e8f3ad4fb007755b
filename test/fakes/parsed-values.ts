import { stringify } from 'yaml'
import { Random } from '#test/generator/random.ts'
import { listSeeds } from '#test/runner/random.ts'
import { applying } from './pod-mutations.ts'

// MutatingPolicies that parse an annotation and write the result into the object, and seeded
// objects for them.

const PARSED =
  'has(object.metadata.annotations.json) ? json.unmarshal(object.metadata.annotations.json) : yaml.parse(object.metadata.annotations.yaml)'

const own = (name: string) => ({
  matchConditions: [
    { name: 'own', expression: `object.metadata.?labels.?by.orValue('') == '${name}'` },
  ],
  variables: [{ name: 'parsed', expression: PARSED }],
  autogen: { podControllers: { controllers: [] } },
})

function adding(name: string, path: string, rule: object = {}) {
  const expression = `[JSONPatch{op: 'add', path: '${path}', value: variables.parsed}]`
  const mutations = [{ patchType: 'JSONPatch', jsonPatch: { expression } }]
  return applying(name, '', { ...own(name), mutations }, rule)
}

export const PARSING_POLICIES = [
  // Of the built-in kinds, a ControllerRevision takes any JSON.
  adding('data', '/data', { apiGroups: ['apps'], resources: ['controllerrevisions'] }),
  adding('patch', '/spec/initContainers'),
  applying(
    'configuration',
    'Object{spec: Object.spec{initContainers: variables.parsed}}',
    own('configuration'),
  ),
]

const SCALARS = [
  ...[null, true, false, '', '8080', '1.0', 'null', 'é <&> "\\\n'],
  ...[0, -1, 1e6, 2 ** 31, 2 ** 53 - 1, 2 ** 62, 0.5, -1.5e-7, 1e21],
]

function drawValue(random: Random, depth: number): unknown {
  const inner = () => drawValue(random, depth - 1)
  const draws = [
    () => random.pick(SCALARS),
    () => random.below(2 ** 40) - 2 ** 39,
    () => random.below(1000) / 8,
    () => random.several(3, inner),
    () => Object.fromEntries(random.several(3, () => [random.pick(['a', 'b/c', '~']), inner()])),
  ]
  return random.pick(depth === 0 ? draws.slice(0, 3) : draws)()
}

function drawSidecar(random: Random) {
  return {
    name: 'agent',
    image: 'registry.invalid/agent:1',
    env: [{ name: 'PORT', value: String(random.below(100)) }],
    ports: [{ containerPort: 1 + random.below(65_535), protocol: 'TCP' }],
    securityContext: { runAsUser: random.below(2 ** 31), runAsNonRoot: random.chance(0.5) },
  }
}

const REVISION = { apiVersion: 'apps/v1', kind: 'ControllerRevision', revision: 1, data: {} }
const POD = {
  apiVersion: 'v1',
  kind: 'Pod',
  spec: { containers: [{ name: 'web', image: 'registry.invalid/web:1' }] },
}

/** Each object, with the value that its policy has to write at `path`. */
export const PARSING_CASES = listSeeds(2).flatMap((seed) => {
  const random = new Random(seed)
  return ['json', 'yaml'].flatMap((format) => {
    const toCase = <T>(by: string, rest: T, path: string[], value: object) => {
      const name = `${by}-${format}-${seed}`
      const text = format === 'json' ? JSON.stringify(value) : stringify(value)
      const metadata = { name, labels: { by }, annotations: { [format]: text } }
      return { name, object: { ...rest, metadata }, path, value }
    }
    const drawn = Array.from({ length: 20 }, () => drawValue(random, 3))
    return [
      toCase('data', REVISION, ['data'], { fixed: SCALARS, drawn }),
      ...['patch', 'configuration'].map((by) =>
        toCase(by, POD, ['spec', 'initContainers'], [drawSidecar(random)]),
      ),
    ]
  })
})
