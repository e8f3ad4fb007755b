import { expect, test } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { ProblemType } from '#shared/tools/fleet/inspect/problem-types.ts'
import { fail } from '#shared/tools/fleet/inspect/problems.ts'
import { isFailingClosed } from '#shared/tools/fleet/status/fails-closed.ts'
import { listActions } from '#shared/tools/fleet/status/files.ts'
import type { Enforcement } from '#shared/tools/fleet/status/report.ts'
import { getStatusLabel, summarizeStatus } from '#shared/tools/fleet/status/table.ts'
import { minimal } from '#test/cli/config/parse-setup.ts'
import { deploymentOf } from '#test/functions/policy-bundle/setup.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { cluster as statusOf } from './table-setup.ts'

const config = parseConfig(minimal)

interface Outage {
  failures?: ProblemType[]
  isDryRunDenied?: boolean
  enforcement?: Enforcement
  spec?: object
  cluster?: Partial<ClusterConfig>
}

const ANSWERED = { isDryRunDenied: false, enforcement: 'denies' } as const

// biome-ignore format: one row per line
test.each<[string, Outage, boolean]>([
  ['the functions are down', {}, true],
  ['a registry is down', { ...ANSWERED, failures: ['registry-fails'] }, true],
  ['a key service is down', { ...ANSWERED, failures: ['key-fails'] }, true],
  ['the list has expired too', { failures: ['functions-down', 'replacements-end'] }, true],
  ['the digest map is full too', { failures: ['functions-down', 'digest-map-full'] }, true],
  ['the controller is paused too', { failures: ['functions-down', 'paused'] }, true],
  ['nothing is down', { ...ANSWERED, failures: ['paused'] }, false],
  ['the dry-run Pod got in', { isDryRunDenied: false }, false],
  ['a namespace is under break-glass', { failures: ['functions-down', 'break-glass'] }, false],
  ['a stored webhook fails open', { failures: ['functions-down', 'failing-open'] }, false],
  ['a webhook is missing', { failures: ['functions-down', 'webhooks-missing'] }, false],
  ['the list was edited', { failures: ['functions-down', 'replacements-edited'] }, false],
  ['the functions run other policies', { ...ANSWERED, failures: ['key-fails', 'other-policies'] }, false],
  ['the policy fails open', { spec: { failurePolicy: 'Ignore' } }, false],
  ['the policy only audits', { spec: { validationActions: ['Audit'] } }, false],
  ['the cluster only audits', { cluster: { mode: 'audit' } }, false],
  ['the config makes the webhooks fail open', { cluster: { webhooks: { forceIgnore: true } } }, false],
])('status tells whether a cluster fails closed if %s', async (_, outage, expected) => {
  const { failures = ['functions-down'], isDryRunDenied = true, enforcement = 'unknown' } = outage
  const { policies } = await deploymentOf([policyDocument({ ...outage.spec })], config)
  const cluster = { ...config.clusters[0]!, ...outage.cluster }
  const problems = failures.map((type) => fail(type, ''))
  const found = { enforcement, isDryRunDenied, problems, files: { policySet: '', mode: '', ...listActions(policies, cluster) } }
  expect(isFailingClosed(found, policies, cluster)).toBe(expected)
})

test('the table and its summary do not call such a cluster unprotected', () => {
  const found = { ...statusOf('unknown', fail('functions-down', '')), failsClosed: true } as const
  expect([found.status, getStatusLabel(found), summarizeStatus([found])]).toEqual([
    'not-protected',
    'fails-closed',
    '1 cluster: 0 protected and up to date, 1 denying what cannot be verified, 0 not protected, 0 unknown',
  ])
})
