import { execFileSync } from 'node:child_process'
import { symlink } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { COMMAND_GROUPS } from '#cli/commands.ts'
import { recorder } from '../harness.ts'
import { LINT } from './saved-names-setup.ts'
import {
  CONFIG,
  ONLY_ABSENT_KEYS,
  POD,
  POLICY,
  PROJECT,
  SECOND,
  saved,
  TEST,
} from './saved-project.ts'

/** These print every warning about the policies, and take long to succeed. */
const WARNING_ALL = ['build', 'bundle', 'dev', 'serve --behind-proxy', 'controller --once']
const CLEAN = { code: 0, out: '1 file, 1 policy: no errors, 0 warnings\n', err: ONLY_ABSENT_KEYS }

describe('a file in the policy folder that is not read', () => {
  test.each([
    ...['a.yaml.bak', 'a.yaml~', '#a.yaml#', '.a.yaml.swp', 'a.yaml.orig', 'a.yaml.~1~'],
    ...['a.yaml.bak-20240101', 'a.yaml.disabled', 'a.yaml.tmpl', 'a.yaml-e', 'README.md'],
  ])('is neither a policy nor an error if it is %s', async (name) => {
    const { run } = await saved({ ...PROJECT, [`policies/${name}`]: POLICY })
    expect(await run(`${LINT} --strict`)).toEqual(CLEAN)
  })

  test('is not named if it holds no policy, and a pipe is not waited for', async () => {
    const others = { 'policies/OWNERS': 'shop\n', 'policies/a.png': Uint8Array.of(0x89, 0x50) }
    const { run, at } = await saved({ ...PROJECT, ...others })
    execFileSync('mkfifo', [at('policies/pipe')])
    expect(await run(`${LINT} --strict`)).toEqual(CLEAN)
  })

  const CLUSTER = '--config @/countersign.yaml --cluster prod'
  const READERS = [
    `${LINT} --strict`,
    'scan @/pod.yaml --config @/countersign.yaml',
    'simulate -f @/pod.yaml --config @/countersign.yaml',
    'verify 127.0.0.1:1/web:1 --config @/countersign.yaml',
    'test @/t',
    'chart-values --config @/countersign.yaml',
    `webhooks ${CLUSTER} --token-placeholder`,
    `doctor ${CLUSTER} --token-file @/token --endpoint https://127.0.0.1:1`,
    `sync ${CLUSTER} --check --kubeconfig @/none`,
    `status ${CLUSTER} --kubeconfig @/none`,
    `audit ${CLUSTER} --kubeconfig @/none`,
    `rbac ${CLUSTER} --for audit`,
    'clusters remove prod --config @/countersign.yaml --config-only --dry-run',
  ]
  const FILES = {
    ...PROJECT,
    'policies/b.YAML': SECOND,
    'pod.yaml': POD,
    token: 'a',
    't/kyverno-test.yaml': TEST.replace('/a.yaml', '').replace('pod.yaml', '../pod.yaml'),
  }
  const NAMED = /policies\/b\.YAML.{1,12}is\s+skipped/gs

  test.each(READERS)('is named once by %s', async (line) => {
    const { out, err } = await (await saved(FILES)).run(line)
    expect((out + err).match(NAMED)).toHaveLength(1)
  })

  test.each([
    ['c.txt', true],
    ['c', true],
    ['c.yml.txt', true],
    ['c.md', false],
    ['c.bak', false],
    ['.gitkeep', false],
  ])('as %s is named by scan --policies: %s', async (name, isNamed) => {
    const { run } = await saved({ ...FILES, [`policies/${name}`]: SECOND })
    const { out } = await run('scan @/pod.yaml --no-project --policies @/policies -o json')
    expect(/skipped [^"]*/.exec(out)?.[0].includes(`policies/${name} `) ?? false).toBe(isNamed)
  })

  test.each([
    `webhooks ${CLUSTER} --token-placeholder -o json`,
    `doctor ${CLUSTER} --token-file @/token --endpoint https://127.0.0.1:1 -o json`,
    'test @/t -o json',
  ])('is named beside the output of %s', async (line) => {
    const { out, err } = await (await saved(FILES)).run(line)
    expect([JSON.parse(out), err]).toEqual([expect.any(Object), expect.stringMatching(NAMED)])
  })

  test('is named by every command that takes a config, unless it reads no policies', async () => {
    // deploy leaves the policies to build, or to the code of chart-values.
    const lines = [...READERS, ...WARNING_ALL, 'deploy', 'tokens', 'trust', 'sign', 'attest']
    for (const [name, [, load]] of Object.values(COMMAND_GROUPS).flatMap((group) =>
      Object.entries(group),
    )) {
      const command = (await load())({ io: recorder().io, action: () => async () => undefined })
      const options = [command, ...command.commands].flatMap((each) => each.options)
      if (!options.some(({ long }) => long === '--config')) continue
      expect(lines.map((line) => line.split(' ')[0])).toContain(name)
    }
  })

  test.each([
    `webhooks ${CLUSTER} --token-placeholder`,
    ...WARNING_ALL.map((name) => `${name} --config @/countersign.yaml`),
  ])('is named by %s where the config misses its policy', async (line) => {
    const config = `${CONFIG}    policies: [second]\n`
    const { code, err } = await (await saved({ ...FILES, 'countersign.yaml': config })).run(line)
    expect([code, err.match(NAMED)?.length]).toEqual([2, 1])
  })

  test('is named by test if it is a resource', async () => {
    const test = TEST.replace('pod.yaml', 'pods')
    const { run } = await saved({ ...PROJECT, 't/kyverno-test.yaml': test, 't/pods/a.YAML': POD })
    expect((await run('test @/t')).err).toContain('@/t/pods/a.YAML has no resources')
  })
})

test('a test file is run whatever the case of its name', async () => {
  const { run } = await saved({ ...PROJECT, 't/kyverno-test.YAML': TEST, 't/pod.yaml': POD })
  expect((await run('test @')).out).toContain('@/t/kyverno-test.YAML')
})

test('a test is run once beside a link that leads back', async () => {
  const { run, at } = await saved({ ...PROJECT, 't/kyverno-test.yaml': TEST, 't/pod.yaml': POD })
  await symlink('.', at('again'))
  expect(JSON.parse((await run('test @ -o json')).out).tests).toHaveLength(1)
})
