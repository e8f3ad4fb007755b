import { writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { recordsOf } from '#test/fakes/served.ts'
import { countersign } from '../harness.ts'
import { config, folder, hashOf, useWebhooksProject } from './webhooks-setup.ts'

useWebhooksProject()

const NAMES = ['a', 'b', 'c', 'd', 'e', 'f']

/** Each cluster fails at once, because there is no kubectl and no token. */
async function writeConfig() {
  const clusters = NAMES.map((name) => ({
    name,
    tokens: [hashOf(name)],
    replacements: { validHours: 24 },
    controller: { server: 'https://127.0.0.1:1', tokenEnv: 'UNSET', replacements: true },
  }))
  const outcomes = { key: { secrets: [{ id: 'a', env: 'SEAL' }] } }
  const members = { policies: 'policies', endpoint: 'https://127.0.0.1:1', outcomes, clusters }
  await writeFile(config, JSON.stringify(members))
}

async function refresh(...flags: string[]): Promise<string[]> {
  const order: string[] = []
  const status = (text: string) => void order.push(...text.slice(0, 1))
  const args = ['sync', '--config', config, '--refresh-only', '-o', 'json', ...flags]
  const { out } = await countersign(args, { env: { PATH: folder }, status })
  expect(JSON.parse(out)).toMatchObject({
    clusters: NAMES.map((cluster) => ({ cluster })),
    skipped: [],
  })
  return order
}

async function control(): Promise<unknown[]> {
  const { out } = await countersign(['controller', '--config', config, '--once'])
  return recordsOf(out).flatMap(({ event, cluster }) => (event === 'controller' ? cluster : []))
}

test.each([
  ['sync --refresh-only', refresh],
  ['controller --once', control],
])('%s does not always leave the same cluster for last', async (_, run) => {
  await writeConfig()
  let order: unknown[] = NAMES
  for (let runs = 0; runs < 40 && order.indexOf('f') > 3; runs++) order = await run()
  expect(order.indexOf('f')).toBeLessThan(4)
  expect(order.toSorted()).toEqual(NAMES)
})

test('clusters that are named are refreshed in that order', async () => {
  await writeConfig()
  expect(await refresh('--cluster', ...NAMES)).toEqual(NAMES)
})
