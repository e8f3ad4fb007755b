import { describe, expect, test } from 'vitest'
import type { PlatformName } from '#shared/cluster/types.ts'
import { getName } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { findUnstatedChoices } from '#shared/tools/fleet/inspect/cluster/flag-choices.ts'
import { findInstallation } from '#shared/tools/fleet/inspect/cluster/installation.ts'
import {
  BINDING,
  getContent,
  getWebhooks,
  MUTATING,
  POLICY,
  VALIDATING,
} from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { TokenMask } from '#shared/tools/fleet/inspect/mask.ts'
import { planWrites, type Write } from '#shared/tools/fleet/sync/plan.ts'
import { SYNC_SAYS } from '#test/sentences/sync.ts'

const SAFE = { key: 'countersign.dev/break-glass', operator: 'DoesNotExist' }
const OURS = { 'countersign.dev/cluster': 'prod' }

/** A webhook named `name`, whose URL ends in `path`. */
const hook = (name: string, path = name, more: JsonObject = {}): JsonObject => ({
  name,
  clientConfig: { url: `https://host/v1/prod/token/ivpol/mutate/${path}` },
  namespaceSelector: { matchExpressions: [SAFE] },
  failurePolicy: 'Fail',
  ...more,
})

function pair(webhooks: JsonObject[], base = 'countersign.dev', labels: JsonObject = OURS) {
  return [
    { kind: MUTATING, metadata: { name: `mutate.${base}`, labels }, webhooks },
    { kind: VALIDATING, metadata: { name: `validate.${base}`, labels }, webhooks },
  ]
}

function companion(name: string, version = 1, labels: JsonObject = OURS) {
  const metadata = { name, labels }
  return [
    { kind: POLICY, metadata, spec: { version } },
    { kind: BINDING, metadata, spec: { policyName: name } },
  ]
}

function summarize({ action, object }: Write): string {
  const short = { [MUTATING]: 'M', [VALIDATING]: 'V', [POLICY]: 'policy', [BINDING]: 'binding' }
  const kind = getName(object).startsWith('zzz.') ? 'Z' : short[object.kind as keyof typeof short]
  if (action === 'delete') return `-${kind}`
  return [kind, ...getWebhooks(object).map(({ name }) => `${name}`.split('.')[0])].join(' ')
}

const [a, b] = [hook('a'), hook('b')]
const narrowed = hook('a', 'a', { rules: [{ resources: ['pods'] }] })

const mutation = (name: string, path = name) =>
  hook(name, path, { clientConfig: { url: `https://host/v1/prod/token/mpol/mutate/${path}` } })
const [m, n] = [mutation('m'), mutation('n')]

function mutated(webhooks: JsonObject[], base?: string): JsonObject[] {
  return [
    pair(webhooks, base)[0]!,
    pair(
      webhooks.filter((each) => each === a || each === b),
      base,
    )[1]!,
  ]
}

/** The same under `replacements`, where `pins` are in the configuration that sorts last. */
function moved(mutations: JsonObject[], pins: JsonObject[], base = 'countersign.dev') {
  const metadata = { name: `zzz.mutate.${base}`, labels: OURS }
  return [
    { kind: MUTATING, metadata, webhooks: pins },
    pair(mutations, base)[0]!,
    pair(pins, base)[1]!,
  ]
}

const listing = hook('a', 'a', { matchConditions: [{ name: 'not-listed' }] })

describe('the plan of writes', () => {
  test.each<[string, JsonObject[], JsonObject[], string]>([
    ['mutations in another order are drift', mutated([n, m, a]), mutated([m, n, a]), 'M m n a'],
    ['a mutation after the pin is drift', mutated([a, m]), mutated([m, a]), 'M m a'],
    [
      'a mutation that moves never has two webhooks',
      mutated([mutation('m', 'm/n'), a]),
      mutated([m, n, b]),
      'M m n b a | V b | M m n b',
    ],
    [
      'a removed mutation lasts as long as the old validation',
      mutated([m, n, a]),
      mutated([m, b]),
      'M m n b a | V b | M m b',
    ],
    [
      'mutations never run under two base names',
      mutated([m, a]),
      mutated([m, a], 'other.dev'),
      '-M, M m a | V a, -V',
    ],
    [
      'pinning overlaps while it moves last',
      mutated([m, a]),
      moved([m], [listing]),
      'Z a | V a | M m',
    ],
    ['and while it moves back', moved([m], [listing]), mutated([m, a]), 'M m a | V a | -Z'],
    ['it overlaps although validate stays', mutated([m, a]), moved([m], [a]), 'Z a | M m'],
    ['also on the way back', moved([m], [a]), mutated([m, a]), 'M m a | -Z'],
    [
      'the last configuration outlasts the old base name',
      moved([m], [a]),
      moved([m], [a], 'other.dev'),
      '-M, Z a, M m | V a, -V | -Z',
    ],
    ['nothing is written if nothing differs', pair([a, b]), pair([b, a]), ''],
    [
      'a first sync starts with mutate',
      [],
      [...pair([a]), ...companion('c')],
      'M a | V a | policy, binding',
    ],
    [
      'a removal ends with mutate',
      [...pair([a]), ...companion('c')],
      [],
      '-binding, -policy | -V | -M',
    ],
    ['an added policy is pinned before it is validated', pair([a]), pair([a, b]), 'M a b | V a b'],
    ['a removed policy is pinned while it is validated', pair([a, b]), pair([a]), 'V a | M a'],
    ['a renamed webhook is pinned under both names', pair([a]), pair([b]), 'M b a | V b | M b'],
    [
      'other rules are pinned beside the old ones',
      pair([a]),
      pair([narrowed]),
      'M a previous-1 | V a | M a',
    ],
    [
      'a URL that loses a policy is kept meanwhile',
      pair([hook('a', 'a/b')]),
      pair([a]),
      'M a previous-1 | V a | M a',
    ],
    [
      'a URL that gains a policy replaces the old',
      pair([a]),
      pair([hook('a', 'a/b')]),
      'M a | V a',
    ],
    [
      'a new hash in the URL replaces the old',
      pair([hook('a', 'a/1.hash.countersign.dev')]),
      pair([hook('a', 'a/2.hash.countersign.dev')]),
      'M a | V a',
    ],
    ['mutate alone changes in one write', [pair([a])[0]!, pair([b])[1]!], pair([b]), 'M b'],
    ['an interrupted plan goes on', [pair([b, a])[0]!, pair([a])[1]!], pair([b]), 'V b | M b'],
    [
      'a new base name is in place before the old goes',
      pair([a], 'old'),
      pair([a]),
      'M a | V a, -V | -M',
    ],
    [
      'a companion is unbound while it changes',
      [...pair([a]), ...companion('c')],
      [...pair([a, b]), ...companion('c', 2)],
      '-binding | M a b | V a b | policy, binding',
    ],
  ])('%s', (_, applied, wanted, expected) => {
    const stages = planWrites(applied, wanted)
    expect(stages.map((stage) => stage.map(summarize).join(', ')).join(' | ')).toBe(expected)
  })
})

describe('a term that was added to a namespace selector', () => {
  const aks = { key: 'control-plane', operator: 'DoesNotExist' }
  const selecting = (term: JsonObject) =>
    hook('a', 'a', { namespaceSelector: { matchExpressions: [SAFE, term] } })

  test.each<[string, JsonObject, boolean, boolean]>([
    ["is no drift if it is a platform's exclusion", aks, false, false],
    ['is drift if it was applied by us', aks, true, true],
    ['is drift if it requires the label', { ...aks, operator: 'Exists' }, false, true],
    ['is drift under any other label', { ...aks, key: 'not-azure.com/x' }, false, true],
  ])('%s', (_, term, wasApplied, isDrift) => {
    const record = JSON.stringify({ webhooks: [wasApplied ? selecting(term) : a] })
    const annotations = { 'kubectl.kubernetes.io/last-applied-configuration': record }
    const stored = pair([selecting(term)]).map((each) => ({
      ...each,
      metadata: { ...each.metadata, annotations },
    }))
    const read = (each: JsonObject) => getContent(each, {})
    expect(planWrites(stored.map(read), pair([a]).map(read)).length > 0).toBe(isDrift)
  })

  const names = (...values: string[]) => ({
    key: 'kubernetes.io/metadata.name',
    operator: 'NotIn',
    values,
  })
  const google = names('kube-system', 'gke-gmp-system', 'gke-managed-cim')
  const companion = (matchExpressions: JsonObject[]) => ({
    kind: 'ValidatingAdmissionPolicy',
    metadata: { name: 'c' },
    spec: { matchConstraints: { namespaceSelector: { matchExpressions } } },
  })

  test.each<[string, PlatformName | undefined, JsonObject[], JsonObject[], boolean]>([
    ["Autopilot's term is no drift", 'gke-autopilot', [google], [], false],
    ['nor is it where no platform is named', undefined, [google], [], false],
    ['it is drift on another platform', 'eks', [google], [], true],
    ["a team's name makes it drift", 'gke-autopilot', [names('gke-gmp-system', 'shop')], [], true],
    ['so does one that starts like GKE', 'gke-autopilot', [names('gke-team')], [], true],
    ['kube-system alone is drift', 'gke-autopilot', [names('kube-system')], [], true],
    ['our own term of that form is kept without a record', 'gke', [google], [google], false],
    ['the platform may add our term again', 'aks', [aks, { ...aks }], [aks], false],
    ['our own term may not be missing', 'aks', [], [aks], true],
  ])('in webhooks and companions, %s', (_, platform, stored, own, isDrift) => {
    const toWebhooks = (matchExpressions: JsonObject[]) =>
      pair([hook('a', 'a', { namespaceSelector: { matchExpressions } })])
    for (const create of [toWebhooks, (terms: JsonObject[]) => [companion(terms)]]) {
      const wanted: JsonObject[] = create([SAFE, ...own])
      const read = (each: JsonObject) => getContent(each, { platform, wanted })
      const applied: JsonObject[] = create([SAFE, ...stored])
      expect(planWrites(applied.map(read), wanted.map(read)).length > 0).toBe(isDrift)
    }
  })
})

describe('whose objects they are', () => {
  const foreign = hook('x', '', { clientConfig: { url: 'https://other/check' } })
  const staging = hook('x', '', { clientConfig: { url: 'https://staging/v1/prod/t/ivpol/mutate' } })
  const of = (cluster: string) => ({ 'countersign.dev/cluster': cluster })
  const find = (objects: JsonObject[], hasCompanion = false) =>
    findInstallation(objects, {
      cluster: 'prod',
      clusters: ['prod', 'lab'],
      names: ['mutate.countersign.dev', 'validate.countersign.dev'],
      hasCompanion,
      isOwnDeployment: (webhook) => webhook === a,
    }).own.map(getName)

  test.each<[string, JsonObject[], string[]]>([
    ['another base name is ours', pair([a], 'b'), ['mutate.b', 'validate.b']],
    [
      'without a label, the URLs and the partner tell',
      [pair([], 'b', {})[0]!, pair([a], 'b', {})[1]!],
      ['mutate.b', 'validate.b'],
    ],
    [
      'so are its last configuration and its empty one',
      moved([], [a], 'b').map((each) => ({ ...each, metadata: { name: getName(each) } })),
      ['zzz.mutate.b', 'mutate.b', 'validate.b'],
    ],
    ["other people's webhooks are not", pair([foreign], 'b', {}), []],
    ['a mix of ours and theirs is not', pair([a, foreign], 'b', {}), []],
    [
      "another deployment's are not",
      [...pair([staging], 'b'), ...companion('failed-open.x.mutate.b')],
      [],
    ],
    [
      'a Service with a revoked token is ours',
      pair([hook('x', '', { clientConfig: { service: { path: '/v1/prod/t/ivpol/mutate' } } })]),
      ['mutate.countersign.dev', 'validate.countersign.dev'],
    ],
    ["a cluster's that the config lacks are not", pair([a], 'b', of('else')), []],
    ["a user's policy with our label is not", companion('require-labels'), []],
  ])('%s', (_, objects, names) => expect(find(objects)).toEqual(names))

  test.each<[string, JsonObject[], RegExp]>([
    ["our name on other people's webhooks", pair([foreign], undefined, {}), SYNC_SAYS.notOurs],
    ["our name and label on another deployment's webhooks", pair([staging]), /another deployment/],
    ['our name without a label or webhooks', pair([], undefined, {}), SYNC_SAYS.notOurs],
    [
      'our name with the label of another cluster',
      pair([a], undefined, of('else')),
      new RegExp(SYNC_SAYS.otherCluster('else')),
    ],
    [
      'another cluster of the config under any name',
      pair([a], 'b', of('lab')),
      /belongs to cluster lab/,
    ],
  ])('%s is refused', (_, objects, error) => expect(() => find(objects)).toThrow(error))

  test('beside another deployment, a companion without a base name is ours only by the config', () => {
    const guard = companion('annotations.countersign.dev')
    const objects = [...pair([staging], 'b'), ...guard]
    expect(find(objects)).toEqual([])
    expect(find(objects, true)).toEqual(guard.map(getName))
    expect(find(guard)).toEqual(guard.map(getName))
  })
})

describe('a choice that was made with a flag', () => {
  const service = { namespace: 'edge', name: 'proxy', port: 8443 }
  const bySync = (object: JsonObject) => ({
    ...object,
    metadata: {
      name: getName(object),
      managedFields: [{ manager: 'countersign', operation: 'Apply' }],
    },
  })

  test.each<[string, string, JsonObject[]]>([
    ['forceIgnore', 'true', pair([{ ...a, failurePolicy: 'Ignore' }])],
    ['service', 'edge/proxy:8443', pair([{ ...a, clientConfig: { service } }])],
    ['caFile', 'its file', pair([{ ...a, clientConfig: { caBundle: 'AA==' } }])],
    ['safeSelectors', 'false', pair([{ ...a, namespaceSelector: {} }])],
    ['baseName', 'example.org', pair([a], 'example.org')],
    ['companion', 'true', [...pair([a]), ...companion('c')]],
  ])('needs %s in the config, unless a sync wrote it', (key, value, stored) => {
    expect(findUnstatedChoices(stored, pair([a]), {})).toEqual([
      expect.stringContaining(`webhooks.${key} to ${value} to keep`),
    ])
    expect(findUnstatedChoices(stored, pair([a]), { [key]: false })).toEqual([])
    expect(findUnstatedChoices(stored.map(bySync), pair([a]), {})).toEqual([])
  })

  test('is not seen in the name of the configuration that sorts last', () => {
    expect(findUnstatedChoices(moved([], [a]), moved([], [a]), {})).toEqual([])
  })

  test('is not assumed where the policies fail open themselves', () => {
    const open = pair([{ ...a, failurePolicy: 'Ignore' }])
    expect(findUnstatedChoices(open, open, {})).toEqual([])
  })
})

test.each([
  [
    'the current one in a URL',
    'Post "https://h/v1/c/0123456789abcdef/ivpol/mutate"',
    'Post "https://h/v1/c/<token>/ivpol/mutate"',
  ],
  [
    'an unknown one in a URL',
    '/v1/c/short/nivpol/validate/p',
    '/v1/c/<old-token>/nivpol/validate/p',
  ],
  ['a known one anywhere', 'segment[3]: 0123456789abcdef', 'segment[3]: <token>'],
])('a token is hidden: %s', (_, text, expected) => {
  const mask = new TokenMask()
  mask.use('0123456789abcdef')
  expect(mask.apply(text)).toBe(expected)
})
