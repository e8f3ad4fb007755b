import { existsSync } from 'node:fs'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { loadPublicGoodSeed } from '#cli/config/trust/seed.ts'
import { LocalSigstore } from '#cli/emulators/sigstore/authority.ts'
import { utf8 } from '#shared/bytes.ts'
import { setDateAroundPackagedRoot } from '#test/fakes/packaged-root.ts'
import { newTufKey, startTufMirror, TufRepository } from '#test/fakes/tuf.ts'
import { countersign } from '../harness.ts'
import {
  at,
  contents,
  ended,
  mirror,
  OTHER,
  ROOT,
  reportOf,
  repository,
  rootOf,
  TARGET,
  trust,
  useMirror,
} from './trust-mirror.ts'

useMirror()

describe('trust', () => {
  test('writes the trusted root and the metadata it came with, and says what is new', async () => {
    const { code, out } = await trust()
    expect({ code, out: out.replaceAll(/\([0-9a-f]{16}\)/g, '(id)') }).toEqual({
      code: 0,
      out: [
        `${at(TARGET)}: updated`,
        `  ${mirror.url}`,
        '  + certificate authority CN=Example CA (id): 2983-12-25 to 2984-02-26',
        '  + log https://rekor.example.com (id): 2983-12-25 to open',
        '  + log https://log2.example.com (id): 2983-12-25 to open',
        '  + certificate log https://ct.example.com (id): 2983-12-25 to open',
        '  + timestamp authority CN=Example TSA (id): 2983-12-25 to 2984-01-19',
        '  root 1 until 2999-12-31, timestamp 1 until 2999-12-31, snapshot 1 until 2999-12-31, targets 1 until 2999-12-31',
        "  no policy uses this file, since infra/countersign.yaml does not list it: to use it, make it the mirror's trustedRoot in the config's trust list",
        '',
      ].join('\n'),
    })
    expect(new Uint8Array(await readFile(at(TARGET)))).toEqual(new Uint8Array(ROOT))
    expect(Object.keys(await contents()).sort()).toEqual([
      'root.json',
      'trusted_root.json',
      'trusted_root.tuf/root.json',
      'trusted_root.tuf/snapshot.json',
      'trusted_root.tuf/targets.json',
      'trusted_root.tuf/timestamp.json',
    ])
  })

  test('has nothing to say when nothing is new, and keeps newer metadata', async () => {
    await trust()
    repository.publish({ [TARGET]: ROOT })
    const { code, status, changes, metadata } = await reportOf()
    expect({ code, status, changes }).toEqual({ code: 0, status: 'unchanged', changes: [] })
    expect(metadata.timestamp).toEqual({ version: 2, expires: '2999-12-31T00:00:00Z' })
    expect(JSON.parse((await contents())['trusted_root.tuf/timestamp.json']!).signed.version).toBe(
      2,
    )
  })

  test('says what was added, what was removed, and whose validity is another', async () => {
    await trust()
    const next = JSON.parse(new TextDecoder().decode(ROOT)) as {
      tlogs: { baseUrl: string; publicKey: { validFor: object } }[]
    }
    const [first] = next.tlogs
    first!.publicKey.validFor = { start: '2983-12-12T00:00:00Z', end: '2990-01-01T00:00:00Z' }
    const added = new LocalSigstore(32_000_000_000).trustedRoot() as typeof next
    next.tlogs = [first!, { ...added.tlogs[0]!, baseUrl: 'https://new.example.com' }]
    repository.publish({ [TARGET]: utf8(JSON.stringify(next)) })
    const { status, changes } = await reportOf()
    expect(status).toBe('updated')
    expect(changes).toEqual([
      {
        change: 'validity',
        kind: 'log',
        name: 'https://rekor.example.com',
        id: expect.any(String),
        from: '2983-12-12T00:00:00Z',
        until: '2990-01-01T00:00:00.000Z',
        was: { from: expect.any(String) },
      },
      expect.objectContaining({ change: 'added', kind: 'log', name: 'https://new.example.com' }),
      expect.objectContaining({ change: 'removed', kind: 'log', name: 'https://log2.example.com' }),
    ])
  })

  test('follows the root through a rotation of every key', async () => {
    await trust()
    const roles = ['root', 'timestamp', 'snapshot', 'targets'] as const
    repository.publishRoot(Object.fromEntries(roles.map((role) => [role, newTufKey()])))
    repository.publish({ [TARGET]: OTHER })
    const { code, status, metadata } = await reportOf()
    expect({ code, status, root: metadata.root.version }).toEqual({
      code: 0,
      status: 'updated',
      root: 2,
    })
  })

  test('needs no root for a mirror it has refreshed before', async () => {
    await trust()
    repository.publish({ [TARGET]: OTHER })
    const { code, out } = await countersign(['trust', '--mirror', mirror.url, '--out', at(TARGET)])
    expect({ code, out }).toEqual({ code: 0, out: expect.stringContaining('updated') })
  })

  test('prints the same as YAML and as JSON', async () => {
    const json = await trust('--output', 'json', '--check')
    const yaml = await trust('--output', 'yaml', '--check')
    expect(parse(yaml.out)).toEqual(JSON.parse(json.out))
  })
})

describe('trust --check', () => {
  test.each([
    { name: 'the file is the newest', prepare: async () => {}, code: 0, status: 'unchanged' },
    {
      name: 'the repository has a newer one',
      prepare: async () => repository.publish({ [TARGET]: OTHER }),
      code: 1,
      status: 'outdated',
    },
    { name: 'the file is gone', prepare: () => rm(at(TARGET)), code: 1, status: 'outdated' },
    {
      name: 'the mirror is down',
      prepare: async () => void mirror.errors.set('timestamp.json', 500),
      code: 1,
      status: 'unreachable',
    },
  ])('exits $code and writes nothing when $name', async ({ prepare, code, status }) => {
    await trust()
    await prepare()
    const before = await contents()
    expect(await reportOf('--check')).toMatchObject({ code, status })
    expect(await contents()).toEqual(before)
  })

  test('exits 1 for the newest when its keys have ended, which a refresh cannot help', async () => {
    repository.publish({ [TARGET]: rootOf(ended) })
    expect(await reportOf()).toMatchObject({ code: 0, status: 'updated' })
    expect(await reportOf('--check')).toMatchObject({
      code: 1,
      status: 'unchanged',
      notes: [
        'its last certificate authority expired on 2001-10-20',
        'its last timestamp authority expired on 2001-09-13',
      ],
    })
  })
})

describe('trust --offline', () => {
  test('writes the copy of the package for the public-good instance, and says how old it is', async () => {
    setDateAroundPackagedRoot('expired')
    const { code, out } = await countersign([
      'trust',
      '--offline',
      '--out',
      at(TARGET),
      '-o',
      'json',
    ])
    const [report] = JSON.parse(out).trust
    expect({ code, status: report.status, mirror: report.mirror }).toEqual({
      code: 0,
      status: 'updated',
      mirror: 'https://tuf-repo-cdn.sigstore.dev',
    })
    expect(report.changes.map(({ kind }: { kind: string }) => kind)).toContain('log')
    expect(report.notes).toEqual([expect.stringMatching(/^its TUF metadata expired on 2027-04-22/)])
    expect(new Uint8Array(await readFile(at(TARGET)))).toEqual(loadPublicGoodSeed().trustedRoot)
    const check = ['trust', '--offline', '--check', '--out', at(TARGET)]
    expect(await countersign(check)).toMatchObject({
      code: 1,
      out: expect.stringContaining('note: its TUF metadata expired on 2027-04-22'),
    })
  })

  test('reports on what is there without asking the mirror', async () => {
    await trust()
    const asked = mirror.requests.length
    expect(await reportOf('--offline')).toMatchObject({
      code: 0,
      status: 'unchanged',
      metadata: { timestamp: { version: 1 } },
    })
    expect(mirror.requests.length).toBe(asked)
  })

  test('exits 1 where another mirror has no file yet', async () => {
    expect(await reportOf('--offline')).toMatchObject({ code: 1, status: 'missing' })
  })
})

describe('trust with a config', () => {
  const config = (trustList: string) => `
policies: policies
endpoint: https://admission.example.com
outcomes: { key: { secrets: [{ id: a, env: SEAL }] } }
clusters: [{ name: prod, tokens: [${'a'.repeat(64)}] }]
trust:
${trustList}`

  test('refreshes every entry, with files relative to it', async () => {
    const other = new TufRepository()
    other.publish({ [TARGET]: OTHER })
    const second = await startTufMirror(other)
    await writeFile(at('other-root.json'), other.root)
    await writeFile(
      at('countersign.yaml'),
      config(`  - { mirror: "${mirror.url}/", trustedRoot: trust/one.json, root: root.json }
  - { mirror: "${second.url}", trustedRoot: trust/two.json, root: other-root.json }`),
    )
    const { code, out } = await countersign([
      'trust',
      ...['--config', at('countersign.yaml'), '--output', 'json'],
    ])
    await second.close()
    const reports = JSON.parse(out).trust as { file: string; status: string }[]
    expect({ code, reports: reports.map(({ file, status }) => ({ file, status })) }).toEqual({
      code: 0,
      reports: [
        { file: at('trust/one.json'), status: 'updated' },
        { file: at('trust/two.json'), status: 'updated' },
      ],
    })
  })

  test('takes file and root of a mirror from its entry', async () => {
    await writeFile(
      at('countersign.yaml'),
      config(`  - { mirror: "${mirror.url}", trustedRoot: one.json, root: root.json }`),
    )
    const { code } = await countersign([
      'trust',
      ...['--config', at('countersign.yaml'), '--mirror', mirror.url],
    ])
    expect({ code, written: existsSync(at('one.json')) }).toEqual({ code: 0, written: true })
  })
})

describe('trust exits 2 for bad input', () => {
  test.each([
    {
      name: 'a mirror without TLS',
      args: ['--mirror', 'http://tuf.example.com'],
      says: '--mirror: expected https',
    },
    {
      name: 'a mirror with a login',
      args: ['--mirror', 'https://me:pw@tuf.example.com'],
      says: '--mirror: expected https',
    },
    {
      name: 'a mirror that is no address',
      args: ['--mirror', 'sigstore'],
      says: '--mirror: expected https',
    },
    {
      name: 'a root that is not there',
      args: ['--root', 'nowhere.json'],
      says: 'root nowhere.json: there is no such file',
    },
    {
      name: 'a root that is none',
      args: ['--root', 'package.json'],
      says: 'root package.json: it is not a TUF root',
    },
    {
      name: 'a config that is not there',
      args: ['--config', 'nowhere.yaml'],
      says: 'cannot read nowhere.yaml',
    },
    {
      name: 'a mirror whose root nobody has named',
      args: ['--mirror', 'https://tuf.example.com', '--out', 'nowhere/nothing.json'],
      says: 'https://tuf.example.com: its first refresh needs --root',
    },
    {
      name: 'a file that is no trusted root',
      args: ['--offline', '--out', 'package.json'],
      says: 'package.json: trusted root: ',
    },
  ])('$name', async ({ args, says }) => {
    const { code, err } = await countersign(['trust', ...args])
    expect({ code, err }).toEqual({
      code: 2,
      err: expect.stringContaining(`countersign trust: ${says}`),
    })
    expect(err).not.toContain('pw')
  })

  test('a place where nothing can be written', async () => {
    const { code, err } = await trust('--out', at('root.json/trusted_root.json'))
    const file = at('root.json/trusted_root.tuf/timestamp.json')
    expect({ code, err }).toEqual({
      code: 2,
      err: `countersign trust: cannot read ${file}: a parent in the path is not a folder\n`,
    })
  })

  test('a root that has not signed itself', async () => {
    const forged = JSON.parse(new TextDecoder().decode(repository.root))
    forged.signed.version = 7
    await writeFile(at('root.json'), JSON.stringify(forged))
    const { code, err } = await trust()
    expect({ code, err }).toEqual({
      code: 2,
      err: 'countersign trust: the initial TUF root is invalid: root was signed by 0/1 keys\n',
    })
  })
})
