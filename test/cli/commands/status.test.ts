import { writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { formatProblem, type Problem } from '#shared/tools/fleet/inspect/problems.ts'
import { project, rule } from '#test/cli/common/policy-folder/folders.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { mutatingPolicy, setTeam } from '#test/shared/tools/scan/mutations.ts'
import { status } from './status-setup.ts'
import { CONFIG, config, useWebhooksProject } from './webhooks-setup.ts'

useWebhooksProject()

test.each([
  ['an unknown cluster', ['--cluster', 'nowhere'], /has no cluster nowhere/],
  ['a timeout that is no duration', ['--timeout', 'soon'], /expected a duration/],
  ['a timeout of zero', ['--timeout', '0'], /expected a duration/],
])('status refuses %s', async (_, args, error) => {
  expect(await status(...args)).toMatchObject({
    code: 2,
    out: '',
    err: expect.stringMatching(error),
  })
})

test('clusters that cannot be reached are unknown, and each still has its row', async () => {
  const { code, out } = await status()
  expect(out).toMatch(/^prod-eu +unknown +unknown +unknown +- /m)
  expect(out).toMatch(/^unknown +prod-eu: .*kubectl.* is not on the PATH/m)
  expect([code, out]).toEqual([2, expect.stringMatching(/: 0 protected and up to date, 0 not/)])
})

test('a cluster that is known to be unprotected decides the exit code, beside unknown ones', async () => {
  await writeFile(
    config,
    CONFIG.replace(/^( +)- name: prod-eu\n/m, '$&$1  notAfter: 2020-01-01T00:00:00Z\n'),
  )
  const { code, out } = await status('-o', 'json')
  const states = JSON.parse(out).clusters.map((each: { status: string }) => each.status)
  expect([code, new Set(states)]).toEqual([1, new Set(['not-protected', 'unknown'])])
})

test('status names the policies that ignoreOtherKinds skips, and no others', async () => {
  const old = { apiVersion: 'kyverno.io/v1', kind: 'ClusterPolicy', metadata: { name: 'old' } }
  const other = { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy' }
  const all = [
    policyDocument(),
    rule('a'),
    rule('shop/b'),
    mutatingPolicy('add', setTeam()),
    old,
    other,
  ]
  const { at } = project({ 'all.yaml': all }, 'ignoreOtherKinds: true\n')
  const { out } = await status('--config', at('countersign.yaml'), '-o', 'json')
  const problems: Problem[] = JSON.parse(out).clusters[0].problems
  const skipped = problems.filter(
    ({ type, level }) => type === 'skipped-policy' && level === 'note',
  )
  expect(skipped.map(formatProblem)).toEqual([
    expect.stringMatching(/: ClusterPolicy old; keep the engine/),
  ])
})
