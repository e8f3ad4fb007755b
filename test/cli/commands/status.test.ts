import { cp, readFile, writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { formatProblem, type Problem } from '#shared/tools/fleet/inspect/problems.ts'
import { project, rule } from '#test/cli/common/policy-folder/folders.ts'
import { ROOT } from '#test/docs/pages.ts'
import { setDateAroundPackagedRoot } from '#test/fakes/packaged-root.ts'
import { keyAttestor, policyDocument } from '#test/shared/policy/documents.ts'
import { mutatingPolicy, setTeam } from '#test/shared/tools/scan/mutations.ts'
import { countersign } from '../harness.ts'
import { scratch } from './simulate/scratch.ts'
import { CONFIG, config, useWebhooksProject } from './webhooks-setup.ts'

useWebhooksProject()

const status = (...args: string[]) =>
  countersign(['status', '--config', config, ...args], { env: { PATH: '' } })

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

test.each([
  ['names a rewrite that leaves the image policy', 'registry.example.com/*', true],
  ['accepts one that stays within it', '*', false],
])('status %s', async (_, glob, isNamed) => {
  const folder = scratch({}).at('cache')
  await cp(`${ROOT}/examples/cache`, folder, { recursive: true })
  const policy = `${folder}/policies/policy.yaml`
  await writeFile(policy, (await readFile(policy, 'utf8')).replace('glob: "*"', `glob: "${glob}"`))
  const { out } = await status('--config', `${folder}/countersign.yaml`)
  expect(out).toMatch(/1 unknown/)
  expect(out.includes('use-cache: Pods are denied, because the rewritten image')).toBe(isNamed)
})

test.each([
  ['notes a trusted root that has never been refreshed', {}, true],
  ['says nothing of a root that no policy needs', { ctlog: { insecureIgnoreTlog: true } }, false],
])('status %s', async (_, more, isNoted) => {
  setDateAroundPackagedRoot('expired')
  const { cosign } = keyAttestor('a')
  const policy = policyDocument({
    attestors: [{ name: 'a', cosign: { key: cosign.key, ...more } }],
  })
  const file = scratch({ 'a.json': JSON.stringify(policy) }).at('a.json')
  const own = CONFIG.replace(/^ +policies: .*\n/m, '')
  await writeFile(config, own.replace(/^policies: .*/m, `policies: ${file}`))
  const { out } = await status()
  expect(out).toMatch(/0 not protected/)
  expect(/^note .*TUF\s+metadata\s+expired.*countersign\s+trust/ms.test(out)).toBe(isNoted)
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
