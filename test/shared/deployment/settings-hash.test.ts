import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { Config } from '#shared/deployment/config.ts'
import { hashSettings } from '#shared/deployment/settings-hash.ts'
import { having, minimal } from '#test/cli/config/parse-setup.ts'

interface Schema {
  properties?: Record<string, Schema>
  items?: Schema
  anyOf?: Schema[]
  oneOf?: Schema[]
  deprecated?: true
}

/** The paths of the keys that have none below them. A list is a `0` in the path. */
function listKeys({ properties = {}, items, anyOf = [], oneOf = [] }: Schema): string[][] {
  const below = Object.entries(properties).flatMap(([key, each]) => {
    if (each.deprecated) return []
    const paths = listKeys(each)
    return (paths.length > 0 ? paths : [[]]).map((path) => [key, ...path])
  })
  const listed = items ? listKeys(items).map((path) => ['0', ...path]) : []
  return [...below, ...listed, ...[...anyOf, ...oneOf].flatMap(listKeys)]
}

const hashOf = (config: Config) => hashSettings(config, config.clusters[0]!, nodeHash)

test('each key of the schema changes the hash, unless the reference lists it', () => {
  const nest = ([key, ...rest]: string[], value: string): unknown =>
    key === undefined ? value : key === '0' ? [nest(rest, value)] : { [key]: nest(rest, value) }
  const hashWith = (path: string[], value: string) =>
    hashOf(Object.assign(parseConfig(minimal), nest(path, value)))
  const keys = listKeys(JSON.parse(readFileSync('infra/countersign.schema.json', 'utf8')))
  const nameOf = (path: string[]) => path.join('.').replaceAll('.0', '[]')
  const [, section = ''] = readFileSync('docs/reference/problems.md', 'utf8').split('## Settings')
  const rows = section.split('\n## ')[0]!.match(/^\|[^|]*/gm) ?? []
  const listed = [...rows.join().matchAll(/`([^`]+)`/g)].map(([, key]) => key!)
  const isBelow = (name: string, key: string) =>
    name === key || name.startsWith(`${key}.`) || name.startsWith(`${key}[]`)

  const unseen = keys.filter((path) => hashWith(path, 'a') === hashWith(path, 'b')).map(nameOf)
  expect(keys.length).toBeGreaterThan(150)
  expect(unseen).toEqual(
    keys.map(nameOf).filter((name) => listed.some((key) => isBelow(name, key))),
  )
  expect(listed.filter((key) => !unseen.some((name) => isBelow(name, key)))).toEqual([])
})

const [cluster] = minimal.clusters
const withCluster = (more: object) => ({ ...minimal, clusters: [{ ...cluster, ...more }] })
const pulling = (...namespaces: string[]) =>
  withCluster({
    cidrs: ['192.0.2.0/24'],
    pullSecrets: { server: 'https://api.test', tokenEnv: 'PULL', namespaces },
  })
const reading = (server: string) => withCluster({ server, api: { tokenEnv: 'READ' } })

test.each([
  [
    'a replaced sealing key',
    minimal,
    having('outcomes.key.secrets', [{ id: 'a', env: 'NEW' }]),
    true,
  ],
  ['a namespace that lost its pull secrets', pulling('shop', 'lab'), pulling('shop'), true],
  ['the server that a login inherits', reading('https://a.test'), reading('https://b.test'), true],
  ['the pin that a cluster inherits', minimal, having('pin', 'workloads'), true],
  [
    'another cluster',
    minimal,
    having('clusters.1', { name: 'b', tokens: ['b'.repeat(64)] }),
    false,
  ],
  ['a default that is spelt out', minimal, having('outcomes.onMissing', 'verify'), false],
])('%s changes the hash or not', (_, before, after, isSeen) => {
  expect(hashOf(parseConfig(before)) !== hashOf(parseConfig(after))).toBe(isSeen)
})

test('pinned keys, and the name and line ends of a CA file, do not change the hash', () => {
  const config = parseConfig(minimal)
  const trusting = (caFile: string, ca: string, kms = config.kms) =>
    hashOf({
      ...config,
      kms,
      registries: { ...config.registries, tls: [{ host: 'r', caFile, ca }] },
    })
  const pinned = { ...config.kms, pinned: { fetchedAt: '2027-01-01', keys: [] } }
  expect(trusting('b.pem', 'A\r\nB', pinned)).toBe(trusting('a.pem', 'A\nB'))
  expect(trusting('a.pem', 'A\nC')).not.toBe(trusting('a.pem', 'A\nB'))
})
