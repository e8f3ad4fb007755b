import { writeFile } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { FULL_ONLY } from '#test/runner/full.ts'
import { ownRepository } from './project.ts'
import { suite, withoutTools } from './tools.ts'

const AWS = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY']

describe.skipIf(withoutTools)(suite('a project for Cloudflare'), FULL_ONLY, () => {
  test('gets its secrets and its controller from the config', { timeout: 300_000 }, async () => {
    const { init, install, folder, read, shell, succeeds } = await ownRepository()
    await init('--target cloudflare')
    await install()
    const write = (name: string, value: object) =>
      writeFile(`${folder}/${name}`, JSON.stringify(value))
    const generated = async (name: string) => JSON.parse(await read(`dist/${name}.json`))
    const config = parse(await read('countersign.yaml'))
    const controller = { server: 'https://api.shop.test', tokenEnv: 'API_TOKEN', audit: true }
    await write('countersign.yaml', {
      ...config,
      kms: { region: 'eu-west-1' },
      outcomes: { key: { kms: 'awskms:///alias/seal' } },
      clusters: [{ ...config.clusters[0], controller }],
    })
    await write('wrangler.jsonc', {
      name: 'gate',
      limits: { cpu_ms: 500 },
      secrets: { required: ['OWN'] },
      env: { staging: { vars: { AWS_ACCESS_KEY_ID: 'id' } } },
    })
    const own = { binding: 'OWN', service: 'other' }
    await write('wrangler.controller.jsonc', { services: [own], env: { staging: {} } })
    expect(await succeeds('npm run deploy -- --dry-run')).not.toContain('Unexpected')
    const webhooks = await generated('wrangler')
    expect(webhooks).not.toHaveProperty('triggers')
    expect(webhooks).toMatchObject({
      name: 'gate',
      workers_dev: false,
      limits: { cpu_ms: 500 },
      secrets: { required: [...AWS, 'OWN'] },
      env: { staging: { secrets: { required: ['AWS_SECRET_ACCESS_KEY'] } } },
    })
    expect(await generated('wrangler.controller')).toMatchObject({
      name: 'countersign-controller',
      triggers: { crons: ['* * * * *'] },
      secrets: { required: ['API_TOKEN'] },
      services: [own, { binding: 'WORKER_GATE', service: 'gate' }],
      env: { staging: { services: [{ binding: 'WORKER_GATE_STAGING', service: 'gate-staging' }] } },
    })

    const policyBundle = {
      r2: { binding: 'POLICIES', key: 'bundle.json' },
      key: { file: 'image-signing.pub' },
    }
    await write('countersign.yaml', { ...config, policyBundle })
    const refused = await shell('npm run build')
    expect(refused).toMatchObject({ code: 2, text: expect.stringContaining('needs a bucket') })
    // Nothing of the earlier build is left to deploy.
    expect(await succeeds('ls dist')).not.toContain('wrangler')
  })
})
