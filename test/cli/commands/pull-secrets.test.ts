import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { countersign } from '#test/cli/harness.ts'
import { startClusterApi } from '#test/fakes/cluster-api.ts'
import { hashOf, pod } from '#test/fakes/review.ts'
import { createWorld, policyText } from '#test/fakes/world.ts'
import { scratch } from './migrate/world.ts'

test.each(['audit --cluster prod -f', 'scan --verify-images', 'simulate -f'])(
  '%s reads no pull secret, and says so',
  async (command) => {
    const [world, api, folder] = await Promise.all([createWorld(), startClusterApi(), scratch()])
    onTestFinished(() => world.close())
    onTestFinished(() => api.close())
    const { pinned } = await world.push('app', ['release'])
    const write = async (name: string, text: string) => {
      await writeFile(path.join(folder, name), text)
      return path.join(folder, name)
    }
    await mkdir(path.join(folder, 'policies'))
    await write('policies/signed.yaml', policyText(world.keys))
    await write('ca.pem', api.ca)
    const pullSecrets = {
      server: api.url,
      tokenEnv: 'PULL',
      caFile: 'ca.pem',
      namespaces: ['shop'],
    }
    const config = {
      policies: 'policies',
      endpoint: 'https://admission.example.com',
      outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
      registries: { plainHttp: [world.registry.host] },
      clusters: [{ name: 'prod', tokens: [hashOf('url')], bearer: [hashOf('other')], pullSecrets }],
    }
    const args = [
      ...command.split(' '),
      await write('pod.json', JSON.stringify(pod(pinned))),
      `--config=${await write('countersign.yaml', JSON.stringify(config))}`,
    ]
    world.reset()
    const { out, err } = await countersign(args, { env: { PULL: api.token } })
    expect((out + err).replace(/\s+/g, ' ')).toContain('cluster prod are read only at admission')
    expect(world.registry.requests).not.toEqual([])
    expect(api.requests).toEqual([])
  },
)
