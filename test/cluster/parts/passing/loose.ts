import type { Random } from '#test/generator/random.ts'
import {
  exception,
  named,
  rule,
} from '#test/shared/tools/webhook/verified-list/passing/documents.ts'
import type { KubeObject } from '../objects.ts'
import type { Sample } from './samples.ts'

// These expressions mix types, which the type checker allows for anything in `object`.

const FIRST = 'object.spec.containers[0]'

export const NO_AFFINITY = "object.spec.?affinity.orValue('') == ''"

/** The API server evaluates each of these, some in a rewritten form. */
export const COPIED: readonly string[] = [
  `${NO_AFFINITY} ? true : has(object.spec.affinity.nodeAffinity)`,
  "!(object.spec.containers == 'a') && !(object.metadata.labels == [])",
  `!(${FIRST}.securityContext == {'capabilities': 'a'})`,
  "!(object.spec.?containers == optional.of('a'))",
  `object.spec.containers.all(c, !(c.?securityContext.orValue(false) == false) == has(c.securityContext))`,
  "!(request.userInfo.groups == dyn('a'))",
  `${FIRST}.resources.?limits == ${FIRST}.resources.?requests`,
  `${FIRST}.?livenessProbe == ${FIRST}.?readinessProbe`,
  "!(object.metadata.labels in ['a', 'b']) && !('a' in object.spec.containers)",
]

/** Each of these has another result in some version, whatever its form. */
export const NOT_COPIED: readonly string[] = [
  '!(1 in object.metadata.labels)',
  '!object.metadata.labels[?1].hasValue()',
  'has(object.spec.containers[0u].name)',
  `!optional.ofNonZeroValue(${FIRST}.resources).hasValue()`,
  `object.spec.securityContext == ${FIRST}.resources`,
  `object.spec.securityContext in object.spec.containers.map(c, c.resources)`,
  `sets.contains([object.spec.securityContext], [${FIRST}.resources])`,
  `[object.spec.securityContext].indexOf(${FIRST}.resources) == 0`,
  `object.spec.containers.all(c, c.resources == ${FIRST}.resources)`,
  "[object.metadata.labels] != ['a']",
  "object.metadata.name.or(optional.of('a')) != optional.none()",
  'lists.range(-1) == []',
]

const withMemory = (name: string, memory: string) => ({
  name,
  image: 'app:1',
  resources: { limits: { memory } },
})
const preference = { matchExpressions: [{ key: 'pool', operator: 'Exists' }] }
const preferred = { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 1, preference }] }

/** Pods with the empty structs, the affinities and the equal amounts that those expressions are about. */
export const LOOSE_PODS = [
  { containers: [{ name: 'a', image: 'app:1', securityContext: {} }] },
  { containers: [withMemory('a', '1Gi')], affinity: { nodeAffinity: preferred } },
  {
    containers: [
      { ...withMemory('a', '1Gi'), securityContext: { capabilities: {} } },
      withMemory('b', '1073741824'),
    ],
    affinity: { podAffinity: {} },
  },
].map((spec): KubeObject => ({ apiVersion: 'v1', kind: 'Pod', metadata: {}, spec }))

const OPERANDS = [
  ...["''", "'app'", '0', '0u', 'false', 'null', '[]', "['app']", '{}', "{'app': 'web'}"],
  'object.metadata.labels',
  'object.metadata.name',
  'object.spec.containers',
  'object.spec.securityContext',
  "object.spec.?affinity.orValue('')",
  'object.spec.?hostNetwork.orValue([])',
  `${FIRST}.resources`,
  `${FIRST}.?securityContext.orValue({})`,
  'object.spec.containers.map(c, c.resources)',
  'request.userInfo.groups',
]

const FORMS = [
  ...['A == B', 'A == B', 'A != B', '[A] == [B]', "{'a': A} == {'a': B}", 'A in B', 'A in [B]'],
  ...['optional.of(A) == optional.of(B)', 'A[?B].hasValue()', 'sets.intersects([A], [B])'],
  '[A].indexOf(B) == 0',
]

function drawExpression(random: Random): string {
  const ofRequest = random.pick(OPERANDS.filter((each) => /^(object|request)/.test(each)))
  const other = random.pick(OPERANDS)
  const isRequestFirst = random.chance(0.7)
  const form = random.pick(FORMS)
  // A constant null, list or map as an index does not compile, so there would be no policy to compare.
  const isNoIndex = form.includes('[?B]') && /^(null|[[{])/.test(other)
  const [a, b] = isRequestFirst && !isNoIndex ? [ofRequest, other] : [other, ofRequest]
  const text = form.replace(/\b[AB]\b/g, (name) => `dyn(${name === 'A' ? a : b})`)
  return random.chance(0.7) ? `!(${text})` : text
}

/** Draws policies that have such an expression in a validation, a variable, a condition or an exception. */
export function drawLooseSamples(random: Random, count: number): Sample[] {
  return Array.from({ length: count }, (_, at) => {
    const [expression, name] = [drawExpression(random), `drawn-${at}`]
    return random.pick<Sample>([
      [rule(expression, {}, name)],
      [rule('variables.a', named('variables', expression), name)],
      [rule('false', named('matchConditions', expression), name)],
      [rule('false', {}, name), exception(expression, {}, name)],
    ])
  })
}
