import { describe, expect, test } from 'vitest'
import { MARK_ANNOTATION } from '#shared/admission/digest-mark.ts'
import { objectsAt, stringAt } from '#shared/json/fields.ts'
import { NOT_MARKED } from '#shared/tools/apiserver/verified-list.ts'
import { getWebhooks } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { POD_RULE, policyDocument } from '../policies.ts'
import { covering, exempting } from '../verified-list/filter-setup.ts'
import { type Settings, withCondition } from '../verified-list/setup.ts'
import { findCalled, generate, getPolicies, isTwin, policy } from './twins-fixtures.ts'

const LENIENT = { validationConfigurations: { verifyDigest: false } }

/** It needs the digests of the tags that p exempts, so p gets a twin for them. */
const WANTING = covering(
  ['p.test/*'],
  {
    validationConfigurations: { mutateDigest: false },
    webhookConfiguration: { timeoutSeconds: 5 },
  },
  'wanting',
)

describe('a marked Pod', () => {
  const when = withCondition("request.namespace == 'default'")
  const overlapping = covering(['p.test/*'], LENIENT, 'q')
  const unpinning = { validationConfigurations: { mutateDigest: false, verifyDigest: false } }

  // biome-ignore format: one row per line
  testVariants<[string, object[], Settings, string[]]>([
    ['meets one twin for policies that share a webhook', [policy('p'), policy('q')], {}, ['twin p+q Ignore']],
    ['meets the twin of a webhook that fails open', [policy('p', { failurePolicy: 'Ignore' })], {}, ['twin p Ignore']],
    ['meets none for a policy that admits bare tags', [policy('p', LENIENT)], {}, ['p Fail']],
    ['meets none for one that only audits', [policy('p', { validationActions: ['Audit'] })], {}, ['p Ignore']],
    ['meets none in audit mode', [policy('p')], { cluster: { mode: 'audit' } }, ['p Fail']],
    ['meets none without the key', [policy('p')], { cluster: { replacements: {} } }, ['p Fail']],
    ['meets policies that admit bare tags in a webhook of their own', [policy('p'), policy('q', LENIENT), policy('r', LENIENT)], {}, ['q+r Fail', 'twin p Ignore']],
    ['does so if they have the same match conditions', [policy('p', when), policy('q', { ...when, ...LENIENT })], {}, ['q Fail', 'twin p Ignore']],
    ['meets no twin where parting them would take a signer from a policy', [policy('p'), overlapping], {}, ['p+q Fail']],
    ['meets the twin beside a policy that pins nothing', [policy('p'), policy('q', unpinning)], {}, ['twin p Ignore']],
  ], oneIn(4))('%s', async (_, documents, settings, called) => {
    expect(await findCalled('waiting', documents, settings)).toEqual(called)
  })
})

test('the twins of the map take no time that exempt tags need', FULL_ONLY, async () => {
  const timed = { webhookConfiguration: { timeoutSeconds: 10 } }
  const others = [...'abcde'].map((name) => policy(name, timed))
  const { subject, wanted } = await generate([
    policy('p'),
    exempting(['p.test/*']),
    WANTING,
    ...others,
  ])
  expect(wanted.flatMap(getWebhooks).filter(isTwin).map(getPolicies)).toEqual(['p'])
  expect((await findVerifiedLists(subject)).obstacles).toEqual([])
})

// biome-ignore format: one row per line
testVariants<[string, object, object, number]>([
  ['on trial gets five seconds', { validationActions: ['Warn'] }, {}, 5],
  ['on trial gets no more if it states more', { validationActions: ['Warn'], webhookConfiguration: { timeoutSeconds: 7 } }, {}, 5],
  ['on trial keeps a shorter timeout', { validationActions: ['Warn'], webhookConfiguration: { timeoutSeconds: 2 } }, {}, 2],
  ['on trial keeps the usual timeout without the map', { validationActions: ['Warn'] }, { replacements: {} }, 10],
  ['meant to deny keeps the usual timeout', {}, {}, 10],
], oneIn(3))('in mutate, a policy that fails open and is %s', async (_, spec, cluster, seconds) => {
  const open = policy('q', { failurePolicy: 'Ignore', ...spec })
  const { wanted } = await generate([policy('p'), open], { cluster })
  const own = wanted.flatMap(getWebhooks).find((each) => getPolicies(each) === 'q')
  expect(own?.timeoutSeconds).toBe(seconds)
})

describe('beside the twins', () => {
  const SLOW = { failurePolicy: 'Ignore', webhookConfiguration: { timeoutSeconds: 30 } }
  const trial = (name: string, spec = {}) =>
    policy(name, { ...SLOW, validationActions: ['Audit'], ...spec })
  const apart = (name: string) => policy(name, { webhookConfiguration: { timeoutSeconds: 10 } })
  const rule = (spec: object) =>
    policyDocument({
      name: 't',
      isValidating: true,
      spec: { ...SLOW, validationActions: ['Warn'], ...spec },
    })
  const SERVICES = {
    matchConstraints: { resourceRules: [{ ...POD_RULE, resources: ['services'] }] },
  }

  const NO_MAP = { replacements: {} }
  const EXEMPT = [exempting(['p.test/legacy:*']), WANTING]
  const lasting = (timeoutSeconds: number) => ({ webhookConfiguration: { timeoutSeconds } })

  // The seconds are those of p's twin, and of t in mutate and in validate.
  // biome-ignore format: one row per line
  testVariants<[string, object[], (number | undefined)[], object?]>([
    ['a trial that states 30 seconds gets the usual ones', [trial('t')], [6, 5, 10]],
    ['two trials get less in mutate', [trial('t'), trial('u')], [5, 3, 10]],
    ['four trials get less in validate too', [...'tuvw'].map((name) => trial(name)), [5, 2, 5]],
    ['twelve trials still leave a twin', [...'tabcdefghijk'].map((name) => trial(name)), [3, 1, 2]],
    ['a trial leaves time for three twins', [apart('q'), apart('r'), trial('t')], [3, 3, 5]],
    ['a ValidatingPolicy on trial is shortened too', [rule({})], [10, undefined, 10]],
    ['one that gets no Pod keeps its timeout', [rule(SERVICES)], [10, undefined, 30]],
    ['an image policy that denies and fails open is shortened only to end in time', [trial('t', { validationActions: ['Deny'] })], [undefined, 10, 10]],
    ['such a ValidatingPolicy ends in time as it is', [rule({ validationActions: ['Deny'] })], [undefined, undefined, 30]],
    ['a trial is shortened whatever its failurePolicy says', [trial('t', { failurePolicy: 'Fail' })], [6, 5, 10]],
    ['without the map, a trial leaves time for the twin of exempt tags', [trial('t'), ...EXEMPT], [6, 5, 10], NO_MAP],
    ['so does one with the usual timeout', [trial('t', lasting(10)), ...EXEMPT], [6, 5, 10], NO_MAP],
    ['so does a ValidatingPolicy on trial', [rule({}), ...EXEMPT], [10, undefined, 10], NO_MAP],
    ['so does a trial that would leave the twin only three seconds', [rule(lasting(26)), ...EXEMPT], [10, undefined, 10], NO_MAP],
    ['one that leaves the twin enough keeps its timeout', [trial('t', lasting(7)), ...EXEMPT], [5, 7, 7], NO_MAP],
    ['without any twin, a trial leaves a listed Pod the time to come back', [trial('t')], [undefined, 5, 10], NO_MAP],
    ['it does so in audit mode too', [trial('t')], [undefined, 5, 10], { ...NO_MAP, mode: 'audit' }],
    ['one that ends in time keeps its timeout', [trial('t', lasting(10))], [undefined, 10, 10], NO_MAP],
    ['one beside a slow policy that denies and fails open gets the least', [trial('t'), trial('u', { validationActions: ['Deny'] })], [undefined, 1, 5], NO_MAP],
    ['a trial is shortened without the verified list too', [trial('t')], [undefined, 5, 10], { replacements: undefined }],
  ], oneIn(7))('%s', async (_, others, seconds, cluster) => {
    const { subject } = await generate([policy('p'), ...others], { cluster: cluster ?? {} })
    const all = (await generateObjects(subject, 'token', undefined)).wanted.flatMap(getWebhooks)
    const find = (name: string, start: RegExp) =>
      all.find((each) => getPolicies(each) === name && start.test(stringAt(each, 'name')))
    const found = [find('p', /^twin-/), find('t', /\.mutate\./), find('t', /\.validate\./)]
    expect(found.map((each) => each?.timeoutSeconds)).toEqual(seconds)
  })
})

test(
  'a trial leaves time for the twin of a webhook that the map does not serve',
  FULL_ONLY,
  async () => {
    const spec = { failurePolicy: 'Ignore', validationActions: ['Audit'] }
    const trial = policy('t', { ...spec, webhookConfiguration: { timeoutSeconds: 30 } })
    const { wanted } = await generate([
      policy('p', LENIENT),
      exempting(['p.test/*']),
      WANTING,
      trial,
    ])
    expect(wanted.flatMap(getWebhooks).filter(isTwin).map(getPolicies)).toEqual(['p'])
  },
)

test("a policy's own conditions leave room for the one about marks", async () => {
  const matchConditions = Array.from({ length: 64 }, (_, at) => ({
    name: `c${at}`,
    expression: 'true',
  }))
  const autogen = { podControllers: { controllers: ['none'] } }
  const { wanted } = await generate([policy('p', { matchConditions, autogen })])
  const conditions = objectsAt(wanted.flatMap(getWebhooks)[0], 'matchConditions')
  expect([conditions.length, conditions.at(-1)?.name]).toEqual([64, NOT_MARKED])
})

test('without the key, policies share their webhook as ever, and nothing mentions the mark', async () => {
  const documents = [policy('p'), policy('q', LENIENT), exempting(['p.test/*'])]
  const absent = await generate(documents, { cluster: { replacements: {} } })
  const off = await generate(documents, { cluster: { replacements: { tags: false } } })
  expect(off.wanted.flatMap(getWebhooks)).toEqual(absent.wanted.flatMap(getWebhooks))
  expect(absent.wanted.flatMap(getWebhooks).map(getPolicies)).toEqual(['p+q'])
  expect(JSON.stringify(absent.wanted)).not.toContain(MARK_ANNOTATION)
})
