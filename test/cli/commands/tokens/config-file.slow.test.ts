import { readFileSync } from 'node:fs'
import {
  chmod,
  lstat,
  mkdir,
  readdir,
  readFile,
  rm,
  stat,
  symlink,
  writeFile,
} from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { countersign } from '#test/cli/harness.ts'
import {
  CONFIG,
  file,
  folder,
  hashesOf,
  hashOf,
  OLD,
  OLDER,
  text,
  tokenIn,
  tokens,
  useConfig,
} from './setup.ts'

useConfig()

describe('tokens', () => {
  test('rotate adds a hash and changes nothing else in the file', async () => {
    const { code, out } = await tokens('rotate', '--cluster', 'prod-eu')
    expect(code).toBe(0)
    const added = hashOf(tokenIn(out))
    expect(await hashesOf('prod-eu')).toEqual([OLD, added])
    expect(await text()).toBe(CONFIG.replace(`- "${OLD}"\n`, `- "${OLD}"\n      - "${added}"\n`))
  })

  test('new adds a cluster behind the comments of the last one and changes nothing else', async () => {
    const commented = `${CONFIG}    # notAfter: 2030-01-01T00:00:00Z\n\n# The end.\n`
    await writeFile(file, commented)
    const { out } = await tokens('new', '--cluster', 'prod-us')
    const entry = `  - name: prod-us\n    tokens:\n      - "${hashOf(tokenIn(out))}"\n`
    expect(await text()).toBe(commented.replace('00:00:00Z\n', `00:00:00Z\n${entry}`))
  })

  test.each([
    { name: 'a flow list of clusters', clusters: `[ { name: prod-eu, tokens: [ "${OLD}" ] } ]` },
    {
      name: 'an indented block list',
      clusters: `\n    - tokens:\n      - '${OLD}'\n      name: prod-eu # last`,
    },
    {
      name: 'a list without indentation',
      clusters: `\n- name: prod-eu\n  tokens:\n  - ${OLD} # old`,
    },
  ])('$name keeps its comments', async ({ clusters }) => {
    await writeFile(file, CONFIG.replace(/clusters:.*$/s, `clusters: ${clusters}\n# end\n`))
    for (const args of [
      ['rotate', '--cluster', 'prod-eu'],
      ['revoke', '--cluster', 'prod-eu', '--yes'],
      ['new', '--cluster', '1e3'],
    ]) {
      expect(await tokens(...args)).toMatchObject({ code: 0 })
    }
    expect(await hashesOf('prod-eu')).toEqual([expect.stringMatching(/^[0-9a-f]{64}$/)])
    expect(await hashesOf('prod-eu')).not.toContain(OLD)
    expect(await hashesOf('1e3')).toHaveLength(1)
    expect(await text()).toContain('# end')
  })

  test.each([
    {
      name: 'no list of clusters',
      clusters: 'pin: pods\n',
      after: (hash: string) =>
        `pin: pods\nclusters:\n  - name: new\n    tokens:\n      - "${hash}"\n`,
    },
    {
      name: 'a list without a value',
      clusters: 'clusters: # soon\n\n# The end.\n',
      after: (hash: string) =>
        `clusters: # soon\n  - name: new\n    tokens:\n      - "${hash}"\n\n# The end.\n`,
    },
    {
      name: 'an empty list',
      clusters: 'clusters: [] # soon\n',
      after: (hash: string) => `clusters: # soon\n  - name: new\n    tokens:\n      - "${hash}"\n`,
    },
    {
      name: 'a list on one line',
      clusters: `clusters: [ {name: a, tokens: ["${OLD}"]} ] # all\n`,
      after: (hash: string) =>
        `clusters: [ {name: a, tokens: ["${OLD}"]}, { "name": "new", "tokens": ["${hash}"] } ] # all\n`,
    },
    {
      name: 'the cluster, without a token',
      clusters: 'clusters:\n- mode: audit\n  name: new # here\n  # soon\n  kubernetes: "1.31"\n',
      after: (hash: string) =>
        `clusters:\n- mode: audit\n  name: new # here\n  # soon\n  kubernetes: "1.31"\n  tokens:\n    - "${hash}"\n`,
    },
    {
      name: 'the cluster, on one line without a token',
      clusters: 'clusters:\n  - {name: new, mode: audit}\n',
      after: (hash: string) => `clusters:\n  - {name: new, mode: audit, "tokens": ["${hash}"]}\n`,
    },
    {
      name: 'the cluster, with an empty list of tokens',
      clusters: 'clusters:\n  - name: new\n    tokens: [] # none\n',
      after: (hash: string) => `clusters:\n  - name: new\n    tokens: # none\n      - "${hash}"\n`,
    },
    {
      name: 'the cluster, with tokens that have no value',
      clusters: 'clusters:\n  - name: new\n    tokens: # none\n    mode: audit\n',
      after: (hash: string) =>
        `clusters:\n  - name: new\n    tokens: # none\n      - "${hash}"\n    mode: audit\n`,
    },
    {
      name: 'the cluster, with the hash of an example',
      clusters: `clusters:\n  - name: new\n    tokens:\n      - "${'0'.repeat(64)}"\n`,
      after: (hash: string) => `clusters:\n  - name: new\n    tokens:\n      - "${hash}"\n`,
    },
    {
      name: 'two clusters without a token',
      clusters: 'clusters:\n  - name: next\n  - name: new\n',
      after: (hash: string) =>
        `clusters:\n  - name: next\n  - name: new\n    tokens:\n      - "${hash}"\n`,
    },
  ])('new changes nothing else in a file that has $name', async ({ clusters, after }) => {
    const head = CONFIG.slice(0, CONFIG.indexOf('clusters:'))
    await writeFile(file, head + clusters)
    const { code, out } = await tokens('new', '--cluster', 'new')
    expect(code).toBe(0)
    expect(await text()).toBe(head + after(hashOf(tokenIn(out))))
  })

  test('a file of JSON stays one', async () => {
    await writeFile(file, JSON.stringify(parse(CONFIG), null, 2))
    for (const args of [
      ['new', '--cluster', 'new'],
      ['rotate', '--cluster', 'prod-eu'],
      ['revoke', '--cluster', 'busy', '--yes'],
    ]) {
      expect((await tokens(...args)).code).toBe(0)
      expect(() => JSON.parse(readFileSync(file, 'utf8'))).not.toThrow()
    }
    expect(await hashesOf('prod-eu')).toEqual([OLD, expect.stringMatching(/^[0-9a-f]{64}$/)])
    expect(await hashesOf('busy')).toEqual([OLD])
  })

  test('a file that is no YAML is refused with line and column', async () => {
    await writeFile(file, 'policies: [a\nendpoint: b\n')
    const { code, err } = await tokens('rotate', '--cluster', 'prod-eu')
    expect(code).toBe(2)
    expect(err.split('\n')[0]).toBe(`countersign tokens rotate: ${file}: 1 error`)
    expect(err.split('\n')[1]).toMatch(/countersign\.yaml:\d+:\d+ {2}\S/)
  })

  test('a file that is not there is one clear line', async () => {
    const { code, err } = await countersign([
      'tokens',
      'new',
      '--cluster',
      'a',
      '--config',
      `${file}x`,
    ])
    expect({ code, err }).toEqual({
      code: 2,
      err: `countersign tokens new: cannot read ${file}x: no such file or folder\n`,
    })
  })

  test('the file keeps its mode', async () => {
    await chmod(file, 0o640)
    await tokens('rotate', '--cluster', 'prod-eu')
    expect((await stat(file)).mode & 0o777).toBe(0o640)
  })

  test('a link to the file stays one, and what it leads to is written', async () => {
    const real = path.join(folder, 'real')
    await mkdir(real)
    await writeFile(path.join(real, 'config.yaml'), CONFIG)
    await rm(file)
    await symlink(path.join('real', 'config.yaml'), file)
    expect((await tokens('rotate', '--cluster', 'prod-eu')).code).toBe(0)
    expect((await lstat(file)).isSymbolicLink()).toBe(true)
    expect(await readFile(path.join(real, 'config.yaml'), 'utf8')).toBe(await text())
    expect(await hashesOf('prod-eu')).toHaveLength(2)
    expect(await readdir(real)).toEqual(['config.yaml'])
  })

  test('what cannot be written is one clear line, the file stays as it is, and no copy of it is left', async () => {
    await writeFile(path.join(folder, 'tokens'), '')
    expect(await tokens('rotate', '--cluster', 'prod-eu')).toEqual({
      code: 2,
      out: '',
      err: `countersign tokens rotate: cannot write ${path.join(folder, 'tokens/.gitignore')}: there is a file of this name\n`,
    })
    expect(await text()).toBe(CONFIG)
    expect(await readdir(folder)).toEqual([path.basename(file), 'tokens'])
  })

  test('commands at the same time keep the hash of each saved token', async () => {
    const names = ['east', 'west', 'north']
    await Promise.all(names.map((name) => tokens('new', '--cluster', name)))
    for (const name of names) {
      const saved = await readFile(path.join(folder, `tokens/${name}.token`), 'utf8')
      expect(await hashesOf(name)).toEqual([hashOf(saved.trim())])
    }
  })

  test.each([
    ['another cluster', ['new', '--cluster', 'east'], 0],
    ['the same cluster', ['revoke', '--cluster', 'prod-eu', '--all'], 2],
  ])('revoke undoes no change of %s that is made while it asks', async (_, other, code) => {
    await tokens('rotate', '--cluster', 'prod-eu')
    let added: unknown
    const ask = async () => {
      await tokens(...other)
      added = await hashesOf(other[2] ?? '')
      return 'y'
    }
    const args = ['tokens', 'revoke', '--cluster', 'prod-eu', '--config', file]
    expect((await countersign(args, { ask, env: { PATH: folder } })).code).toBe(code)
    expect(await hashesOf(other[2] ?? '')).toEqual(added)
    expect(await hashesOf('prod-eu')).toHaveLength(1)
  })

  test.each([
    { name: 'line breaks of Windows', change: (all: string) => all.replaceAll('\n', '\r\n') },
    { name: 'a byte order mark', change: (all: string) => `\uFEFF${all}` },
  ])('$name stay as they are', async ({ change }) => {
    await writeFile(file, change(CONFIG))
    const added = hashOf(tokenIn((await tokens('rotate', '--cluster', 'prod-eu')).out))
    const rotated = CONFIG.replace(`- "${OLD}"\n`, `- "${OLD}"\n      - "${added}"\n`)
    expect(await text()).toBe(change(rotated))
    const first = hashOf(tokenIn((await tokens('new', '--cluster', 'prod-us')).out))
    const entry = `  - name: prod-us\n    tokens:\n      - "${first}"\n`
    expect(await text()).toBe(change(rotated + entry))
  })

  test.each([
    { name: 'an anchor', cluster: 'prod-eu' },
    { name: 'an alias', cluster: 'busy' },
    { name: 'an alias among them', cluster: 'one' },
    { name: 'an anchor among them', cluster: 'other' },
    { name: 'a merge key', cluster: 'merged' },
  ])(
    'tokens that are written with $name are refused: they may be those of another cluster',
    async ({ cluster }) => {
      const aliased = `${CONFIG.replace('    tokens:\n', '    tokens: &t\n').replace(/tokens: \[.*\]/, 'tokens: *t')}  - name: other
    tokens: [ &h "${OLDER}" ]
  - &one
    name: one
    tokens: [ *h ]
  - <<: *one
    name: merged
`
      await writeFile(file, aliased)
      for (const verb of ['new', 'rotate', 'revoke']) {
        expect(await tokens(verb, '--cluster', cluster)).toEqual({
          code: 2,
          out: '',
          err: `countersign tokens ${verb}: ${file}: the tokens of cluster ${cluster} use a YAML anchor (&) or alias (*), so another cluster may share them: list the hashes explicitly\n`,
        })
      }
      expect(await text()).toBe(aliased)
    },
  )
})
