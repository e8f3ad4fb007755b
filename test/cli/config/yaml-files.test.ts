import { readFile } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { parse, stringify } from 'yaml'
import { checkConfig } from '#cli/config/files.ts'
import { parseConfig } from '#cli/config/parse.ts'
import { CONFIG_SCHEMA } from '#cli/config/schema/root.ts'
import { parseYaml } from '#cli/files/yaml.ts'
import { having } from './parse-setup.ts'

describe('infra/', () => {
  const file = (name: string) =>
    readFile(new URL(`../../../infra/${name}`, import.meta.url), 'utf8')

  // `npm run generate:schema` writes it.
  test('the published JSON Schema is the one the code checks with', async () => {
    expect(JSON.parse(await file('countersign.schema.json'))).toEqual({
      $schema: 'https://json-schema.org/draft/2020-12/schema',
      title: 'countersign.yaml',
      ...CONFIG_SCHEMA,
    })
  })

  test('the example config is valid', async () => {
    const config = parseConfig(parse(await file('countersign.yaml')))
    expect(config.clusters.map(({ name }) => name)).toEqual(['example'])
  })
})

test('a cluster takes what it does not say itself from a merge key', () => {
  const text = stringify(having('clusters', 'LIST')).replace(
    'LIST',
    `[&a {name: a, mode: audit, tokens: [${'a'.repeat(64)}]}, {name: no, <<: *a, tokens: [${'b'.repeat(64)}]}]`,
  )
  expect(checkConfig(parseYaml({ file: 'c.yaml', text })).clusters).toMatchObject([
    { name: 'a', mode: 'audit' },
    { name: 'no', mode: 'audit', tokens: ['b'.repeat(64)] },
  ])
})

test('what YAML takes for something else is reported with its fix, and never shown where a secret may stand', () => {
  const fault = (path: string, message: string) => ({ path, message })
  const cluster = {
    name: true,
    tokens: [12345678],
    kubernetes: 1.31,
    limits: { bodyBytes: '100000', concurrentReviews: '5x' },
  }
  expect(() => parseConfig(having('clusters', [cluster]))).toThrow(
    expect.objectContaining({
      errors: [
        fault('clusters[0].name', 'expected a string, found true or false: put it in quotes'),
        fault('clusters[0].tokens[0]', 'expected a string, found a number: put it in quotes'),
        fault(
          'clusters[0].limits.bodyBytes',
          'expected a whole number from 65536 to 7340032, found a string: remove the quotes',
        ),
        fault(
          'clusters[0].limits.concurrentReviews',
          'expected a whole number from 1 to 1000, found a string',
        ),
        fault('clusters[0].kubernetes', 'expected a string, found a number: put it in quotes'),
      ],
    }),
  )
})
