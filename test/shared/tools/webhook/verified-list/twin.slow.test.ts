import { describe, expect, test } from 'vitest'
import { getName } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { getWebhooks } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { groupWebhooks } from '#shared/tools/fleet/inspect/dry-run/webhook-groups.ts'
import { findWeakenedPolicies } from '#shared/tools/fleet/sync/losses.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { labelling } from '#test/fakes/pod-mutations.ts'
import { firstOfEach, oneIn, testVariants } from '#test/runner/variants.ts'
import { POD_RULE } from '../policies.ts'
import { covering, DIGEST, exempting, toSpec } from './filter-setup.ts'
import { ownedPod } from './requests.ts'
import { withCondition } from './setup.ts'
import {
  BLOCK,
  defaultDeny,
  findCalled,
  GLOBS,
  generate,
  isTwin,
  POLICY,
  podOf,
  TAG,
  VENDOR,
} from './twin-fixtures.ts'

const IGNORE = { failurePolicy: 'Ignore' }

const lasting = (timeoutSeconds: number, spec: object = {}, name = 'slow') =>
  covering(['unused.io/*'], { webhookConfiguration: { timeoutSeconds }, ...spec }, name)
const NO_TIME = [...'abcdefghijklmn'].map((name) =>
  lasting(1, { validationActions: ['Audit'] }, name),
)
const BLOCKING = [POLICY, VENDOR, BLOCK]

describe('a listed Pod', () => {
  const TWIN = ['twin Ignore']
  const volume = { volumes: [{ name: 'data', image: { reference: TAG } }] }
  const wanting = covering(
    GLOBS,
    {
      validationConfigurations: { mutateDigest: false },
      webhookConfiguration: { timeoutSeconds: 5 },
    },
    'wanting',
  )

  // biome-ignore format: one row per line
  testVariants<[string, object[], JsonObject, string[]]>([
    ['with an exempt tag makes no call', [POLICY, VENDOR], podOf(TAG), []],
    ['makes none if its webhook fails open', [covering(GLOBS, IGNORE), VENDOR], podOf(TAG), []],
    ['makes none beside a block if nothing is exempt', [POLICY, BLOCK], podOf('other.test/proxy:1'), []],
    ["goes to a block's twin alone for an init container", BLOCKING, ownedPod({ containers: [], initContainers: [{ name: 'a', image: TAG }] }), TWIN],
    ['does so for an image volume', BLOCKING, ownedPod({ containers: [], ...volume }), TWIN],
    ['does so if only the functions can apply the exception', [POLICY, exempting([TAG], withCondition("request.name == 'a'")), BLOCK], podOf(TAG), ['validate Fail', 'mutate Fail', ...TWIN]],
    ['goes to the twin if a policy that does not pin needs the digest', [POLICY, VENDOR, wanting], podOf(TAG), ['validate Fail', ...TWIN]],
    ["goes to the block's own webhook if no twin fits", [...BLOCKING, ...NO_TIME], podOf(TAG), ['mutate Fail']],
    ['skips it then with an exempt digest', [...BLOCKING, ...NO_TIME], podOf(TAG + DIGEST), []],
  ], firstOfEach((row) => String(row.at(-1))))('%s', async (_, documents, pod, expected) => {
    expect(await findCalled(documents, pod)).toEqual(expected)
  })
})

describe('under an exception that skips its signer, a listed tag', () => {
  const inNamespace = (name: string) => withCondition(`request.namespace == '${name}'`)
  const SKIP = exempting(undefined, inNamespace('default'))
  const policyRefs = [{ kind: 'ImageValidatingPolicy', name: 'default-deny' }]
  const sparing = (spec: object = {}, images?: string[]) =>
    exempting(images, { policyRefs, ...spec }, 'spare')

  // biome-ignore format: one row per line
  testVariants<[string, object[], string[]]>([
    ['goes to the twin, since default deny needs its digest', [POLICY, defaultDeny()], ['twin Ignore']],
    ['does so if default deny exempts only other images', [POLICY, defaultDeny(), sparing({}, ['own.test/other/*'])], ['twin Ignore']],
    ['does so if default deny exempts another namespace', [POLICY, defaultDeny(), sparing(inNamespace('other'))], ['twin Ignore']],
    ['does so if the exception from default deny ends first', [POLICY, defaultDeny(), sparing({ expiresAt: '2026-01-01T00:00:00Z' })], ['twin Ignore']],
    ['does so if only the functions can tell whether default deny exempts it', [POLICY, defaultDeny(), sparing(withCondition("request.name == 'a'"))], ['twin Ignore']],
    ['goes to the webhook itself if that fails open', [covering(GLOBS, IGNORE), defaultDeny()], ['mutate Ignore']],
    ['is not pinned if default deny exempts the namespace too', [POLICY, defaultDeny(), sparing(inNamespace('default'))], []],
    ['is not pinned if default deny covers other images', [POLICY, defaultDeny({}, ['other.test/*'])], []],
    ['is not pinned for a default-deny policy that only audits', [POLICY, defaultDeny({ validationActions: ['Audit'] })], []],
  ], firstOfEach((row) => String(row.at(-1))))('%s', async (_, documents, expected) => {
    const called = await findCalled([...documents, SKIP], podOf(TAG))
    expect(called.filter((each) => !each.startsWith('validate'))).toEqual(expected)
  })

  test('needs no twin if default deny shares the webhook, where the tag stays in the entry', async () => {
    const shared = defaultDeny({ webhookConfiguration: undefined })
    expect((await generate([POLICY, shared, SKIP])).twins).toEqual([])
  })
})

test.each<[string, JsonObject, boolean]>([
  ['whose entry has just left the list', podOf(TAG), true],
  ['without an owner', ownedPod(toSpec([TAG]), { ownerReferences: [] }), false],
])('the twin gets a Pod %s, or does not, whatever the list says', async (_, pod, expected) => {
  const called = await findCalled(BLOCKING, pod, { isListed: false })
  expect(called.includes('twin Ignore')).toBe(expected)
})

describe('the timeouts of the twins', () => {
  const exempt = (name: string, spec: object = {}) => [
    lasting(10, spec, name),
    exempting(['unused.io/*'], { policyRefs: [{ kind: 'ImageValidatingPolicy', name }] }, name),
  ]
  const ofTeam = (team: string) =>
    exempt(team, {
      matchConstraints: { resourceRules: [POD_RULE], namespaceSelector: { matchLabels: { team } } },
    })
  const unpinning = { ...IGNORE, validationConfigurations: { mutateDigest: false } }

  // biome-ignore format: one row per line
  testVariants<[string, object[], object, number[], string[]]>([
    ["are the webhook's own if that fits twice", [POLICY, VENDOR], {}, [10], []],
    ['are shorter otherwise', [POLICY, VENDOR], { timeouts: { mutateSeconds: 30 } }, [16], []],
    ['share the time of one request', [...exempt('a'), ...exempt('b')], {}, [8, 8], []],
    ['do not share it if no Pod meets both', [...ofTeam('a'), ...ofTeam('b')], {}, [10, 10], []],
    ['leave time for a validating webhook that fails open', [POLICY, VENDOR, lasting(20, unpinning)], {}, [6], []],
    ['leave time for a MutatingPolicy that fails open', [POLICY, VENDOR, labelling('m', 'a', "'b'", IGNORE)], { timeouts: { mutateSeconds: 20 } }, [6], []],
    ['leave none for a webhook that fails closed', [POLICY, VENDOR, lasting(30)], {}, [10], []],
    ['get time from a slow policy that denies and fails open', [POLICY, VENDOR, lasting(10, IGNORE)], {}, [4], []],
    ['do not fit beside very many webhooks that fail open', [POLICY, VENDOR, ...NO_TIME], {}, [], ['p exempt-tags']],
    ['fit once the timeouts are lowered, as advised', [POLICY, VENDOR, lasting(5, IGNORE)], {}, [8], []],
  ], oneIn(4))('%s', async (_, documents, cluster, seconds, blocking) => {
    const { subject, twins } = await generate([...documents, defaultDeny()], cluster)
    const { obstacles } = await findVerifiedLists(subject)
    expect(twins.map(({ timeoutSeconds }) => timeoutSeconds)).toEqual(seconds)
    expect(obstacles.map(({ policy, reason }) => `${policy.name} ${reason}`)).toEqual(blocking)
  })
})

describe('a twin', () => {
  const later = {
    kind: 'MutatingWebhookConfiguration',
    metadata: { name: 'zzzz' },
    webhooks: [{ name: 'inject.example.com', rules: [{ ...POD_RULE }] }],
  }

  testVariants<[string, Parameters<typeof generate>]>([
    ['without an exception', [[POLICY]]],
    ['for an exception alone', [[POLICY, VENDOR]]],
    ['for one that names a digest', [[POLICY, exempting([TAG + DIGEST]), defaultDeny()]]],
    ['in audit mode', [BLOCKING, { mode: 'audit' }]],
    ['without the verified list', [BLOCKING, { replacements: undefined }]],
    ['while a later webhook keeps the list from being used', [BLOCKING, {}, [later]]],
  ])('is not made %s', async (_, inputs) => {
    expect((await generate(...inputs)).twins).toEqual([])
  })

  test('comes last, and calls the same URL as its webhook', async () => {
    const { wanted, twins } = await generate([POLICY, VENDOR, defaultDeny()])
    const [webhook, ...others] = getWebhooks(wanted[0])
    expect(others).toEqual(twins)
    expect(twins).toMatchObject([
      { clientConfig: webhook!.clientConfig, reinvocationPolicy: 'IfNeeded' },
    ])
  })

  test('gets no companion policy', async () => {
    const { wanted } = await generate(BLOCKING, { webhooks: { companion: true } })
    expect(wanted.map(getName).filter((name) => name.includes('twin'))).toEqual([])
  })

  test('need not answer a dry run, and its removal weakens no policy', async () => {
    const { subject, wanted } = await generate(BLOCKING)
    const without = wanted.map((each) => ({
      ...each,
      webhooks: getWebhooks(each).filter((webhook) => !isTwin(webhook)),
    }))
    const tested = groupWebhooks(wanted, subject.hash).flatMap(({ webhooks }) => webhooks)
    expect(tested).toEqual(without.flatMap(getWebhooks))
    expect(findWeakenedPolicies(wanted, without)).toEqual([])
  })
})
