import { readFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { parse, stringify } from 'yaml'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { CHECK_KEY_VARIABLE, CHECK_PATH } from '#shared/deployment/worker-version.ts'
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
import { DEPLOY_SAYS } from '#test/sentences/deploy.ts'
import { startCloudflare } from './cloudflare.ts'
import { suite, withoutTools } from './tools.ts'

const HOST = 'countersign.shop.workers.dev'
const WRANGLER = 'node_modules/.bin/wrangler'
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
    const init = 'init shop --target cloudflare'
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

  afterEach(() => {
    cloudflare.habits.beforeCall = async () => undefined
    cloudflare.takeDeployments()
  })

  const getCheckKey = (number: number) =>
    cloudflare.getVersion(number).variables.find(({ name }) => name === CHECK_KEY_VARIABLE)?.text ??
    ''

  /** Has `work` run once, before the `count`th such call of wrangler from now on. */
  function beforeCall(name: string, count: number, work: () => unknown): void {
    let seen = 0
    cloudflare.habits.beforeCall = async (call) => {
      if (call === name && ++seen === count) await work()
    }
  }

  /** The numbers of the version that serves, and of the next upload. */
  function listNumbers(): [number, number] {
    return [cloudflare.getServing(), cloudflare.countVersions() + 1]
  }

  test('an account without a subdomain is told where to register one', FULL_ONLY, async () => {
    writePolicy('team')
    cloudflare.habits.hasSubdomain = false
    const { code, text } = await shell('npm run deploy')
    cloudflare.habits.hasSubdomain = true
    expect(code, text).toBe(2)
    expect(text).toContain('register a workers.dev subdomain here')
  })

  test('an address that never answers is no pass, but is recorded', FULL_ONLY, async () => {
    cloudflare.habits.errorPages = { status: 404, count: Number.POSITIVE_INFINITY }
    const { code, text } = await shell('npm run deploy')
    expect(code, text).toBe(2)
    expect(text).toContain(`does not answer at https://${HOST}: the response (HTTP 404)`)
    expect(parse(read('countersign.yaml')).endpoint).toBe(`https://${HOST}`)
    workspace.write('shop/countersign.yaml', config)
  })

  test('the first version gets the traffic, and is checked once its address answers', async () => {
    writePolicy('team')
    const [, next] = listNumbers()
    cloudflare.habits.errorPages = { status: 404, count: 3 }
    const { code, text } = await shell('npm run deploy')
    expect(code, text).toBe(0)
    expect(text).toContain('1 running Pod')
    expect(cloudflare.takeDeployments()).toEqual([`${next}@100`, `${next + 1}@100`])
    expect(cloudflare.isLagging()).toBe(false)
    config = parse(read('countersign.yaml'))
  })

  test('a bad secret is named, and its version never gets traffic', async () => {
    const [old, next] = listNumbers()
    workspace.write('shop/secrets.env', 'COUNTERSIGN_SEAL=c2hvcnQ=\n')
    beforeCall('POST scripts/versions', 1, () => {
      cloudflare.habits.missedReads = 1
      cloudflare.habits.errorPages = { status: 502, count: 2 }
    })
    const { code, text } = await shell('npm run deploy')
    workspace.write('shop/secrets.env', secrets)
    expect(code, text).toBe(1)
    expect(text).toMatch(/^error: .* cannot use the sealing key/m)
    expect(text).toContain(`the previous version (version ${cloudflare.getVersion(old).id})`)
    expect(text).not.toMatch(/now fails too|100146| KB|KiB/)
    expect(cloudflare.takeDeployments()).toEqual([`${old}@100 ${next}@0`, `${old}@100`])
    for (const key of [getCheckKey(old), getCheckKey(next)]) {
      expect(key).toMatch(/[0-9a-f]{64}$/)
      expect(text).not.toContain(key.slice(-64))
      // The workspace has wrangler's log files.
      expect(await shell(`grep -rl ${key.slice(-64)} "$HOME"`)).toEqual({ code: 1, text: '' })
    }
  })

  test.each([
    ['deploy', 'entry-point'],
    ['versions deploy --yes', 'at least 1 version'],
    ['secret put NAME <secrets.env', 'Secret edit failed'],
  ])('a plain wrangler %s then puts nothing live', FULL_ONLY, async (command, message) => {
    const { code, text } = await shell(`${WRANGLER} ${command} --config dist/wrangler.json`)
    expect([code, cloudflare.takeDeployments()], text).toEqual([1, []])
    expect(text).toContain(message)
  })

  test("only a version's own key opens its questions", async () => {
    const [old, next] = listNumbers()
    const ask = async (authorization: string) => {
      const { url } = cloudflare.getVersion(old).worker
      const body = '{"countersign":"trusted"}'
      const response = await fetch(url + CHECK_PATH, {
        method: 'POST',
        headers: { authorization },
        body,
      })
      return [response.status, await response.text()]
    }
    expect(await ask(`Bearer ${getCheckKey(old)}`)).toEqual([
      200,
      expect.stringContaining('signed'),
    ])
    expect(await ask(`Bearer ${getCheckKey(next - 1)}`)).toEqual([404, ''])
    expect(cloudflare.getVersion(old).worker.lines.join()).not.toContain(getCheckKey(old))
  })

  test('a wrong key is named before anything is uploaded', FULL_ONLY, async () => {
    const count = cloudflare.countVersions()
    expect(await shell(commitGood('policies'))).toMatchObject({ code: 0 })
    writePolicy('other')
    const { code, text } = await shell('npm run deploy')
    expect([code, cloudflare.countVersions()], text).toEqual([1, count])
    expect(text).toMatch(/^error: .*policy signed .*default\/web/m)
    expect(text).toMatch(/stay valid.*\n.*attestor team in policy signed/)
  })

  test(
    'with --force, a version that rejects a running image gets the traffic',
    FULL_ONLY,
    async () => {
      const [old, next] = listNumbers()
      const { code, text } = await shell('npm run deploy -- --force --var TEAM:shop')
      expect(code, text).toBe(0)
      expect(text).toContain(`the new version (version ${cloudflare.getVersion(next).id})`)
      expect(cloudflare.isLagging()).toBe(false)
      expect(cloudflare.takeDeployments()).toEqual([`${old}@100 ${next}@0`, `${next}@100`])
    },
  )

  test(
    'the runbook goes back, and a flag of wrangler deploy applies to the checked version',
    FULL_ONLY,
    async () => {
      const [old, next] = listNumbers()
      const [restore, deploy] = listRunbookSteps(TO_POLICIES)
      const { code, text } = await shell(`${restore} && ${deploy} -- --keep-vars`)
      expect(code, text).toBe(0)
      expect(text).not.toMatch(/^(warning|error): /m)
      expect(cloudflare.isLagging()).toBe(false)
      expect(cloudflare.takeDeployments()).toEqual([`${old}@100 ${next}@0`, `${next}@100`])
      expect(cloudflare.getVersion(next).variables).toContainEqual(
        expect.objectContaining({ name: 'TEAM' }),
      )
    },
  )

  test('a version of a plain wrangler deploy is asked with the token', FULL_ONLY, async () => {
    const plain = `npm run build && ${WRANGLER} deploy --config dist/wrangler.json`
    expect(await shell(plain)).toMatchObject({ code: 0 })
    expect(getCheckKey(cloudflare.getServing())).toBe('')
    const { code, text } = await shell('npm run deploy')
    expect(code, text).toBe(0)
    // A version describes itself only for its check key.
    expect(text.match(/^(warning|error): .*/gm)).toEqual([
      expect.stringMatching(/^warning: the serving functions do not say their version/),
      expect.stringMatching(/^warning: the serving version does not report its clusters/),
    ])
  })

  test(
    'settings that drop the address which the clusters call are refused',
    FULL_ONLY,
    async () => {
      const count = cloudflare.countVersions()
      const settings = read('wrangler.jsonc')
      workspace.write(
        'shop/wrangler.jsonc',
        settings.replace('"workers_dev": true', '"workers_dev": false'),
      )
      const { code, text } = await shell('npm run deploy')
      workspace.write('shop/wrangler.jsonc', settings)
      expect([code, cloudflare.countVersions()], text).toEqual([1, count])
      expect(text).toContain(
        `the webhooks call https://${HOST}, where the Worker would no longer answer`,
      )
    },
  )

  test(
    "Cloudflare's error page in the place of the serving version is no pass",
    FULL_ONLY,
    async () => {
      cloudflare.habits.errorPages = { status: 500, count: Number.POSITIVE_INFINITY }
      const { code, text } = await shell('npm run deploy')
      cloudflare.habits.errorPages.count = 0
      expect([code, cloudflare.takeDeployments()], text).toEqual([2, []])
      expect(text).toContain('(HTTP 500) came from Cloudflare')
    },
  )

  test(
    'a second deployment during the check is refused, and leaves the first alone',
    FULL_ONLY,
    async () => {
      const [old, next] = listNumbers()
      let second = { code: null as number | null, text: '' }
      beforeCall('POST scripts/deployments', 2, async () => {
        second = await shell('cp -a . ../other && cd ../other && rm -r dist && npm run deploy')
      })
      const first = await shell('npm run deploy')
      expect([first.code, second.code], first.text + second.text).toEqual([0, 2])
      expect(second.text).toContain('another deployment has been checking its version')
      expect(cloudflare.takeDeployments()).toEqual([`${old}@100 ${next}@0`, `${next}@100`])
    },
  )

  test("somebody else's deployment during the check keeps the traffic", FULL_ONLY, async () => {
    const [old, next] = listNumbers()
    cloudflare.habits.beforeCall = async (call) => {
      if (call === 'GET scripts/deployments' && cloudflare.isStaged(next))
        cloudflare.promote(old - 1)
    }
    const { code, text } = await shell('npm run deploy')
    expect(code, text).toBe(2)
    expect(cloudflare.takeDeployments()).toEqual([`${old}@100 ${next}@0`, `${old - 1}@100`])
    cloudflare.promote(old)
  })

  test.each([
    ['the upload', 'POST scripts/versions', 1, () => []],
    [
      'the version is added',
      'PATCH scripts/script-settings',
      1,
      (old: number, next: number) => [`${old}@100 ${next}@0`, `${old}@100`],
    ],
    [
      'the promotion',
      'PATCH scripts/script-settings',
      2,
      (old: number, next: number) => [`${old}@100 ${next}@0`, `${next}@100`],
    ],
  ])(
    'Ctrl-C at %s leaves a checked version, and names it',
    FULL_ONLY,
    async (_, call, count, list) => {
      const [old, next] = listNumbers()
      // As on a terminal, the signal reaches the command's whole process group.
      beforeCall(call, count, () => process.kill(-Number(read('pid')), 'SIGINT'))
      const command = `${process.execPath} ${CLI} deploy --target cloudflare`
      const { code, text } = await shell(`setsid -w sh -c 'echo $$ > pid; exec ${command}'`)
      expect(code, text).toBe(2)
      expect(cloudflare.takeDeployments()).toEqual(list(old, next))
      const serving = cloudflare.getServing()
      const state = serving === old ? DEPLOY_SAYS.serving : DEPLOY_SAYS.hasTraffic
      expect(text).toMatch(new RegExp(`${state} .*${cloudflare.getVersion(serving).id}`))
    },
  )

  test('a cluster that only its API server can call for is checked too', FULL_ONLY, async () => {
    const closed = { ...config.clusters[0], bearer: ['b'.repeat(64)], cidrs: ['192.0.2.0/24'] }
    workspace.write('shop/countersign.yaml', { ...config, clusters: [closed] })
    const { code, text } = await shell('rm -r tokens && npm run deploy -- --force')
    expect(code, text).toBe(0)
    expect(text).toContain('1 registry, and 1 running Pod')
  })
})
