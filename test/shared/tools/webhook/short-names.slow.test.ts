import { describe, expect, test } from 'vitest'
import { renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createNameExpander } from '#shared/deployment/url-names.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { STAND_IN_SETTINGS } from '#shared/policy/document/stand-in.ts'
import { findShortName } from '#shared/policy/url-short-name.ts'
import type { WebhookOptions } from '#shared/tools/webhook/types.ts'
import { renderVendorPolicies } from '#test/fakes/vendor-policies.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { compiled, type PolicyText } from './policies.ts'
import { documents, isKnown, listUrls, many, name, SHORT } from './short-names-fixtures.ts'

const AUDIT = { validationActions: ['Audit'] }

const long = (more: PolicyText = {}) =>
  many(40, (at) => ({ name: `${'x'.repeat(200)}-${at}`, ...more }))

describe('a URL has a short name', () => {
  test.each<[string, PolicyText[], Partial<WebhookOptions>, boolean]>([
    ['for six', many(6), SHORT, true],
    ['not for five policies', many(5), SHORT, false],
    [
      'not for ValidatingPolicies whose names fit',
      many(6, () => ({ isValidating: true })),
      SHORT,
      false,
    ],
    ['not without a deployment, while the names fit', many(6), {}, false],
    ['for ValidatingPolicies once they do not', long({ isValidating: true }), SHORT, true],
    ['for namespaced policies', many(6, () => ({ namespace: 'shop' })), SHORT, true],
  ])('%s', async (_, documents, options, isShort) => {
    const { urls } = await listUrls(await compiled(...documents), options)
    expect(new Set(urls.map((each) => findShortName(each) !== undefined))).toEqual(
      new Set([isShort]),
    )
  })
})

test(
  'a URL is as long for 120 policies as for 12, also if every second one is on trial',
  FULL_ONLY,
  async () => {
    const measure = async (count: number) => {
      const policies = await compiled(...many(count, (at) => ({ spec: at % 2 ? AUDIT : {} })))
      return (await listUrls(policies, SHORT)).paths.map(({ length }) => length)
    }
    expect(await measure(120)).toEqual(await measure(12))
  },
)

describe('the same policies know the short names', async () => {
  const [denying, auditing] = [renderVendorPolicies(14), renderVendorPolicies(14, 'Audit')]
  const files = [
    { name: 'default-deny.yaml', text: renderDefaultDeny() },
    ...denying.map((each, at) => (at % 2 ? each : auditing[at]!)),
  ]
  const { policies, errors } = await loadPolicies(files, STAND_IN_SETTINGS)
  expect(errors).toEqual([])
  const expand = createNameExpander({ policies: policies.toReversed() }, {}, nodeHash)
  const service = { kind: 'service', namespace: 'a', name: 'b', path: '/v1/prod/token' } as const

  testVariants<[string, Partial<WebhookOptions>]>([
    ['of the config alone', {}],
    ['of --force-ignore', { forceIgnore: true }],
    ['of another Kubernetes', { minor: 36 }],
    ['of static webhooks', { isStatic: true }],
    ['of a Service', { target: service }],
    ['under onMissing: deny', { onMissing: 'deny' }],
  ])('%s', async (_, more) => {
    const short = await listUrls(policies, { ...SHORT, ...more })
    const whole = await listUrls(policies, more)
    const sort = ({ policies, signers }: ReturnType<typeof expand>) => [
      policies.toSorted(),
      signers?.toSorted(),
    ]
    expect(short.urls.some(findShortName)).toBe(true)
    expect(short.urls.map((each) => sort(expand('ivpol', each)))).toEqual(whole.urls.map(sort))
  })

  test('and one has the signers that only its webhook can select', async () => {
    const namespaceSelector = { matchLabels: { a: 'b' } }
    const selecting = policies.map((each) => ({
      ...each,
      matchConstraints: { ...each.matchConstraints, namespaceSelector },
    }))
    const { urls } = await listUrls(selecting, { ...SHORT, lacksApiLogin: true })
    expect(urls.filter(findShortName).some((each) => expand('ivpol', each).signers?.length)).toBe(
      true,
    )
  })
})

describe('a short name stays unknown', () => {
  test.each<[string, PolicyText[], object?]>([
    ['if a policy is missing', documents.slice(1)],
    ['if one is renamed', [{ name: 'p' }, ...documents.slice(1)]],
    ['if another one has taken a place', [{ name: 'a' }, ...documents]],
    ['if they are of another kind', many(6, () => ({ isValidating: true }))],
  ])('%s', async (_, others, cluster) => {
    expect(await isKnown(others, name, cluster)).toBe(false)
  })

  test.each([
    '',
    '000',
    '000-000',
    '006-000',
    '000-007',
    '000-005',
    '000-006.s',
    '-006',
    '000-006-000-006',
  ])('with the places "%s"', async (places) => {
    expect(await isKnown(documents, name.replace('000-006', places))).toBe(false)
  })
})

// Functions that sorted or hashed otherwise would take every stored webhook for a stale one.
test('a short name is the one that applied webhooks already have', async () => {
  const documents = many(12, (at) => ({ spec: at % 2 ? AUDIT : {} }))
  const { urls } = await listUrls(await compiled(...documents), SHORT)
  expect([...new Set(urls.map(findShortName))]).toEqual([
    '235c358d100dde25.p006-00c.short.countersign.dev',
    '6bfd02575f9547a5.p000-006.short.countersign.dev',
  ])
})
