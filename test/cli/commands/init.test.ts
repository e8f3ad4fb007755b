import { createPrivateKey, createPublicKey } from 'node:crypto'
import { watch } from 'node:fs'
import { readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { hashOf } from '#test/fakes/review.ts'
import { countersign, tokenIn } from '../harness.ts'
import { folder, init, useInitFolder } from './init-setup.ts'

useInitFolder()

const read = (name: string) => readFile(path.join(folder, name), 'utf8')
const names = async () => (await readdir(folder, { recursive: true })).sort()

const PLAIN = [
  '.gitignore',
  'README.md',
  'countersign.yaml',
  'policies',
  'policies/signed-images.yaml',
]
const listTokens = (cluster = 'my-cluster') => [
  'tokens',
  'tokens/.gitignore',
  `tokens/${cluster}.token`,
]

describe('init', () => {
  test('writes a config, a policy that audits, and the next steps', async () => {
    const { code, out, err } = await init(
      '--cluster',
      'prod-eu',
      '--endpoint',
      'https://a.example.com/x',
    )
    expect({ code, err }).toEqual({ code: 0, err: '' })
    expect(await names()).toEqual([...PLAIN, ...listTokens('prod-eu')])
    expect(await read('tokens/prod-eu.token')).toBe(`${tokenIn(out)}\n`)
    const config = await read('countersign.yaml')
    expect(config).toContain(hashOf(tokenIn(out)))
    expect(config).toContain('\npin: pods\n')
    expect(config).not.toMatch(/defaults|staleWebhooks|trialUntilDeny|deployCheck/)
    expect(config).toContain('endpoint: https://a.example.com/x\n')
    expect(await read('policies/signed-images.yaml')).toContain('validationActions: [Audit]')
    const guide = await read('README.md')
    expect(guide).toContain('aws kms create-key --region eu-central-1')
    expect(guide).toContain('countersign sign --key awskms:///alias/image-signing --region eu-')
    expect(guide).toContain('clusters add prod-eu')
    for (const name of PLAIN.filter((each) => each !== 'policies')) {
      expect(await read(name)).not.toContain(tokenIn(out))
    }
  })

  test.each([[[]], [['--example', 'key']]])(
    'with %j starts the config with the line by which editors find its schema',
    async (flags) => {
      await init(...flags)
      const [, url] = /^# yaml-language-server: \$schema=(\S+)\n/.exec(
        await read('countersign.yaml'),
      )!
      expect(JSON.parse(await readFile(new URL(url!), 'utf8')).title).toBe('countersign.yaml')
    },
  )

  test('--local-key makes a pair, the private one for its owner alone and never to be committed', async () => {
    expect((await init('--local-key')).code).toBe(0)
    expect(await names()).toEqual(
      [...PLAIN, ...listTokens(), 'image-signing.key', 'image-signing.pub'].sort(),
    )
    expect((await stat(path.join(folder, 'image-signing.key'))).mode & 0o777).toBe(0o600)
    const key = createPrivateKey(await read('image-signing.key'))
    const pub = createPublicKey(key).export({ type: 'spki', format: 'pem' })
    expect(await read('image-signing.pub')).toBe(pub)
    expect(await read('.gitignore')).toMatch(/^\*\.key$/m)
    expect((await read('policies/signed-images.yaml')).replaceAll(/^ +/gm, '')).toContain(pub)
    expect(await read('README.md')).not.toContain('aws kms')
  })

  test('writes .gitignore before the key, and the config last', async () => {
    const created = new Set<string | null>()
    const all = Promise.withResolvers<void>()
    const wanted = ['.gitignore', 'image-signing.key', 'countersign.yaml']
    const watcher = watch(folder, (_, name) => {
      if (wanted.includes(name ?? '') && created.add(name).size === wanted.length) all.resolve()
    })
    await Promise.all([init('--local-key'), all.promise]).finally(() => watcher.close())
    expect([...created]).toEqual(wanted)
  })

  test('writes over nothing: with one of the files there, none is written', async () => {
    await writeFile(path.join(folder, 'countersign.yaml'), 'mine')
    await symlink('/nowhere', path.join(folder, 'image-signing.key'))
    const { code, err } = await init('--local-key')
    expect(code).toBe(2)
    expect(err).toBe(
      [
        `countersign init: ${folder} already contains a project; nothing was written`,
        `  ${path.join(folder, 'countersign.yaml')}  already exists`,
        `  ${path.join(folder, 'image-signing.key')}  already exists`,
        '',
      ].join('\n'),
    )
    expect(await names()).toEqual(['countersign.yaml', 'image-signing.key'])
    expect(await read('countersign.yaml')).toBe('mine')
  })

  test.each(['README.md', 'readme.md', 'README.rst', 'README'])(
    'leaves %s alone, and writes the steps beside it',
    async (name) => {
      await writeFile(path.join(folder, name), 'mine')
      const { code, out } = await init()
      expect([code, await read(name)]).toEqual([0, 'mine'])
      const others = PLAIN.filter((each) => each !== 'README.md')
      expect(await names()).toEqual([...others, ...listTokens(), name, 'COUNTERSIGN.md'].sort())
      expect(out).toContain(`the steps in ${path.join(folder, 'COUNTERSIGN.md')}.`)
      expect(await read('COUNTERSIGN.md')).toContain('countersign clusters add --all')
      expect((await countersign(['lint', folder, '--strict'])).code).toBe(0)
    },
  )

  test('adds its lines to a .gitignore', async () => {
    await writeFile(path.join(folder, '.gitignore'), 'mine')
    expect((await init()).code).toBe(0)
    expect(await read('.gitignore')).toMatch(/^mine\n[\s\S]*^\*\.key$/m)
  })

  test('writes through no link, and says what belongs into .gitignore', async () => {
    await writeFile(path.join(folder, 'other'), 'mine\n')
    await symlink('other', path.join(folder, '.gitignore'))
    const { code, err } = await init()
    expect([code, await read('other')]).toEqual([0, 'mine\n'])
    expect(err).toMatch(/is not a regular file.* these lines:\n[\s\S]*^\*\.key$/m)
  })

  test('takes nothing that a config could not hold, and says all of it', async () => {
    for (const endpoint of ['http://x', 'https://x:', 'https://x:99999', 'https://[::1']) {
      const args = ['--cluster', 'Prod', '--endpoint', endpoint, '--region', 'mars']
      const { code, err } = await init(...args)
      expect(code).toBe(2)
      expect(err).toMatch(/--cluster {2}.*\n {2}--endpoint {2}.*\n {2}--region {2}/)
    }
    expect(await names()).toEqual([])
  })

  test('a folder that cannot be made is bad input', async () => {
    await writeFile(path.join(folder, 'file'), '')
    const { code, err } = await countersign(['init', path.join(folder, 'file/below')])
    const where = path.join(folder, 'file/below')
    expect([code, err]).toEqual([
      2,
      `countersign init: cannot write ${path.join(where, '.gitignore')}: a parent in the path is not a folder\n`,
    ])
  })

  test('what cannot be finished leaves no file and no folder', async () => {
    await writeFile(path.join(folder, 'policies'), '')
    expect((await init('--local-key')).code).toBe(2)
    expect(await names()).toEqual(['policies'])
    await rm(path.join(folder, 'policies'))
    const deep = path.join(folder, 'new', 'x'.repeat(300))
    expect((await countersign(['init', deep])).code).toBe(2)
    expect(await names()).toEqual([])
  })
})
