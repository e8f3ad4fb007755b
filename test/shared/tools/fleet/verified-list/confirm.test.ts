import { expect, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { formatDryRunAnswer } from '#shared/admission/dry-run/pod.ts'
import { formatFunctionReport } from '#shared/admission/dry-run/report.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import { type Deployed, describeFiles } from '#shared/tools/fleet/inspect/functions/compare.ts'
import { confirmAnswer, confirmFiles } from '#shared/tools/fleet/verified-list/confirm.ts'
import { deploymentOf } from '#test/contract/deploy.ts'
import { storedNamespace } from '#test/fakes/running.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'

const MUTATE = { phase: 'mutate' }

// The number is that of the functions whose answer may show that a hash was replaced.
test.each<[string, Partial<Deployed>[], RegExp | undefined, number]>([
  ['both functions confirm the files', [{}, MUTATE], undefined, 2],
  ['so do functions with a policy bundle', [{ source: 'bundle' }], undefined, 1],
  ["another cluster's answer is ignored", [{}, { cluster: 'lab', policySet: 'x' }], undefined, 1],
  ['other policies do not', [{ policySet: 'x' }], /run policy set x/, 1],
  ['nor do they in one function', [{}, { ...MUTATE, policySet: 'x' }], /run policy set x/, 2],
  ['other settings do not', [{ settings: 'x' }], /settings differ/, 1],
  ['settings that are not reported do not', [{ settings: undefined }], /settings differ/, 1],
  ['another mode does not', [{ mode: 'audit' }], /settings differ/, 1],
  [
    'a version before 0.10.0 does not',
    [{ version: '0.9.0', policySet: 'x' }],
    /too old.*deploy/,
    1,
  ],
  ['another version does not', [{ version: '0.10.0' }], /do not run version 1.0.0/, 1],
  ['the same build does', [{ build: 'aa' }], undefined, 1],
  ['another build does not', [{ build: 'bb' }], /build 1.0.0\+bb .* runs 1.0.0\+aa: refresh/, 1],
  ['nor does one instance of another build', [{ build: 'aa' }, { build: 'bb' }], /\+bb/, 2],
  ['functions that report no build do', [{ build: undefined }], undefined, 1],
  ['mutate alone does not', [MUTATE], /did not report/, 1],
  ['another cluster alone does not', [{ cluster: 'lab' }], /did not report/, 0],
  ['a fallback neither confirms nor replaces', [{ source: 'fallback' }], /no policy bundle/, 0],
  ['nor does a function without policies', [{}, { source: 'none' }], /no policy bundle/, 1],
])('%s', async (_, changes, refusal, told) => {
  const deployment = await deploymentOf([policyDocument()])
  const cluster = deployment.config.clusters[0]!
  const subject = { deployment, cluster, hash: nodeHash, version: '1.0.0', build: 'aa' }
  const same = { ...describeFiles(subject), phase: 'validate', source: 'build', version: '1.0.0' }
  const reports = changes.map((change) => ({ ...same, ...change }))
  const confirmation = confirmAnswer({ reports, problems: [] }, subject)
  expect([confirmation.refusal, confirmation.running.length]).toEqual([
    refusal && expect.stringMatching(refusal),
    told,
  ])
})

const SECOND = { policySet: 'x', config: 'x', settings: 'x', baseName: 'audit.countersign.dev' }
const failing = (baseName: string) => `failed calling webhook "a.validate.${baseName}": refused`

// The number is that of the answers which may show that the policies of the list were replaced.
test.each<[string, { only?: string; policySet?: string }[], string | undefined, string, number]>([
  ['is confirmed beside a second project', [SECOND, {}], undefined, 'current', 1],
  ["does not wait for a trial's mutate", [{ only: 'validate' }], undefined, 'current', 1],
  [
    'sees its own functions change beside one',
    [SECOND, { policySet: 'y' }],
    undefined,
    'other-policies',
    1,
  ],
  ['learns nothing from a second project alone', [SECOND], undefined, 'unknown', 0],
  ['nor while its functions are down', [SECOND], failing('countersign.dev'), 'down', 0],
  [
    "does not take a second project's outage for its own",
    [],
    failing(SECOND.baseName),
    'unknown',
    0,
  ],
])('a refresh %s', async (_, answers, refusal, state, told) => {
  const deployment = await deploymentOf([policyDocument({ validationActions: ['Audit'] })])
  const cluster = deployment.config.clusters[0]!
  const subject = { deployment, cluster, hash: nodeHash, version: '1.0.0' }
  const own = { ...describeFiles(subject), source: 'build', version: '1.0.0' }
  const warnings = answers.flatMap(({ only, ...change }, at) => {
    const path = `/v1/prod/token-${at}`
    return (only ? [only] : ['mutate', 'validate']).flatMap((phase) => [
      formatDryRunAnswer(`${path}/ivpol/${phase}`, nodeHash),
      formatFunctionReport(path, nodeHash, {
        ...own,
        phase,
        baseName: 'countersign.dev',
        ...change,
      }),
    ])
  })
  const headers = { warning: warnings.map((text) => `299 - "${text}"`).join(', ') }
  const { signal } = new AbortController()
  const client = new KubeClient(async (path) => {
    if (!path.includes('/pods')) return Response.json({ items: [storedNamespace('shop')] })
    const body = refusal ? { kind: 'Status', code: 400, message: refusal } : {}
    return Response.json(body, { status: refusal ? 400 : 201, headers })
  }, signal)
  const fetch = () => Promise.reject(new Error('the refresh has no token'))
  const confirmation = await confirmFiles({ ...subject, client, signal, fetch })
  expect([confirmation.state, confirmation.running.length]).toEqual([state, told])
})
