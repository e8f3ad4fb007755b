import { expect, test } from 'vitest'
import { renderStatus } from '#cli/commands/audit/html/status.ts'
import { parseConfig } from '#cli/config/parse.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { LoginResult } from '#shared/admission/dry-run/logins.ts'
import type { Evidence } from '#shared/tools/fleet/inspect/check/findings.ts'
import { describeFindings } from '#shared/tools/fleet/inspect/check/problems.ts'
import type { Deployed } from '#shared/tools/fleet/inspect/functions/compare.ts'
import { findLoginProblem } from '#shared/tools/fleet/inspect/functions/logins.ts'
import { listPolicyProblems } from '#shared/tools/fleet/inspect/functions/through-cluster.ts'
import { PROBLEM_TYPES, type ProblemType } from '#shared/tools/fleet/inspect/problem-types.ts'
import { fail, note } from '#shared/tools/fleet/inspect/problems.ts'
import { noteRewrites } from '#shared/tools/fleet/status/files.ts'
import { getStatusLabel } from '#shared/tools/fleet/status/table.ts'
import { listObstacles } from '#shared/tools/fleet/status/verified-list.ts'
import { having, minimal } from '#test/cli/config/parse-setup.ts'
import { rewriting } from '#test/fakes/pod-mutations.ts'
import { deploymentOf } from '#test/functions/policy-bundle/setup.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { cluster } from './table-setup.ts'

// Programs read these names in the JSON of status, so none may change.
const DIFFERENCES = `webhooks-drifted paused token other-policies other-mode other-config
  digest-map-no-twin webhooks-stuck`
const GAPS = `unused-selector excluded-images missing-policy skipped-policy exception-too-wide
  replacements-none`
const OTHERS = `webhooks-missing webhooks-flavour failing-open break-glass cluster-unread
  other-cluster ca-file not-tested later-webhook platform platform-excludes kubernetes-version
  functions-down other-build functions-too-old bundle-not-loaded login-fails login-not-tried
  key-fails secret-fails registry-fails policy-fails policy-rejects rewrite-fails policy-not-tried
  audit-only unused-policy rewrite-not-verified access-ends login-ends bundle-ends exception-ends
  exception-ended trusted-root certificate replacements-missing replacements-edited
  replacements-end replacements-not-granted replacements-unread replacements-empty
  replacements-outdated replacements-blocked digest-map-unsupported digest-map-missing
  digest-map-blocked digest-map-full login-ca
  digest-map-changed digest-map-left-over webhooks-shared gitops-blocked gitops-unread
  break-glass-unguarded replacements-unpinned time-runs-out`

const listTypes = (names: string) => names.split(/\s+/) as ProblemType[]
const ALL = [DIFFERENCES, GAPS, OTHERS].flatMap(listTypes)

test('the table has exactly these types', () => {
  expect(Object.keys(PROBLEM_TYPES).sort()).toEqual(ALL.toSorted())
})

test.each(ALL)("%s has its word in the table, and its place on the audit's page", (type) => {
  const noted = cluster('denies', note(type, 'the reason'))
  const page = JSON.stringify(renderStatus({ exitCode: 0, time: '', clusters: [noted] }))
  expect([getStatusLabel(cluster('denies', fail(type, ''))), page.includes('the reason')]).toEqual([
    listTypes(DIFFERENCES).includes(type) ? 'differs' : 'not-protected',
    listTypes(GAPS).includes(type),
  ])
})

const now = Date.parse('2027-01-01')
const config = parseConfig(having('clusters.0.replacements', { validHours: 24 }))

async function subjectOf(...documents: object[]) {
  const deployment = await deploymentOf(documents, config)
  return { deployment, cluster: config.clusters[0]!, hash: nodeHash }
}

const login = (result: Omit<LoginResult, 'name'>) => () => {
  const plain = parseConfig(minimal)
  const subject = { config: plain, cluster: plain.clusters[0]!, now }
  return [findLoginProblem({ name: 'vault', ...result }, subject)]
}

const reporting = (change: Partial<Deployed>) => () => {
  const files = { cluster: 'prod', policySet: 'a', mode: 'enforce' } as const
  return listPolicyProblems([{ ...files, ...change }], files)
}

async function failSecret() {
  const evidence = [{ name: 'PASSWORD', phase: 'validate', state: 'error' } as Evidence]
  const finding = { id: '', type: 'secret', name: 'PASSWORD', state: 'fails', evidence } as const
  return describeFindings([finding], await subjectOf(policyDocument()))
}

async function rewriteAway() {
  const verifying = policyDocument({
    matchImageReferences: [{ glob: 'origin.test/*' }],
    validations: [
      {
        expression: 'images.containers.all(i, verifyImageSignatures(i, [attestors.release]) > 0)',
      },
    ],
  })
  const { deployment } = await subjectOf(verifying, rewriting('origin.test', 'cache.test'))
  return noteRewrites(deployment.policies, now)
}

async function blockList() {
  const subject = await subjectOf(policyDocument(), rewriting('origin.test', 'cache.test'))
  return (await listObstacles(subject)).problems
}

test.each([
  ['a refused login', 'fail', 'login-fails', login({ state: 'refused' })],
  ['a login without rights', 'fail', 'login-fails', login({ state: 'forbidden' })],
  ['a login without a credential', 'fail', 'login-fails', login({ state: 'no-credential' })],
  ['a login without an answer', 'unknown', 'login-not-tried', login({ state: 'unreachable' })],
  ['a token that ends', 'note', 'login-ends', login({ state: 'ok', ends: '2027-01-03T00:00:00Z' })],
  ['a secret that cannot be read', 'fail', 'secret-fails', failSecret],
  ['a function without its bundle', 'note', 'bundle-not-loaded', reporting({ source: 'fallback' })],
  ['a call as another cluster', 'unknown', 'other-cluster', reporting({ cluster: 'test' })],
  ['a rewrite that leaves its policy', 'note', 'rewrite-not-verified', rewriteAway],
  ['a policy that needs the functions', 'note', 'replacements-blocked', blockList],
] as const)('%s is reported as %s %s', async (_, level, type, find) => {
  expect((await find())[0]).toMatchObject({ level, type })
  expect(PROBLEM_TYPES[type].levels).toContain(level)
})
