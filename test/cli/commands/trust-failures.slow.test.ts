import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { loadPublicGoodSeed } from '#cli/config/trust/seed.ts'
import { utf8 } from '#shared/bytes.ts'
import { closedPort } from '#test/cluster/parts/ports.ts'
import { newTufKey, TufRepository } from '#test/fakes/tuf.ts'
import { countersign } from '../harness.ts'
import {
  at,
  contents,
  mirror,
  OTHER,
  PAST,
  ROOT,
  reportOf,
  repository,
  TARGET,
  trust,
  useMirror,
} from './trust-mirror.ts'

useMirror()

/** Later metadata of the same repository with one thing wrong, after a first refresh. */
const REFUSED: { name: string; attack: () => void; reason: string | RegExp }[] = [
  ...(['timestamp', 'snapshot', 'targets'] as const).map((role) => ({
    name: `${role} has expired`,
    attack: () => repository.publish({ [TARGET]: OTHER }, { expires: { [role]: PAST } }),
    reason: /expired$/,
  })),
  {
    name: 'the newest root has expired',
    attack: () => void repository.publishRoot({}, { expires: { root: PAST } }),
    reason: 'Final root.json is expired',
  },
  ...(['timestamp', 'snapshot', 'targets'] as const).map((role) => ({
    name: `${role} is signed by a key of nobody`,
    attack: () => repository.publish({ [TARGET]: OTHER }, { signedBy: { [role]: newTufKey() } }),
    reason: `${role} was signed by 0/1 keys`,
  })),
  {
    name: 'timestamp is signed by the key of another role',
    attack: () =>
      repository.publish({ [TARGET]: OTHER }, { signedBy: { timestamp: repository.keys.targets } }),
    reason: 'timestamp was signed by 0/1 keys',
  },
  {
    name: 'the next root is signed by its own keys alone',
    attack: () => {
      const stranger = new TufRepository()
      stranger.publishRoot()
      repository.files.set('2.root.json', stranger.files.get('2.root.json')!)
    },
    reason: 'root was signed by 0/1 keys',
  },
  {
    name: 'the next root is the one before again',
    attack: () => void repository.files.set('2.root.json', repository.root),
    reason: 'Expected version 2, got 1',
  },
  {
    name: 'the timestamp is older than the last one',
    attack: () => repository.publish({ [TARGET]: OTHER }, { versions: { timestamp: 1 } }),
    reason: 'New timestamp version 1 is less than current version 2',
  },
  {
    name: 'a newer timestamp names an older snapshot',
    attack: () => repository.publish({ [TARGET]: OTHER }, { versions: { snapshot: 1 } }),
    reason: 'New snapshot version 1 is less than current version 2',
  },
  {
    name: 'a newer snapshot names older targets',
    attack: () => repository.publish({ [TARGET]: OTHER }, { versions: { targets: 1 } }),
    reason: 'New version 1 of targets.json is less than current version 2',
  },
  {
    name: 'the snapshot is another than the timestamp names',
    attack: () => {
      repository.publish({ [TARGET]: OTHER })
      repository.files.set('3.snapshot.json', repository.files.get('2.snapshot.json')!)
    },
    reason: /^Expected (hash|length)/,
  },
  {
    name: 'the targets are others than the snapshot names',
    attack: () => {
      repository.publish({ [TARGET]: OTHER })
      repository.files.set('3.targets.json', repository.files.get('2.targets.json')!)
    },
    reason: /^Expected (hash|length)/,
  },
  {
    name: 'the trusted root is another than the targets name',
    attack: () => swapTarget(OTHER.map((byte, index) => (index === 9 ? byte ^ 1 : byte))),
    reason: /^Expected hash/,
  },
  {
    name: 'the trusted root is longer than the targets say',
    attack: () => swapTarget(utf8(`${new TextDecoder().decode(OTHER)} `)),
    reason: /^\/targets\/[0-9a-f]{64}\.trusted_root\.json exceeds the limit of \d+ bytes$/,
  },
  {
    name: 'the trusted root is longer than any may be',
    attack: () => repository.publish({ [TARGET]: new Uint8Array(1024 * 1024 + 1) }),
    reason: /exceeds the limit of 1048576 bytes$/,
  },
  {
    name: 'there is no trusted root among the targets',
    attack: () => repository.publish({ 'other.json': OTHER }),
    reason: 'the repository has no target trusted_root.json',
  },
  {
    name: 'the trusted root is of a kind that is not known here',
    attack: () => repository.publish({ [TARGET]: utf8('{"mediaType":"application/json"}') }),
    reason: /^the published trusted root cannot be loaded: trusted root: /,
  },
  {
    name: 'the timestamp is no JSON',
    attack: () => void repository.files.set('timestamp.json', utf8('<html>')),
    reason: /JSON/,
  },
  {
    name: 'the timestamp is gone',
    attack: () => void repository.files.delete('timestamp.json'),
    reason: '/timestamp.json: HTTP 404',
  },
  ...['2.root.json', 'timestamp.json', '3.snapshot.json', '3.targets.json'].map((file) => ({
    name: `${file} has no end`,
    attack: () => {
      repository.publish({ [TARGET]: OTHER })
      mirror.errors.set(file, 'endless')
    },
    reason: new RegExp(`^/${file} exceeds the limit of \\d+ bytes$`),
  })),
]

function swapTarget(bytes: Uint8Array): void {
  repository.publish({ [TARGET]: OTHER })
  const name = [...repository.files.keys()].filter((file) => file.startsWith('targets/')).at(-1)!
  repository.files.set(name, bytes)
}

describe('trust refuses and leaves everything as it is when', () => {
  test.each(REFUSED)('$name', async ({ attack, reason }) => {
    repository.publish({ [TARGET]: ROOT })
    await trust()
    const before = await contents()
    attack()
    const report = await reportOf()
    expect({ code: report.code, status: report.status }).toEqual({ code: 1, status: 'refused' })
    expect(report.reason).toMatch(
      reason instanceof RegExp ? reason : new RegExp(`^${escaped(reason)}$`),
    )
    expect(await contents()).toEqual(before)
  })

  test('the mirror hides a root that was there at the last refresh', async () => {
    repository.publishRoot()
    await trust()
    repository.files.delete('2.root.json')
    expect(await reportOf()).toMatchObject({
      code: 1,
      status: 'refused',
      reason: 'the newest root.json has version 1, the last refresh saw 2',
    })
  })

  test('the root to begin with is that of another repository', async () => {
    await writeFile(at('root.json'), new TufRepository().root)
    const { code, status, reason } = await reportOf()
    expect({ code, status, reason }).toEqual({
      code: 1,
      status: 'refused',
      reason: 'timestamp was signed by 0/1 keys',
    })
    expect(existsSync(at(TARGET))).toBe(false)
  })
})

test('the public-good root is one that TUF can begin with', async () => {
  await writeFile(at('root.json'), loadPublicGoodSeed().root)
  repository.files.delete('timestamp.json')
  expect(await reportOf()).toMatchObject({ status: 'refused', reason: '/timestamp.json: HTTP 404' })
})

const escaped = (text: string) => text.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&')

describe('trust could not tell and leaves everything as it is when', () => {
  test.each([
    { name: 'the mirror is overloaded', error: 503, reason: '/timestamp.json: HTTP 503' },
    { name: 'the mirror asks to slow down', error: 429, reason: '/timestamp.json: HTTP 429' },
  ])('$name', async ({ error, reason }) => {
    await trust()
    const before = await contents()
    mirror.errors.set('timestamp.json', error)
    const report = await reportOf()
    expect(report).toMatchObject({ code: 1, status: 'unreachable', reason })
    expect(await contents()).toEqual(before)
  })

  test('nobody listens', async () => {
    const gone = `http://127.0.0.1:${await closedPort()}`
    const { code, out } = await countersign([
      'trust',
      ...['--mirror', gone, '--root', at('root.json'), '--out', at(TARGET)],
    ])
    expect({ code, out }).toEqual({
      code: 1,
      out: `${at(TARGET)}: unreachable: /2.root.json: ECONNREFUSED\n  ${gone}\n`,
    })
  })
})
