import { symlink } from 'node:fs/promises'
import { describe, expect, onTestFinished, test } from 'vitest'
import {
  CONFIG,
  ONLY_ABSENT_KEYS,
  POD,
  POLICY,
  PROJECT,
  type SavedFiles,
  SECOND,
  saved,
  TEST,
} from './saved-project.ts'

const CLEAN = '1 file, 1 policy: no errors, 0 warnings\n'
const TESTS = { 'tests/kyverno-test.yaml': TEST, 'tests/pod.yaml': POD }
const lint = async (files: SavedFiles, paths = '@') => (await saved(files)).run(`lint ${paths}`)

describe('lint of a folder', () => {
  test('finds no error in what init writes', async () => {
    const { run } = await saved({})
    expect((await run('init @ --local-key --endpoint https://admission.shop.internal')).code).toBe(
      0,
    )
    expect(await run('lint @')).toEqual({ code: 0, out: CLEAN, err: '' })
  })

  test.each<[string, SavedFiles]>([
    ['a config', PROJECT],
    ['a config of another name', { 'prod.yaml': CONFIG, 'policies/a.yaml': POLICY }],
    ['a config further down', { 'a/countersign.yaml': CONFIG, 'a/policies/a.yaml': POLICY }],
    ['two configs of the same policies', { ...PROJECT, 'staging.yaml': CONFIG }],
    ['tests', { ...PROJECT, ...TESTS }],
    ['tests without a config', { 'policies/a.yaml': POLICY, ...TESTS }],
    ['the settings of tools', { 'a.yaml': POLICY, 'package.json': '{}', '.github/a.yml': 'a: b' }],
    ['templates', { ...PROJECT, 'deploy/roles.yml': 'a: !Ref b', 'deploy/pod.yaml': POD }],
    ['a large file', { ...PROJECT, 'dist/a.json': ' '.repeat(2 ** 21) }],
    ['installed packages', { ...PROJECT, 'node_modules/a/countersign.yaml': 'a: b' }],
  ])('knows %s', async (_, files) => {
    expect(await lint(files)).toEqual({ code: 0, out: CLEAN, err: ONLY_ABSENT_KEYS })
  })

  test.each<[string, SavedFiles, string]>([
    [
      'the config',
      { ...PROJECT, 'countersign.yaml': `${CONFIG}registrys: {}\n` },
      '@/countersign.yaml:10:12: error: registrys: unknown key; did you mean "registries"?',
    ],
    [
      'a reference from the config to a policy',
      { ...PROJECT, 'countersign.yaml': `${CONFIG}    policies: [theirs]\n` },
      '@/countersign.yaml:10:16: error: clusters[0].policies[0]',
    ],
    [
      'a config of another name that is unfinished',
      {
        'prod.yaml': 'policies: policies\nendpoint: https://a.internal\n',
        'policies/a.yaml': POLICY,
      },
      '@/prod.yaml:1:1: error: clusters: is required',
    ],
    [
      'a test',
      { ...PROJECT, ...TESTS, 'tests/kyverno-test.yaml': TEST.replace('results', 'result') },
      '@/tests/kyverno-test.yaml:5:1: error: result: unknown field "result"; did you mean "results"?',
    ],
    [
      'the policy folder, where build takes every file for a policy',
      { ...PROJECT, 'policies/package.json': '{}' },
      '@/policies/package.json:1:1: error: apiVersion: Required value',
    ],
    [
      'a policy with the name of a config',
      { 'countersign.yaml': POLICY.replace('failurePolicy', 'failurepolicy') },
      'unknown field "failurepolicy"; did you mean "failurePolicy"?',
    ],
    [
      'a file that a test names as a policy',
      { 'policies/a.yaml': 'a: b', ...TESTS },
      '@/policies/a.yaml:1:1: error: apiVersion: Required value',
    ],
    [
      'two folders with the same policy, beside tests',
      { 'policies/a.yaml': POLICY, 'more/a.yaml': POLICY, ...TESTS },
      'metadata.name: Duplicate',
    ],
    ['a folder that is no project', { 'a.yaml': POLICY, 'pod.yaml': POD }, 'Pod of v1: only'],
  ])('finds an error in %s', async (_, files, says) => {
    expect(await lint(files)).toMatchObject({ code: 1, out: expect.stringContaining(says) })
  })

  test.each([
    ['b.yaml', 'is not deployed'],
    ['b.YAML', 'is skipped'],
    ['policies/b.YAML', 'is skipped'],
  ])('warns once that %s %s', async (name, says) => {
    const { code, out } = await lint({ ...PROJECT, [name]: SECOND })
    expect(code).toBe(0)
    expect(out).toMatch(new RegExp(`^@/${name}: warning: ${says}.*\n.*no errors, 1 warning\n$`))
  })

  test('lets a test have its own policy of the same name', async () => {
    const { out } = await lint({ ...PROJECT, ...TESTS, 'tests/draft.yaml': POLICY })
    expect(out).toBe('2 files, 1 policy: no errors, 0 warnings\n')
  })

  test.each([
    '@/countersign.yaml',
    '@/countersign.yaml @/policies/a.yaml @/tests/kyverno-test.yaml',
  ])('knows the files in %s', async (paths) => {
    expect((await lint({ ...PROJECT, ...TESTS }, paths)).out).toBe(CLEAN)
  })

  test('ends at a link that leads back', async () => {
    const { run, at } = await saved(PROJECT)
    await symlink('.', at('again'))
    expect((await run('lint @')).out).toBe(CLEAN)
  })
})

describe('lint inside the policy folder', () => {
  const NO_SUCH = `${CONFIG}    policies: [theirs]\n`

  async function inside(config: string, line: string) {
    const { run, at } = await saved({ ...PROJECT, 'countersign.yaml': config, '.git': '' })
    const before = process.cwd()
    process.chdir(at('policies'))
    onTestFinished(() => process.chdir(before))
    return run(line)
  }

  test.each([
    ['lint .', NO_SUCH, '10:16: error: clusters[0].policies[0]: policy "theirs" not found'],
    ['lint a.yaml', NO_SUCH, '10:16: error: clusters[0].policies[0]: policy "theirs" not found'],
    ['lint . --config ../countersign.yaml', NO_SUCH, '10:16: error: clusters[0].policies[0]'],
    ['lint .', `${CONFIG}registrys: {}\n`, '10:12: error: registrys: unknown key'],
    ['lint .', CONFIG.replace(': policies', ': polices'), '2:11: error: policies: cannot read'],
  ])('%s reports the error of the config once: %#', async (line, config, says) => {
    const { code, out } = await inside(config, line)
    expect(out).toContain(`../countersign.yaml:${says}`)
    expect([code, out]).toEqual([1, expect.stringContaining('1 file, 1 policy: 1 error,')])
  })

  test.each([
    ['lint .', CONFIG],
    ['lint a.yaml --config ../countersign.yaml', NO_SUCH],
  ])('%s finds nothing', async (line, config) => {
    expect(await inside(config, line)).toMatchObject({ code: 0, out: CLEAN })
  })
})
