import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import {
  linkToken,
  readSavedTokens,
  removeTokens,
  saveToken,
} from '#cli/common/logins/token-files.ts'
import { countersign } from '../harness.ts'

let folder: string

beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
})

afterEach(() => rm(folder, { recursive: true }))

const at = (name: string) => path.join(folder, 'project', name)
const read = (name: string) => readFile(at(name), 'utf8')
const readBoth = async () => [await read('east.token'), await read('tokens/east.token')]
const config = () => at('countersign.yaml')
const listSaved = async () =>
  (await readSavedTokens(config(), 'east', expect.unreachable)).map(({ token }) => token)

async function run(line: string, ...more: string[]) {
  const { code, out, err } = await countersign([...line.split(' '), ...more, '-o', 'json'])
  expect(code, err).toBe(0)
  return { err, ...(JSON.parse(out) as { token: string; files: string[] }) }
}

const init = (target = 'cloudflare') =>
  run(
    `init --target ${target} --cluster east --endpoint https://admission.shop.test --package https://files.test/countersign.tgz`,
    at(''),
  )

const ARN = '--certificate-arn arn:aws:acm:eu-central-1:123456789012:certificate/a'

describe('NAME.token after init --target', () => {
  test.each([`aws ${ARN}`, `terraform ${ARN}`, 'cloudflare', 'server'])(
    'it has the token for %s',
    async (target) => {
      const { token, files } = await init(target)
      expect(await readBoth()).toEqual([`${token}\n`, `${token}\n`])
      expect(files).toEqual(expect.arrayContaining([at('east.token'), at('tokens/east.token')]))
    },
  )

  test('--token-file takes it before and after a rotation', async () => {
    const webhooks = () =>
      run('webhooks --cluster east --token-file', at('east.token'), '--config', config())
    const first = await init()
    expect(JSON.stringify(await webhooks())).toContain(first.token)
    const second = await run('tokens rotate --cluster east --config', config())
    await run('tokens revoke --cluster east --kubeconfig', at('none'), '--config', config())
    expect(JSON.stringify(await webhooks())).toContain(second.token)
  })

  test.each(['east.token', 'tokens/east.token'])(
    'a write to %s shows under both names',
    async (name) => {
      await init()
      await writeFile(at(name), 'new')
      expect(await readBoth()).toEqual(['new', 'new'])
    },
  )

  test('it moves with the project', async () => {
    const { token } = await init()
    await rename(at(''), at('../moved'))
    expect(await read('../moved/east.token')).toBe(`${token}\n`)
  })

  test('it causes no warning once tokens/ is deleted', async () => {
    await init()
    await rm(at('tokens'), { recursive: true })
    expect(await listSaved()).toEqual([])
  })

  test.each([
    ['with tokens/', ['east.token', 'tokens']],
    ['without tokens/', ['east.token']],
  ])('the link of a deleted project, %s, gets the token of the next init', async (_, kept) => {
    await init()
    for (const name of await readdir(at('')))
      if (!kept.includes(name)) await rm(at(name), { recursive: true })
    const { token, err } = await init()
    expect([await read('east.token'), err]).toEqual([`${token}\n`, ''])
  })

  test("a file of the user's stays, with a warning", async () => {
    await mkdir(at(''))
    await writeFile(at('east.token'), 'mine')
    const { token, files, err } = await init()
    expect(await readBoth()).toEqual(['mine', `${token}\n`])
    expect(files).not.toContain(at('east.token'))
    expect(err).toContain('east.token already exists')
  })
})

describe.each([
  ['with symbolic links', undefined],
  ['without symbolic links', () => Promise.reject(new Error('EPERM'))],
])('NAME.token on a file system %s', (_, createLink) => {
  beforeEach(async () => {
    await saveToken(config(), 'east', 'one')
    await linkToken(config(), 'east', createLink)
  })

  test.each([
    ['the first token', [], ['one']],
    ['the token of each rotation', ['two'], ['two', 'one']],
    ['a token that is taken back', ['two', 'one'], ['one', 'two', 'one']],
  ])('it has %s, for its owner alone', async (_, tokens, saved) => {
    for (const token of tokens) await saveToken(config(), 'east', token)
    expect(await readBoth()).toEqual([`${saved[0]}\n`, `${saved[0]}\n`])
    expect((await stat(at('east.token'))).mode & 0o777).toBe(0o600)
    expect((await listSaved()).sort()).toEqual(saved.toSorted())
  })

  test("it is removed with the cluster's tokens", async () => {
    await removeTokens(config(), 'east')
    expect(await readdir(at(''))).toEqual(['tokens'])
  })
})

test('a rotation adds no NAME.token to a project that has none', async () => {
  for (const token of ['one', 'two']) await saveToken(config(), 'east', token)
  expect(existsSync(at('east.token'))).toBe(false)
})
