import { expect, test } from 'vitest'
import { digestOf } from '#test/fakes/chart-repository.ts'
import { ARCHIVE, createWorld, FETCHED, failure, type World } from './world.ts'

export const BLOB = `/v2/web/blobs/${digestOf(ARCHIVE)}`
export const FILE = '/web-1.0.0.tgz'
const AUTH = btoa('ann:0123')

export type Kind = 'indexed' | 'tagged'

export function logIn({ own, home }: World, registryConfig = 'helm/registry/config.json'): void {
  own.login = { header: `Basic ${AUTH}`, challenge: 'Basic' }
  home.write(registryConfig, JSON.stringify({ auths: { [own.host]: { auth: AUTH } } }))
  const entry = `{url: "${own.url}/", username: ann, password: 0123, pass_credentials_all: true}`
  home.write('helm/repositories.yaml', `repositories: [${entry}]`)
}

export function testOtherHosts(rows: [string, Kind, (world: World) => void][]): void {
test.each(rows)('%s needs its host listed, and carries no login', async (_, kind, arrange) => {
  const world = await createWorld()
  const { own, other, get } = world
  logIn(world)
  arrange(world)
  expect(await get(world[kind]())).toEqual(failure(`add --chart-host ${other.host}`))
  expect(other.requests).toEqual([])
  expect(await get(world[kind](), [own.host, other.host])).toEqual(FETCHED)
  expect(other.requests.filter(({ authorization }) => authorization)).toEqual([])
})
}

export const linkTo = (url: string) => ({ headers: { link: `<${url}>; rel="next"` }, body: '{}' })

export function testFailures(rows: [string, Kind, (world: World) => unknown, string][]): void {
test.each(rows)('the download fails for %s', async (_, kind, arrange, says) => {
  const world = await createWorld()
  arrange(world)
  const fetched = await world.get(world[kind](''), [world.own.host, world.other.host])
  expect(fetched).toEqual(failure(says))
  expect(fetched).not.toEqual(failure('hunter2'))
  expect(world.other.requests).toEqual([])
})
}


export function testUrls(rows: [string, string][]): void {
test.each(rows)('%s fails without a secret in the message', async (url, says) => {
  const { own, get, indexed } = await createWorld()
  own.login = { header: 'none', challenge: 'Basic' }
  const fetched = await get(indexed('', url.replace('HOST', own.host)))
  expect(fetched).toEqual(failure(says))
  expect(fetched).not.toEqual(failure('hunter2'))
})
}
