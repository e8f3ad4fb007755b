import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { imagePolicy, signedProject } from './signed-project.ts'

/** A project whose signed image is recorded, and whose config then loses its registry settings. */
async function recorded() {
  const project = await signedProject()
  const { run, read, write } = project
  const results = [{ policy: 'signed-images', resources: ['web'], result: 'pass' }]
  write('t/kyverno-test.yaml', [
    {
      apiVersion: 'cli.kyverno.io/v1alpha1',
      kind: 'Test',
      policies: ['../policies'],
      resources: ['../signed'],
      results,
    },
  ])
  expect((await run('test @t --config @config --pin --record @layouts')).code).toBe(0)
  const { registries: _, ...config } = parse(read('config'))
  write('config', [config])
  write('elsewhere', read('signed').replace('/web:', '/other:'))
  return project
}

describe('simulate with recorded images of a private registry', () => {
  test.each([
    ['a config', '--config @config'],
    ['a config, offline', '--config @config --offline'],
    ['policies alone', '@policies'],
    ['policies alone, offline', '@policies --offline'],
  ])('verifies and pins without network settings, given %s', async (_, more) => {
    const { simulate, registry, digest } = await recorded()
    const asked = registry.requests.length
    const { code, out } = await simulate(`-f @signed ${more} --registry @layouts -o json`)
    expect([code, registry.requests.length]).toEqual([0, asked])
    expect(out).toContain(`/web:signed@${digest}`)
  })

  test('does not open that registry for a repository that was not recorded', async () => {
    const { simulate, registry } = await recorded()
    const asked = registry.requests.length
    const { code, said } = await simulate('-f @elsewhere --config @config --registry @layouts')
    expect([code, registry.requests.length]).toEqual([1, asked])
    expect(said).toContain('is not a public host name')
  })
})

describe('simulate --offline without recorded images', () => {
  const denying = imagePolicy('denying', 'false')
  const misleading = JSON.parse(
    JSON.stringify(denying).replace('not so', 'offline: cannot contact'),
  )

  test.each([
    ['is undecided if only the registry is missing', [], 2],
    ['is refused if another policy denies too', [denying], 1],
    ['is refused whatever that policy’s message says', [misleading], 1],
  ])('%s', async (_, others, code) => {
    const { simulate, read, write } = await signedProject()
    const config = parse(read('config'))
    write('config', [{ ...config, clusters: [{ ...config.clusters[0], policies: undefined }] }])
    for (const policy of others) write('policies/other.yaml', [policy])
    expect((await simulate('-f @signed --config @config --offline')).code).toBe(code)
  })
})
