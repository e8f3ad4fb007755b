import { readFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parse, stringify } from 'yaml'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { startApiServer } from '#test/cluster/parts/control-plane.ts'
import { commitGood, listRunbookSteps, TO_POLICIES } from '#test/cluster/parts/going-back.ts'
import { pod } from '#test/cluster/parts/objects.ts'
import { signedPolicy, trusting } from '#test/cluster/parts/policies.ts'
import { CLI, MISSING } from '#test/cluster/parts/programs.ts'
import { startRegistry } from '#test/cluster/parts/registry.ts'
import { succeeded, Workspace } from '#test/cluster/parts/workspace.ts'
import { linkDependencies } from '#test/fakes/install.ts'
import { startProxy } from '#test/fakes/proxy.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { startCloudflare } from './cloudflare.ts'
import { suite, withoutTools } from './tools.ts'

const HOST = 'countersign.shop.workers.dev'
const SLOW = { timeout: 600_000 }

// The tests tell one story, in their order.
describe.skipIf(withoutTools || MISSING.length > 0)(suite('deploy, with wrangler'), SLOW, () => {
  let workspace: Workspace
  let cloudflare: Awaited<ReturnType<typeof startCloudflare>>
  let writePolicy: (key: 'team' | 'other') => void
  let config: { clusters: object[] }
  let secrets: string
  const read = (name: string) => readFileSync(path.join(workspace.folder, 'shop', name), 'utf8')
  async function shell(line: string) {
    const { code, stdout } = await workspace.run('sh', ['-c', `cd shop && ${line} 2>&1`])
    return { code, text: stdout }
  }

  beforeAll(async () => {
    workspace = new Workspace()
    const tls = await createDevCertificates({ hosts: ['127.0.0.1', HOST] })
    const [plane, registry] = await Promise.all([
      startApiServer(workspace, tls, ['--disable-admission-plugins=ServiceAccount']),
      startRegistry(workspace),
    ])
    cloudflare = await startCloudflare(workspace, tls)
    const proxy = await startProxy({ [`${HOST}:443`]: cloudflare.edgePort })
    workspace.onClose(proxy.close)
    Object.assign(workspace.env, cloudflare.env, {
      HTTPS_PROXY: `http://${proxy.host}`,
      NODE_EXTRA_CA_CERTS: workspace.write('ca.pem', tls.ca),
      WRANGLER_SEND_METRICS: 'false',
      WRANGLER_HIDE_BANNER: 'true',
      npm_config_update_notifier: 'false',
    })
    const init = `init shop --target cloudflare --endpoint https://${HOST}`
    succeeded(await workspace.run(process.execPath, [CLI, ...init.split(' ')]))
    await linkDependencies(path.join(workspace.folder, 'shop'))
    const written = parse(read('countersign.yaml'))
    const timeouts = { mutateSeconds: 30, validateSeconds: 30 }
    config = {
      ...written,
      registries: { allow: [registry.host], plainHttp: [registry.host] },
      clusters: [{ ...written.clusters[0], context: 'test', timeouts }],
    }
    workspace.write('shop/countersign.yaml', config)
    secrets = read('secrets.env')
    const keys = { team: await registry.newKey('team'), other: await registry.newKey('other') }
    writePolicy = (key) => {
      const policy = signedPolicy('signed', { attestors: trusting({ data: keys[key] }) })
      workspace.write('shop/policies/signed-images.yaml', stringify(policy))
    }
    const { pinned } = await registry.push('web', { key: 'team' })
    await plane.api('POST', '/api/v1/namespaces/default/pods', pod(pinned))
  }, SLOW.timeout)
  afterAll(() => workspace.close())

  test('the first version gets the traffic, and is then checked', async () => {
    writePolicy('team')
    const { code, text } = await shell('npm run deploy')
    expect(code, text).toBe(0)
    expect(text).toContain('1 registry, and 1 running Pod from 1 of 1 cluster')
    expect(cloudflare.listDeployments()).toEqual(['1@100'])
  })

  test('a wrong key and a bad secret are named, and their version never gets traffic', async () => {
    expect(await shell(commitGood('policies'))).toMatchObject({ code: 0 })
    writePolicy('other')
    workspace.write('shop/secrets.env', 'COUNTERSIGN_SEAL=c2hvcnQ=\n')
    const { code, text } = await shell('npm run deploy')
    expect(code, text).toBe(1)
    expect(text).toMatch(/^error: .* cannot use the sealing key/m)
    expect(text).toMatch(/^error: .*policy signed denies the running Pod default\/web/m)
    expect(text).toContain(
      `Serving now: the previous version (version ${cloudflare.getVersion(1)})`,
    )
    expect(text).toContain('that you have removed still holds')
    expect(text).not.toContain('now fails too')
    expect(cloudflare.listDeployments().slice(1)).toEqual(['1@100 2@0', '1@100'])
  })

  test(
    'with --force, a version that rejects a running image gets the traffic',
    FULL_ONLY,
    async () => {
      workspace.write('shop/secrets.env', secrets)
      const { code, text } = await shell('npm run deploy -- --force')
      expect(code, text).toBe(0)
      expect(text).toContain(`Serving now: the new version (version ${cloudflare.getVersion(3)})`)
      expect(cloudflare.listDeployments().slice(3)).toEqual(['1@100 3@0', '3@100'])
    },
  )

  test(
    'the runbook goes back, also with a flag that only wrangler deploy takes',
    FULL_ONLY,
    async () => {
      const [restore, deploy] = listRunbookSteps(TO_POLICIES)
      const { code, text } = await shell(`${restore} && ${deploy} -- --keep-vars`)
      expect(code, text).toBe(0)
      expect(text).not.toMatch(/^(warning|error): /m)
      expect(cloudflare.listDeployments().slice(5)).toEqual(['3@100 4@0', '4@100', '5@100'])
    },
  )

  test('a cluster that only its API server can call for is named', FULL_ONLY, async () => {
    const closed = { name: 'closed', tokens: ['a'.repeat(64)], bearer: ['b'.repeat(64)] }
    workspace.write('shop/countersign.yaml', { ...config, clusters: [...config.clusters, closed] })
    const { code, text } = await shell('npm run deploy')
    expect(code, text).toBe(0)
    expect(text).toContain('warning: closed is not checked: with `bearer`')
  })
})
