// @module-tag full
// @module-tag full
import { mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs'
import { delimiter } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { type Result, succeeded } from '#test/cluster/parts/workspace.ts'
import { installsIn } from './installs.ts'
import { BREACH, PASSING, policy, settings, TO_RENDER, WILDCARD_ROLE } from './manifests.ts'
import { copySources, recipe, Scratch, scratch } from './scratch.ts'

type Changes = Record<string, string | null>

const ours = scratch()
const home = scratch()
const env = {
  PRE_COMMIT_HOME: home.path('cache'),
  PATH: `${home.path('bin')}${delimiter}${process.env.PATH}`,
}
const OTHER_YAML = { 'mkdocs.yml': 'site_name: Shop\n' }
let documented: string

function commit(repository: Scratch, changes: Changes = {}) {
  repository.write(changes).output('git', 'add', '--all')
  return repository.run('git', ['commit', '--quiet', '--message=change'], env)
}

/** A repository that passes, with the hook installed. */
function hooked(config: string): Scratch {
  const repository = new Scratch(home.folder, 'my shop-')
  repository.output('git', 'init')
  succeeded(commit(repository, { ...PASSING, '.pre-commit-config.yaml': config }))
  succeeded(installHooks(repository))
  return repository
}

/**
 * In a global install from git, npm unpacks dependencies into the folder that its own child process
 * is replacing. Only that failure is tried again, as the manual advises.
 */
function installHooks(repository: Scratch, tries = 3): Result {
  const result = repository.run('pre-commit', ['install', '--install-hooks'], env)
  const hasRaced = result.code !== 0 && /ENOTEMPTY|TAR_ENTRY_ERROR/.test(result.stdout)
  return hasRaced && tries > 1 ? installHooks(repository, tries - 1) : result
}

beforeAll(() => {
  // pre-commit prefers a `nodejs` to `node`, and the system's may be an older one.
  mkdirSync(home.path('bin'))
  symlinkSync(process.execPath, home.path('bin/nodejs'))
  copySources(ours)
  ours.output('git', 'init')
  succeeded(commit(ours))
  documented = recipe('pre-commit')
    .replace(/https:\S+/, ours.folder)
    .replace('COMMIT', ours.output('git', 'rev-parse', 'HEAD'))
  hooked(documented)
})

// pre-commit runs `npm install --global --install-links git+URL`, which is the manual's command too.
test('a global install from git gives a command that builds a project', () => {
  const clone = readdirSync(env.PRE_COMMIT_HOME).find((name) => name.startsWith('repo'))
  const folder = `${env.PRE_COMMIT_HOME}/${clone}`
  const prefix = readdirSync(folder).find((name) => name.startsWith('node_env-'))
  installsIn(home).expectWorking(`${folder}/${prefix}/bin/countersign`)
})

test.each<[string, Changes, string]>([
  [
    'a manifest whose Namespace is in another file',
    { 'deploy/my settings.yaml': `${settings(true)}data: {}\n` },
    'Passed',
  ],
  ['a manifest that breaks a policy', BREACH, 'settings must be frozen'],
  [
    'a policy that the manifests obey',
    { 'policies/frozen.yaml': policy('has(object.immutable)') },
    'Passed',
  ],
  [
    'a policy that an untouched manifest breaks',
    { 'policies/frozen.yaml': policy('false') },
    'my settings.yaml',
  ],
  ['YAML that is no manifest', OTHER_YAML, 'Passed'],
  [
    'the removal of a Namespace that a verdict needs',
    { 'deploy/namespace.yaml': null },
    'exit code: 2',
  ],
])('a commit of only %s is judged with the rest', (_, changes, said) => {
  const { code, stderr } = commit(hooked(documented), changes)
  expect(stderr).toContain(said)
  expect(code).toBe(said === 'Passed' ? 0 : 1)
})

test('without args it scans the repository, and passes over other YAML', () => {
  const repository = hooked(documented.replace(/ +args:.*/, ''))
  succeeded(commit(repository, OTHER_YAML))
  expect(commit(repository, BREACH).code).toBe(1)
})

test('it scans with a built-in library', () => {
  const repository = hooked(
    documented.replace(/args:.*/, 'args: ["--library=builtin:good-practices"]'),
  )
  expect(commit(repository, WILDCARD_ROLE)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('GP-11'),
  })
})

test.each([
  ['the paths in args', 'deploy, --policies, policies', ''],
  ['changed files', '-p, policies, -p, deploy/namespace.yaml', 'pass_filenames: true'],
])('with --render and %s, a changed part leads to what it is rendered in', (_, args, more) => {
  const config = documented.replace(
    /( +)args:.*/,
    `$1args: [--render, ${args}]\n$1require_serial: true\n$1files: ^deploy/\n$1${more}`,
  )
  const [values, template] = ['deploy/web/values.yaml', 'deploy/web/templates/map.yaml'] as const
  const [base, patch] = ['deploy/base/map.yaml', 'deploy/prod/patch.yaml'] as const
  const repository = hooked(config)
  succeeded(commit(repository, { ...TO_RENDER, [values]: 'frozen: true\n' }))
  const breaches: [Changes, string][] = [
    [{ [values]: TO_RENDER[values] }, `${template}:4`],
    [{ [template]: TO_RENDER[template].replace('.Values', 'not .Values') }, `${template}:4`],
    [{ [patch]: TO_RENDER[base] }, 'settings must be frozen'],
    [{ [base]: `${TO_RENDER[base]}data: {"no key": ""}\n` }, 'no key'],
  ]
  for (const [changes, said] of breaches) {
    expect(commit(repository, changes)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(said),
    })
    repository.output('git', 'reset', '--hard')
  }
})

test('a fix that is not staged does not count', () => {
  const repository = hooked(documented).write(BREACH)
  repository.output('git', 'add', '--all')
  const { stderr } = repository.write(PASSING).run('git', ['commit', '--message=change'], env)
  expect(stderr).toContain('settings must be frozen')
})

test('countersign-fix edits the file and stops the commit, which then passes', () => {
  const repository = hooked(documented.replace('countersign-scan', 'countersign-fix'))
  expect(commit(repository, { ...BREACH, ...OTHER_YAML })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('files were modified by this hook'),
  })
  expect(readFileSync(repository.path('deploy/my settings.yaml'), 'utf8')).toBe(settings(true))
  expect(commit(repository).code).toBe(0)
})
