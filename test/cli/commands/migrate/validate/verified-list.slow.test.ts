import { expect, test } from 'vitest'
import { getWebhooks } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { notPassingCondition } from '#shared/tools/webhook/verified-list/passing/condition.ts'
import { createPassingTest } from '#shared/tools/webhook/verified-list/passing/explain.ts'
import { listLibrarySamples } from '#test/cluster/parts/passing/samples.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { ownedPod } from '#test/shared/tools/webhook/verified-list/requests.ts'
import { subjectOf } from '#test/shared/tools/webhook/verified-list/setup.ts'
import { is, oldException, oldPolicy, translated } from './setup.ts'

const NAMESPACES = Array.from({ length: 20 }, (_, at) => `platform-team-${at}`)
const EXCLUDING = { exclude: { any: [{ resources: { namespaces: NAMESPACES } }] } }
const FOR_ADMINS = { exclude: { any: [{ subjects: [{ kind: 'Group', name: 'admins' }] }] } }
const PRECONDITION = { preconditions: [is('{{ request.namespace }}', 'NotEquals', 'lab')] }
const EXCEPTION = oldException({
  match: { any: [{ resources: { kinds: ['Pod'], namespaces: ['lab'], names: ['legacy-*'] } }] },
})

const standard = (level: string, version: string, rule: object = {}) =>
  oldPolicy({ podSecurity: { level, version } }, rule)

const SIMPLE = oldPolicy({ pattern: { spec: { '=(hostIPC)': false } } }, {}, {}, { name: 'simple' })

const RESTRICTED = {
  runAsNonRoot: true,
  allowPrivilegeEscalation: false,
  capabilities: { drop: ['ALL'] },
  seccompProfile: { type: 'RuntimeDefault' },
}

const withContext = (securityContext: object) =>
  ownedPod({ containers: [{ name: 'app', image: 'app:1', securityContext }] })

async function plan(documents: readonly object[]) {
  const { written, omitted } = await translated(documents)
  expect(omitted).toEqual([])
  const subject = await subjectOf(written)
  const { wanted } = await generateObjects(subject, 'token', undefined)
  return { ...(await findVerifiedLists(subject)), webhooks: wanted.flatMap(getWebhooks) }
}

// The oldest version has the most checks.
testVariants<[string, object[]]>(
  [
    ['baseline', [standard('baseline', 'latest')]],
    ['restricted', [standard('restricted', 'latest')]],
    ['the oldest baseline', [standard('baseline', 'v1.25')]],
    [
      'the oldest restricted, which excludes namespaces',
      [standard('restricted', 'v1.25', EXCLUDING)],
    ],
    ['restricted, which excludes users', [standard('restricted', 'latest', FOR_ADMINS)]],
    ['restricted, with a precondition', [standard('restricted', 'latest', PRECONDITION)]],
    ['restricted, with an exception', [standard('restricted', 'latest'), EXCEPTION]],
  ],
  (_, at) => at === 0 || at === 6,
)('the API server evaluates %s by itself, in the webhook of another rule', async (_, documents) => {
  const [alone, { obstacles, passing, webhooks }] = [
    await plan([SIMPLE]),
    await plan([SIMPLE, ...documents]),
  ]
  expect(obstacles).toEqual([])
  expect(webhooks).toHaveLength(alone.webhooks.length)
  const listReasons = (securityContext: object) =>
    passing
      .flatMap((list) =>
        createPassingTest(list)(withContext(securityContext), { username: 'a' }, 0),
      )
      .map(({ kind }) => kind)
  expect(listReasons(RESTRICTED)).toEqual([])
  expect(listReasons({ ...RESTRICTED, procMount: 'Unmasked' })).toEqual(['not-passed'])
})

test(
  'migrated restricted needs a shorter condition than the library of the same standard',
  FULL_ONLY,
  async () => {
    const countChars = ({ passing }: Awaited<ReturnType<typeof findVerifiedLists>>) =>
      passing.reduce((sum, list) => sum + notPassingCondition(list).expression.length, 0)
    const library = await subjectOf(listLibrarySamples(['restricted']).flat())
    const chars = countChars(await plan([standard('restricted', 'v1.25', EXCLUDING)]))
    expect(chars).toBeGreaterThan(0)
    expect(chars).toBeLessThan(countChars(await findVerifiedLists(library)))
  },
)
