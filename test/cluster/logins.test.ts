import { sign } from 'node:crypto'
import { readFileSync, rmSync } from 'node:fs'
import path from 'node:path'
import { parseEnv } from 'node:util'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { stringify } from 'yaml'
import { newToken } from '#cli/common/logins/token.ts'
import { createDevCertificates, type DevCertificates } from '#cli/emulators/tls.ts'
import { run } from '#cli/program.ts'
import { countersign, recorder } from '#test/cli/harness.ts'
import { type RealVault, serveVault } from '#test/clients/parts/vault.ts'
import { blockUnder, readPage } from '#test/docs/pages.ts'
import { openTerminal } from '#test/docs/terminal.ts'
import { hashOf } from '#test/fakes/review.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { LOGIN_SAYS, VAULT_SAYS } from '#test/sentences/logins.ts'
import { type ControlPlane, startControlPlane } from './parts/control-plane.ts'
import { closedPort, freePort } from './parts/ports.ts'
import { isMissing, MISSING, SEARCH_PATH } from './parts/programs.ts'
import { SERVER_VERSION } from './parts/version.ts'
import { AWS_ENV, succeeded, Workspace } from './parts/workspace.ts'

const POLICY = `apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata: { name: no-host-network }
spec:
  validationActions: [Deny]
  matchConstraints:
    resourceRules: [{ apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [pods] }]
  validations: [{ expression: '!has(object.spec.hostNetwork)' }]
`
const DAY = 86_400
/** The API server accepts a token for a minute after its end, seconds. */
const LEEWAY = 60
const SLOWLY = { interval: 1000 }
const MAIN_LOGINS = ['a token with eight days left passes', 'an unknown token fails']

describe.skipIf(MISSING.length > 0 || isMissing('vault'))('the logins of a deployment', () => {
  const workspace = new Workspace()
  const inside = (name: string) => path.join(workspace.folder, name)
  const config = inside('countersign.yaml')
  const env = { ...AWS_ENV, PATH: SEARCH_PATH, HOME: workspace.folder }
  const token = newToken()
  let tls: DevCertificates
  let plane: ControlPlane
  let vault: RealVault
  let [server, uid, port] = ['', '', 0]
  let stop = async () => {}

  const kubectl = async (line: string) => succeeded(await plane.kubectl(line)).stdout.trim()
  async function command(line: string) {
    const ran = await countersign([...line.split(' '), '--config', config], { env })
    expect(ran.out + ran.err).not.toMatch(/eyJ|hv[sb]\./)
    return ran
  }

  /** The API server issues no token for less than ten minutes, so this one is signed with its key. */
  function issue(seconds: number, age = 0): string {
    const now = Math.floor(Date.now() / 1000)
    const claims = {
      iss: server,
      aud: [server],
      sub: 'system:serviceaccount:default:default',
      iat: now - age,
      exp: now + seconds,
      'kubernetes.io': { namespace: 'default', serviceaccount: { name: 'default', uid } },
    }
    const text = [{ alg: 'ES256' }, claims]
      .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
      .join('.')
    const signature = sign('sha256', Buffer.from(text), { key: tls.key, dsaEncoding: 'ieee-p1363' })
    return `${text}.${signature.toString('base64url')}`
  }
  const issueInVault = async (options: object) =>
    (await vault.call('auth/token/create', { policies: ['default'], no_parent: true, ...options }))
      .auth.client_token

  function write(logins: object, vaultLogin?: object): void {
    const cluster = {
      name: 'prod-eu',
      tokens: [hashOf(token)],
      kubernetes: SERVER_VERSION,
      cidrs: ['127.0.0.1/32'],
      server,
      caFile: 'ca.pem',
      webhooks: { caFile: 'ca.pem' },
      timeouts: { mutateSeconds: 30, validateSeconds: 30 },
    }
    const document = {
      policies: 'policies',
      endpoint: `https://127.0.0.1:${port}`,
      outcomes: { key: { secrets: [{ id: '1', env: 'SEAL' }] } },
      ...(vaultLogin && { kms: { vault: { address: vault.address, ...vaultLogin } } }),
      ...('events' in logins && { events: { sinks: [{ kind: 'kubernetes' }] } }),
      clusters: [{ ...cluster, ...logins }],
    }
    workspace.write('countersign.yaml', stringify(document))
  }

  /** Serves the config with these variables, none of which the commands have. */
  async function deploy(variables: object = {}) {
    await stop()
    const controller = new AbortController()
    const SEAL = Buffer.alloc(32, 7).toString('base64')
    const { io, ran } = recorder({
      env: { ...AWS_ENV, SEAL, ...variables },
      signal: controller.signal,
    })
    const line = `serve --config ${config} --listen 127.0.0.1 --port ${port} --shutdown-delay 0 --tls-cert ${inside('tls.pem')} --tls-key ${inside('tls.key')}`
    const ended = run(line.split(' '), io)
    stop = async () => {
      controller.abort()
      await ended
      expect(ran.out + ran.err).not.toMatch(/eyJ|hv[sb]\./)
    }
    await Promise.race([ended, vi.waitUntil(() => ran.out.includes('"listening"'), 60_000)])
    expect(ran.out + ran.err).toContain('"listening"')
    expect(await command('sync')).toMatchObject({ code: 0 })
    return ran
  }

  /** The exit code, and a line for each problem with a login. Only its words tell the causes of one type apart. */
  async function status(): Promise<string> {
    const { code, out } = await command('status -o json')
    const problems: Record<string, string>[] = JSON.parse(out).clusters[0].problems
    const lines = problems
      .filter(({ type }) => type?.startsWith('login'))
      .map(({ level, type, message, fix }) => `${level} ${type} ${message}: ${fix}`)
    return [code, ...lines].join('\n')
  }
  async function doctor(): Promise<string> {
    const { out } = await command('doctor --cluster prod-eu --calls 1')
    return [...out.matchAll(/^(\w+) +login (\w+)/gm)]
      .map(([, mark, name]) => `${mark} ${name}`)
      .join(', ')
  }

  beforeAll(async () => {
    tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
    ;[plane, vault, port] = await Promise.all([
      startControlPlane(workspace, tls, []),
      serveVault(workspace),
      freePort(),
    ])
    const { clusters, users } = JSON.parse(readFileSync(inside('.kube/config'), 'utf8'))
    server = clusters[0].cluster.server
    uid = await kubectl('get serviceaccount default -o jsonpath={.metadata.uid}')
    await kubectl('config rename-context test prod-eu')
    workspace.write('ca.pem', tls.ca)
    workspace.write('policies/a.yaml', POLICY)
    workspace.write('tokens/prod-eu.token', token)
    await vault.call('sys/auth/kubernetes', { type: 'kubernetes' })
    await vault.call('auth/kubernetes/config', {
      kubernetes_host: server,
      kubernetes_ca_cert: tls.ca,
      token_reviewer_jwt: users[0].user.token,
      disable_local_ca_jwt: true,
    })
    await vault.call('auth/kubernetes/role/own', {
      bound_service_account_names: 'default',
      bound_service_account_namespaces: 'default',
    })
  })
  afterAll(() => stop().finally(() => workspace.close()))

  const api = { tokenEnv: 'TOKEN' }
  const inFile = (token: string) => ({ api: { tokenFile: workspace.write('projected', token) } })

  testVariants<[string, () => Promise<[object, string?]>, RegExp, string]>(
    [
      [
        'a token with eight days left passes',
        async () => [{ api }, issue(8 * DAY)],
        /^0$/,
        'ok api',
      ],
      [
        'a token with six days left is announced',
        async () => [{ api }, issue(6 * DAY)],
        /^0\nnote login-ends .*\bapi\b/,
        'warn api',
      ],
      [
        "kubectl's token of an hour is announced",
        async () => [{ api }, await kubectl('create token default')],
        /^0\nnote login-ends .*\bapi\b/,
        'warn api',
      ],
      [
        'a fresh token of an hour in a file passes',
        async () => [inFile(issue(3600))],
        /^0$/,
        'ok api',
      ],
      [
        'a file that nothing replaces is announced',
        async () => [inFile(issue(DAY, 2 * DAY))],
        new RegExp(`^0\nnote login-ends .*\\bapi\\b.*${LOGIN_SAYS.putCurrentToken}`),
        'warn api',
      ],
      [
        'an unknown token fails',
        async () => [{ api }, 'unknown'],
        new RegExp(`^1\nfail login-fails .*${LOGIN_SAYS.refused('api')}: `),
        'FAIL api',
      ],
      [
        'a missing file fails',
        async () => [{ api: { tokenFile: inside('none') } }],
        new RegExp(`^1\nfail login-fails .*${LOGIN_SAYS.noCredential}`),
        'FAIL api',
      ],
      [
        'an account without its role fails',
        async () => [{ events: api }, issue(8 * DAY)],
        /^1\nfail login-fails .*\bevents\b.*RBAC/,
        'FAIL events',
      ],
      [
        'a server that the functions cannot reach is unknown',
        async () => [{ api: { ...api, server: `https://127.0.0.1:${await closedPort()}` } }, 'any'],
        /^2\nunknown login-not-tried .*https:\/\/127\.0\.0\.1.*\bapi\b/,
        'FAIL api',
      ],
      [
        'a token that only the controller has is named as not tried',
        async () => [{ controller: { ...api, audit: true } }],
        new RegExp(`^0\nnote login-not-tried .+ ${LOGIN_SAYS.notSet('TOKEN')}`),
        'skip controller',
      ],
    ],
    ([name]) => MAIN_LOGINS.includes(name),
  )('%s', async (_, prepare, inStatus, inDoctor) => {
    const [logins, TOKEN] = await prepare()
    write(logins)
    await deploy({ TOKEN })
    expect(await status()).toMatch(inStatus)
    expect(await doctor()).toBe(inDoctor)
  })

  test('a new CA in the kubeconfig is announced, and the advice adds it to no file but our own', async () => {
    const before = readFileSync(inside('.kube/config'), 'utf8')
    onTestFinished(() => void workspace.write('.kube/config', before))
    const name = await kubectl('config view --minify -o jsonpath={.clusters[0].name}')
    const trust = (ca: string) =>
      kubectl(
        `config set-cluster ${name} --embed-certs --certificate-authority ${workspace.write('trusted.pem', ca)}`,
      )
    const add = async () => (await command('clusters add prod-eu --yes')).out
    const read = (file: string) => readFileSync(inside(file), 'utf8')
    const both = tls.ca + (await createDevCertificates({ hosts: ['127.0.0.1'] })).ca
    const caFile = 'clusters/prod-eu-ca.pem'
    workspace.write(caFile, tls.ca)
    await trust(both)

    write({ api })
    expect(await add()).toContain('add that CA to ca.pem')
    write({ api, caFile, webhooks: { caFile } })
    expect(await add()).toContain(`add that CA to ${caFile}`)
    write({ api, caFile, server: 'https://other.example' })
    await add()
    expect([read('ca.pem'), read(caFile)]).toEqual([tls.ca, tls.ca])

    write({ api, caFile })
    await deploy({ TOKEN: issue(8 * DAY) })
    expect(await status()).toMatch(/^0\nnote login-ca .*`countersign clusters add prod-eu /)
    expect(await add()).toContain('Next: deploy')
    await deploy({ TOKEN: issue(8 * DAY) })
    expect(await status()).toBe('0')

    await trust(tls.ca)
    expect(await add()).toContain('unchanged')
    expect(read(caFile)).toBe(both)
    rmSync(inside(caFile))
    await add()
    expect(read(caFile)).toBe(tls.ca)
  })

  test(
    'a login that is not deployed yet is not tried, and fails the status as another setting',
    FULL_ONLY,
    async () => {
      write({})
      await deploy()
      write({ events: api })
      expect(await status()).toMatch(/^1\nunknown login-not-tried .*\bevents: .*deploy/)
    },
  )

  test(
    'tokens end in a running server, and a new token in the file needs no restart',
    FULL_ONLY,
    async () => {
      write(inFile(issue(3600)), { tokenEnv: 'VAULT' })
      const ran = await deploy({ VAULT: await issueInVault({ ttl: '20s', renewable: false }) })
      inFile(issue(10 - LEEWAY, 600))
      expect(await status()).toMatch(/^0\nnote login-ends .*\bapi\b.*\nnote login-ends .*\bvault\b/)
      await expect
        .poll(status, SLOWLY)
        .toMatch(
          new RegExp(
            `^1\nfail .+ ${LOGIN_SAYS.refused('api')}, ${LOGIN_SAYS.expired} .+\nfail .+ ${LOGIN_SAYS.refused('vault')}: ${LOGIN_SAYS.replaceVaultToken}`,
          ),
        )
      expect(ran.out).toMatch(new RegExp(`"login-failed".+"vault".+${VAULT_SAYS.tokenExpired}`))
      inFile(issue(3600))
      expect(await doctor()).toBe('ok api, FAIL vault')
    },
  )

  test(
    'the guide stores a token, reads it, rotates it and shows one that ends',
    FULL_ONLY,
    async () => {
      const terminal = openTerminal(workspace, {})
      const block = (heading: string, at = 0) =>
        blockUnder(readPage('docs/guides/logins.md'), heading, at)
      const readSaved = () =>
        parseEnv(readFileSync(inside('secrets.env'), 'utf8')) as Record<string, string>
      write({ api })
      const registries = readPage('docs/guides/private-registries.md')
      await terminal.paste(blockUnder(registries, "Use the Pods' pull secrets"))
      await terminal.paste(block('Elsewhere, store a token'))
      const before = readSaved()
      const output = new RegExp(`^${before.PROD_EU_EVENTS_TOKEN}$`)
      await terminal.paste({ ...block('Elsewhere, store a token', 1), output })
      await terminal.paste(block('Rotate a stored token'))
      await deploy({ ...readSaved(), TOKEN: issue(DAY) })
      await terminal.paste(block('Check the logins'))
      await deploy({ ...before, TOKEN: issue(DAY) })
      await expect.poll(status, SLOWLY).toContain(LOGIN_SAYS.refused('events'))
    },
  )

  test(
    'the advice for ended tokens, followed to the letter, gives logins that last',
    FULL_ONLY,
    async () => {
      onTestFinished(() => rmSync(inside('controller.env')))
      const ended = issue(-2 * LEEWAY, 600)
      write(
        {
          api: { tokenEnv: 'API' },
          events: { tokenEnv: 'EVENTS' },
          pullSecrets: { tokenEnv: 'PULL', namespaces: ['default'] },
          controller: { tokenEnv: 'CONTROLLER', audit: true },
        },
        { tokenEnv: 'VAULT' },
      )
      const VAULT = await issueInVault({ period: '768h' })
      workspace.write('controller.env', `CONTROLLER=${ended}\n`)
      await deploy({ API: ended, EVENTS: ended, PULL: ended, VAULT })
      const advice = new RegExp(`${LOGIN_SAYS.expired} .+\`countersign (.+?)\``, 'g')
      const advised = [...(await status()).matchAll(advice)]
      expect(advised).toHaveLength(4)
      for (const [, line] of advised)
        expect(await command(`${line} --yes`)).toMatchObject({ code: 0 })
      await deploy({ ...parseEnv(readFileSync(inside('secrets.env'), 'utf8')), VAULT })
      expect(await status()).toBe('0')
      expect(await doctor()).toBe('ok controller, ok api, ok events, ok pullSecrets, ok vault')
    },
  )

  testVariants([
    ['works, and leaves no token behind', 'own', /^0$/],
    [
      'fails for a role that is gone',
      'gone',
      new RegExp(`^1\nfail .+ ${LOGIN_SAYS.refused('vault')}`),
    ],
  ])("Vault's Kubernetes login %s", async (_, role, expected) => {
    write({}, { kubernetes: { role, ...inFile(issue(3600)).api } })
    await deploy()
    expect(await status()).toMatch(expected)
    await expect(vault.call('sys/leases/lookup/auth/kubernetes/login?list=true')).rejects.toThrow(
      '"errors":[]',
    )
  })
})
