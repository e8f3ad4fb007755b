// A program that uses the package by its name. It runs in the copy of 0.2.0's data/in, and prints what it got.
import { readFileSync } from 'node:fs'
import * as countersign from 'countersign'

const { scan, fix, render, simulate } = countersign
const file = (name) => ({ name, text: readFileSync(name, 'utf8') })
const [good, bad, policies, mesh] = ['good.yaml', 'bad.yaml', 'policies.yaml', 'webhook.yaml'].map(
  file,
)
const kubernetes = '1.34'
const tried = (work) =>
  Promise.resolve()
    .then(work)
    .catch((thrown) => ({ rejects: thrown.name }))
const all = {
  old: good,
  operation: 'UPDATE',
  user: 'alice',
  group: ['developers'],
  namespace: 'shop',
  kubernetes,
  complete: false,
  controllers: false,
  signal: new AbortController().signal,
}
const ofScan = {
  ...all,
  policies,
  library: file('by-user.yaml'),
  only: ['no-escalation', 'only-alice'],
  skip: 'has-team',
  skipKind: 'Secret',
  strict: false,
  failOnWarn: true,
}
const report = await tried(() =>
  scan([bad, file('deployment.yaml'), file('waived.yaml')], { policies, kubernetes }),
)
const formats = [
  'text',
  'json',
  'sarif',
  'junit',
  'github',
  'policyreport',
  'markdown',
  'html',
  'baseline',
]
const calls = {
  exports: () =>
    Object.fromEntries(Object.entries(countersign).map(([name, value]) => [name, typeof value])),
  scan: () => report,
  'scan, every option': async () => (await scan(good, ofScan)).exitCode,
  'scan, text and objects': async () =>
    (
      await scan([bad.text, { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' } }], {
        policies: policies.text,
      })
    ).counts,
  'scan, the stored baseline': async () =>
    (await scan([bad, file('deployment.yaml')], { policies, baseline: file('baseline.json').text }))
      .exitCode,
  'scan, bad content': async () => (await scan(file('broken.yaml'), { policies })).exitCode,
  'scan, an unknown option': () => scan(good, { compatUnknown: true }),
  fix: async () => {
    const { files, left, report } = await fix(bad, { policies, kubernetes })
    return {
      files,
      left,
      exitCode: report.exitCode,
      isEdited: files[0].text.includes('allowPrivilegeEscalation: false'),
    }
  },
  render: async () =>
    Object.fromEntries(
      await Promise.all(
        formats.map(async (format) => [
          format,
          (await render(report, format, { manifests: bad, color: false })).includes(
            'no-escalation',
          ),
        ]),
      ),
    ),
  simulate: () =>
    simulate(good, {
      with: [mesh, policies],
      kubernetes,
      answers: { '*': ({ request }) => ({ auditAnnotations: { kind: request.kind.kind } }) },
    }),
  'simulate, scripted answers': async () =>
    (await simulate(good, { with: mesh, answers: { 'inject.example.com': ['timeout', 'allow'] } }))
      .verdict,
  'simulate, every option': async () =>
    (
      await simulate(good, {
        ...all,
        with: policies,
        subresource: 'status',
        patch: { status: { phase: 'Running' } },
        patchType: 'merge',
        dryRun: true,
        validate: 'warn',
      })
    ).verdict,
  'simulate, a body': async () =>
    (await simulate(good, { subresource: 'exec', body: { command: ['sh'] } })).verdict,
}
const got = {}
for (const [name, call] of Object.entries(calls)) got[name] = await tried(call)
console.log(JSON.stringify(got))
