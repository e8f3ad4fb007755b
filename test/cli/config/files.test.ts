import { execFileSync } from 'node:child_process'
import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { loadPolicyFolder } from '#cli/common/policy-folder/load.ts'
import { readConfig } from '#cli/config/files.ts'
import { readPolicyFiles } from '#cli/config/policy-files.ts'
import { readText } from '#cli/files/read.ts'
import { listFiles } from '#cli/files/walk.ts'
import { MAX_POLICY_BYTES } from '#shared/limits/inputs.ts'

let folder: string

beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
})

afterEach(() => rm(folder, { recursive: true }))

async function write(name: string, content: string | Uint8Array): Promise<string> {
  const file = path.join(folder, name)
  await mkdir(path.dirname(file), { recursive: true })
  await writeFile(file, content)
  return file
}

const CONFIG = `policies: policies
endpoint: https://admission.example.com
outcomes:
  key: { secrets: [ { id: a, env: SEAL } ] }
clusters:
  - name: prod
    tokens: ["${'a'.repeat(64)}"]
`

describe('readConfig', () => {
  test('is the checked config and the folder its paths are relative to', async () => {
    const file = await write('infra/countersign.yaml', CONFIG)
    const { config, folder: where } = await readConfig(file)
    expect(where).toBe(path.join(folder, 'infra'))
    expect(config.clusters.map(({ name }) => name)).toEqual(['prod'])
  })

  test.each([
    {
      name: 'a wrong value stands',
      change: ['https://admission', 'http://admission'],
      place: '2:11',
      field: 'endpoint',
    },
    {
      name: 'a value inside a list stands',
      change: ['name: prod', 'name: PROD'],
      place: '6:11',
      field: 'clusters[0].name',
    },
    {
      name: 'the object stands that lacks a key',
      change: [/ {4}tokens.*\n/, ''],
      place: '6:5',
      field: 'clusters[0].tokens',
    },
    {
      name: 'a flow collection stands',
      change: ['env: SEAL', 'env: seal'],
      place: '4:35',
      field: 'outcomes.key.secrets[0].env',
    },
  ] as const)('an error says where $name', async ({ change, place, field }) => {
    const file = await write('c.yaml', CONFIG.replace(change[0], change[1]))
    await expect(readConfig(file)).rejects.toMatchObject({
      code: 'CONFIG_INVALID',
      message: `${file}: 1 error`,
      errors: [
        {
          path: `${file}:${place}`,
          field,
        },
      ],
    })
  })

  test('every syntax error has its place', async () => {
    const file = await write('c.yaml', 'a: [1\nb: }\n')
    await expect(readConfig(file)).rejects.toMatchObject({
      code: 'CONFIG_INVALID',
      errors: expect.arrayContaining([
        { path: expect.stringMatching(/c\.yaml:\d+:\d+$/), message: expect.any(String) },
      ]),
    })
  })

  test.each([
    {
      name: 'twice the same key',
      text: 'a: 1\na: 2\n',
      says: 'duplicate key: remove one of them',
    },
    {
      name: 'two documents',
      text: 'a: 1\n---\na: 2\n',
      says: 'a second document begins here: a config must be a single document',
    },
    {
      name: 'a tab',
      text: 'a:\n\tb: 1\n',
      says: 'a tab indents this line: use spaces',
    },
    {
      name: 'an alias of nothing',
      text: 'a: *b\n',
      says: 'this alias has no anchor before it',
    },
    {
      name: 'a merge of a number',
      text: '<<: 1\n',
      says: '<< needs a map, such as an alias of one, or a list of maps',
    },
  ])('$name is reported with its fix', async ({ text, says }) => {
    const file = await write('c.yaml', text)
    await expect(readConfig(file)).rejects.toMatchObject({
      code: 'CONFIG_INVALID',
      errors: [{ path: expect.stringMatching(/c\.yaml:\d+:\d+$/), message: says }],
    })
  })

  test("the CA file of the event sink's login is read too", async () => {
    const cluster = `  - name: one
    tokens: ["${'a'.repeat(64)}"]
    events: { server: https://api.example.com, tokenEnv: A, caFile: none.pem }
`
    const file = await write(
      'c.yaml',
      `events: { sinks: [{ kind: kubernetes }] }\n${CONFIG}${cluster}`,
    )
    await expect(readConfig(file)).rejects.toMatchObject({
      errors: [{ field: 'clusters[1].events.caFile' }],
    })
  })

  test('errors of all the files it names are reported at once', async () => {
    const api = (name: string, caFile: string) => `  - name: ${name}
    tokens: ["${'a'.repeat(64)}"]
    api: { server: https://api.example.com, tokenEnv: A, caFile: ${caFile} }
`
    const trust = 'trust: [ { trustedRoot: root.json } ]\n'
    const file = await write(
      'c.yaml',
      `${trust}${CONFIG}${api('one', 'large.pem')}${api('two', 'none.pem')}`,
    )
    await write('large.pem', 'x'.repeat(900_000))
    await expect(readConfig(file)).rejects.toMatchObject({
      code: 'CONFIG_INVALID',
      errors: [
        { field: 'clusters[1].api.caFile' },
        { field: 'clusters[2].api.caFile' },
        { path: `${file}:1:25`, field: 'trust[0].trustedRoot' },
      ],
    })
  })

  test.each([
    {
      name: 'has the token of another one',
      cluster: `{ name: copy, tokens: ["${'b'.repeat(64)}", "${'a'.repeat(64)}"] }`,
      place: '8:',
      field: 'clusters[1].tokens[1]',
      says: 'is also a token of cluster prod (clusters[0].tokens[0]), so either cluster can impersonate the other; replace it with `countersign tokens rotate`',
    },
    {
      name: 'has ended',
      cluster: `{ name: old, tokens: ["${'b'.repeat(64)}"], notAfter: 2026-11-30T00:00:00Z }`,
      place: '8:',
      field: 'clusters[1].notAfter',
      says: 'access for cluster old expired at 2026-11-30T00:00:00Z: remove the cluster, or extend notAfter',
    },
  ])('a cluster that $name is reported', async ({ cluster, place, field, says }) => {
    const file = await write('c.yaml', `${CONFIG}  - ${cluster}\n`)
    const { trust } = await readConfig(file, Date.parse('2026-11-30T00:00:00Z'))
    expect(trust.notes()).toEqual([
      { path: expect.stringContaining(`${file}:${place}`), field, message: says },
    ])
  })

  test('a billion laughs is refused', async () => {
    const lines = ['a0: &a0 [x,x,x,x,x,x,x,x,x,x]']
    for (let i = 1; i < 10; i++)
      lines.push(
        `a${i}: &a${i} [${Array(10)
          .fill(`*a${i - 1}`)
          .join(',')}]`,
      )
    const file = await write('c.yaml', lines.join('\n'))
    await expect(readConfig(file)).rejects.toMatchObject({ code: 'CONFIG_INVALID' })
  })
})

describe('readText', () => {
  test.skipIf(process.platform === 'win32')('an endless device is refused', async () => {
    await expect(readText('/dev/zero', 'CONFIG_INVALID')).rejects.toThrow(
      `cannot read /dev/zero: it has more than ${MAX_POLICY_BYTES} bytes`,
    )
  })

  test.each([
    { name: 'is not there', content: undefined, says: 'no such file or folder' },
    { name: 'is not UTF-8', content: Uint8Array.of(0x61, 0xff), says: 'is not UTF-8 text' },
    {
      name: 'is too large',
      content: 'x'.repeat(MAX_POLICY_BYTES + 1),
      says: `has ${MAX_POLICY_BYTES + 1} bytes; at most ${MAX_POLICY_BYTES} are read`,
    },
  ])('a file that $name is refused with the given code', async ({ content, says }) => {
    const file = content === undefined ? path.join(folder, 'none') : await write('some', content)
    await expect(readText(file, 'KEY_INVALID')).rejects.toMatchObject({
      code: 'KEY_INVALID',
      message: expect.stringContaining(says),
    })
  })
})

const noNote = () => undefined

describe('readPolicyFiles', () => {
  test('finds YAML and JSON in the folder and below, by name', async () => {
    for (const name of ['b.yml', 'a/z.yaml', 'c.json', 'README.md', 'a/notes.txt'])
      await write(name, name)
    expect(
      (await readPolicyFiles(folder, noNote)).map(({ file }) => path.relative(folder, file)),
    ).toEqual(['a/z.yaml', 'b.yml', 'c.json'])
  })

  test('takes one file, whatever its name', async () => {
    const file = await write('policy.txt', 'x')
    expect(await readPolicyFiles(file, noNote)).toEqual([{ file, text: 'x' }])
  })

  test('every file that cannot be read is reported at once, and a pipe is never waited for', async () => {
    await write('good.yaml', '')
    await write('bad.yaml', Uint8Array.of(0xff))
    await mkdir(path.join(folder, 'folder.yaml'))
    await symlink('nowhere', path.join(folder, 'link.yaml'))
    execFileSync('mkfifo', [path.join(folder, 'pipe.yaml')])
    await expect(readPolicyFiles(folder, noNote)).rejects.toMatchObject({
      code: 'POLICY_INVALID',
      message: `${folder}: 4 errors`,
      errors: [
        { path: path.join(folder, 'bad.yaml'), message: 'is not UTF-8 text' },
        { path: path.join(folder, 'folder.yaml'), message: 'is a folder' },
        { path: path.join(folder, 'link.yaml'), message: 'no such file or folder' },
        { path: path.join(folder, 'pipe.yaml'), message: 'is not a file' },
      ],
    })
  })

  test.each([
    ['the folder', '..'],
    ['a folder above it', '../..'],
  ])('links that lead back to %s are refused', async (_, target) => {
    for (const stage of ['prod', 'staging']) {
      await write(`policies/${stage}/a.yaml`, '')
      await symlink(target, path.join(folder, 'policies', stage, 'common'))
    }
    await expect(readPolicyFiles(path.join(folder, 'policies'), noNote)).rejects.toThrow(
      `${path.join(folder, 'policies/prod/common')} is a link to a folder that contains it`,
    )
  })

  test('a link to another folder is followed', async () => {
    await write('policies/a.yaml', 'a')
    await write('common/b.yaml', 'b')
    await symlink('../common', path.join(folder, 'policies/common'))
    const files = await readPolicyFiles(path.join(folder, 'policies'), noNote)
    expect(files.map(({ text }) => text)).toEqual(['a', 'b'])
  })

  test('a folder that is not there is refused', async () => {
    await expect(readPolicyFiles(path.join(folder, 'none'), noNote)).rejects.toMatchObject({
      code: 'POLICY_INVALID',
      message: `cannot read ${path.join(folder, 'none')}: no such file or folder`,
    })
  })
})

test('a walk that skips loops ends among folders that all link to each other', async () => {
  const names = [...'abcdefghijkl']
  for (const from of names) {
    await write(`${from}/${from}.yaml`, '')
    for (const to of names) await symlink(`../${to}`, path.join(folder, from, to))
  }
  const options = { skips: () => false, links: 'skip loops', code: 'CONFIG_INVALID' } as const
  const found = listFiles(folder, options).map((file) => path.basename(file, '.yaml'))
  expect(new Set(found)).toEqual(new Set(names))
})

describe('loadPolicyFolder', () => {
  test('loads the policies that ship', async () => {
    const { policies } = await loadPolicyFolder(
      'infra/policies',
      {
        kmsRegion: 'eu-central-1',
      },
      noNote,
    )
    expect(policies.map(({ name }) => name)).toContain('signed-images')
  })

  test('one bad document keeps the whole folder out', async () => {
    await write('good.yaml', '')
    await write(
      'bad.yaml',
      'apiVersion: policies.kyverno.io/v1\nkind: GeneratingPolicy\nmetadata: { name: a }\n',
    )
    await expect(loadPolicyFolder(folder, {}, noNote)).rejects.toMatchObject({
      code: 'POLICY_INVALID',
      message: `${folder}: 1 error`,
      errors: [
        {
          path: `${path.join(folder, 'bad.yaml')}:2:7`,
          field: 'kind',
          message: expect.stringMatching(/^GeneratingPolicy/),
        },
      ],
    })
  })
})
