// @module-tag full
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally, readRequestBody } from '#cli/http/loopback.ts'
import { run } from '#cli/program.ts'
import { countersign, recorder } from '#test/cli/harness.ts'
import { type ControlPlane, startApiServer } from '#test/cluster/parts/control-plane.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { succeeded, Workspace } from '#test/cluster/parts/workspace.ts'
import { ENV, MUST_BE_SIGNED, TOKEN } from '#test/contract/deploy.ts'
import { saidIn } from '#test/contract/targets.ts'
import { hashOf, pod, review } from '#test/fakes/review.ts'
import { call, recordsOf } from '#test/fakes/served.ts'
import { checkSignature } from '#test/fakes/sigv4-check.ts'
import { vaultSigner } from '#test/fakes/vault/signer.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { VAULT_SAYS } from '#test/sentences/logins.ts'
import { keyAttestor, policyDocument } from '#test/shared/policy/documents.ts'
import { type RealVault, serveVault } from './parts/vault.ts'

const SOON = { timeout: 30_000, interval: 100 }
const CALLER = { accessKeyId: 'ASIATEST', secretAccessKey: 'secret', sessionToken: 'session' }
const AWS = {
  AWS_ACCESS_KEY_ID: CALLER.accessKeyId,
  AWS_SECRET_ACCESS_KEY: CALLER.secretAccessKey,
  AWS_SESSION_TOKEN: CALLER.sessionToken,
}
const POLICY = `path "transit/keys/*" { capabilities = ["read"] }
path "transit/verify/*" { capabilities = ["update"] }`

describe.skipIf(['vault', 'etcd', 'kube-apiserver', 'kubectl'].some(isMissing))(
  'logins to Vault',
  () => {
    const workspace = new Workspace()
    let vault: RealVault
    let plane: ControlPlane
    let registry: Awaited<ReturnType<typeof startRegistry>>
    let count = 0
    /** The regions that STS saw in valid signatures. */
    const signedFor: string[] = []
    const sts = createServer(async (request, response) => {
      const { method = '', url = '', headers } = request
      // Vault sends "//" for every client, and Signature Version 4 signs the normalised path.
      const path = url.replace(/\/+/g, '/')
      const body = (await readRequestBody(request)).toString()
      const signed = { method, path, headers, body, host: headers.host ?? '' }
      const checked = checkSignature(signed, CALLER, { service: 'sts', now: Date.now() })
      if ('error' in checked) return void response.writeHead(403).end(checked.error)
      signedFor.push(`${checked.region} ${headers.host}`)
      const result =
        '<Arn>arn:aws:sts::123456789012:assumed-role/validate/a</Arn><UserId>AROATEST:a</UserId><Account>123456789012</Account>'
      response
        .writeHead(200, { 'content-type': 'text/xml' })
        .end(
          `<GetCallerIdentityResponse><GetCallerIdentityResult>${result}</GetCallerIdentityResult></GetCallerIdentityResponse>`,
        )
    })
    const kubectl = async (line: string) => succeeded(await plane.kubectl(line)).stdout.trim()
    const createToken = async (options: object) =>
      (await vault.call('auth/token/create', { policies: ['verify'], no_parent: true, ...options }))
        .auth.client_token

    beforeAll(async () => {
      const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
      ;[vault, plane, registry] = await Promise.all([
        serveVault(workspace),
        startApiServer(workspace, tls, []),
        startRegistry(),
      ])
      await vault.call('transit/keys/release', { type: 'ecdsa-p256' })
      await vault.call('sys/policies/acl/verify', { policy: POLICY })
      const attestors = [keyAttestor('a', { kms: 'hashivault://release' })]
      workspace.write(
        'policies/a.json',
        policyDocument({ attestors, validations: [MUST_BE_SIGNED] }),
      )

      for (const name of ['countersign', 'stranger']) await kubectl(`create serviceaccount ${name}`)
      const { clusters, users } = JSON.parse(
        readFileSync(`${workspace.folder}/.kube/config`, 'utf8'),
      )
      await vault.call('sys/auth/kubernetes', { type: 'kubernetes' })
      await vault.call('auth/kubernetes/config', {
        kubernetes_host: clusters[0].cluster.server,
        kubernetes_ca_cert: tls.ca,
        token_reviewer_jwt: users[0].user.token,
        disable_local_ca_jwt: true,
      })
      const token = { token_policies: ['verify'], token_ttl: '3s', token_max_ttl: '3s' }
      const account = {
        bound_service_account_names: 'countersign',
        bound_service_account_namespaces: 'default',
        audience: 'vault',
      }
      await vault.call('auth/kubernetes/role/brief', { ...token, ...account })
      await vault.call('auth/kubernetes/role/long', { token_policies: ['verify'], ...account })

      const endpoint = `http://127.0.0.1:${await listenLocally(sts)}`
      await vault.call('sys/auth/aws', { type: 'aws' })
      await vault.call('auth/aws/config/client', {
        access_key: 'test',
        secret_key: 'test',
        endpoint,
        iam_endpoint: endpoint,
        sts_endpoint: endpoint,
        sts_region: 'us-east-1',
        iam_server_id_header_value: '127.0.0.1',
      })
      for (const role of ['validate', 'other']) {
        const bound = {
          bound_iam_principal_arn: `arn:aws:iam::123456789012:role/${role}`,
          resolve_aws_unique_ids: false,
        }
        await vault.call(`auth/aws/role/${role}`, {
          ...token,
          ...bound,
          auth_type: 'iam',
          token_type: 'batch',
        })
      }
    })
    afterAll(() => Promise.all([workspace.close(), registry?.close(), closeServer(sts)]))

    /** A new image, so that no cached verdict answers for Vault. */
    async function signedImage(): Promise<string> {
      const target = { url: registry.url, repository: 'app' }
      const descriptor = await pushImage(target, { text: `${count++}`, tag: '1' })
      const signer = await vaultSigner({
        url: vault.address,
        token: vault.rootToken,
        name: 'release',
      })
      await signImage(target, { descriptor, reference: 'app' }, [signer], 'tag')
      return `${registry.host}/app@${descriptor.digest}`
    }

    function writeConfig(login: object): string {
      const controller = { server: 'https://127.0.0.1:1', tokenEnv: 'KUBE', audit: true }
      return workspace.write(`countersign-${count++}.yaml`, {
        policies: 'policies',
        endpoint: 'https://127.0.0.1:1',
        outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
        kms: { verifyRemotely: true, vault: { address: vault.address, ...login } },
        registries: { plainHttp: [registry.host] },
        clusters: [{ name: 'prod', tokens: [hashOf(TOKEN)], controller }],
      })
    }

    const SERVE = 'serve --behind-proxy --listen 127.0.0.1 --port 0 --shutdown-delay 0'

    async function start(line: string, login: object, env: object = {}) {
      const stop = new AbortController()
      const { io, ran } = recorder({ env: { SEAL: ENV.SEAL, ...env }, signal: stop.signal })
      const ended = run([...line.split(' '), '--config', writeConfig(login)], io)
      onTestFinished(async () => {
        stop.abort()
        await ended
        expect(ran.out + ran.err).not.toMatch(/hv[sb]\.|eyJ|AWS4/)
      })
      await expect.poll(() => ran.err + ran.out, SOON).toMatch(/"listening"|"started"/)
      const logged = (event: string) => recordsOf(ran.out).filter((each) => each.event === event)
      const admit = async () => {
        const url = `http://127.0.0.1:${logged('listening')[0]?.port}/v1/prod/${TOKEN}/ivpol/validate`
        return saidIn((await call(url, {}, review({ object: pod(await signedImage()) }))).text)
      }
      return { logged, admit }
    }

    /** Waits until Vault has ended a token that is created now and never renewed. */
    async function outlive(ttl: string): Promise<void> {
      const token = await createToken({ ttl })
      await expect
        .poll(() => vault.call('auth/token/lookup', { token }).catch(() => 'ended'), SOON)
        .toBe('ended')
    }

    test(
      'an idle server and an idle controller keep their periodic tokens',
      FULL_ONLY,
      async () => {
        const login = { tokenEnv: 'VAULT' }
        const server = await start(SERVE, login, { VAULT: await createToken({ period: '6s' }) })
        const token = await createToken({ period: '6s' })
        await start('controller', login, { VAULT: token })
        await outlive('8s')
        expect(await server.admit()).toBe('admitted')
        expect((await vault.call('auth/token/lookup', { token })).data.ttl).toBeGreaterThan(0)
        expect([
          ...server.logged('vault-token-ends'),
          ...server.logged('vault-token-not-renewed'),
        ]).toEqual([])
      },
    )

    test.each([
      [{ ttl: '1h', renewable: false }, 'vault-token-ends', VAULT_SAYS.notRenewable],
      [{ ttl: '1h', type: 'batch' }, 'vault-token-ends', VAULT_SAYS.notRenewable],
      [{ ttl: '1h' }, 'vault-token-ends', VAULT_SAYS.notPeriodic],
      [{ period: '1h', explicit_max_ttl: '48h' }, 'vault-token-ends', VAULT_SAYS.hasMaximum],
      [
        { period: '1h', no_default_policy: true },
        'vault-token-not-renewed',
        VAULT_SAYS.noDefaultPolicy,
      ],
    ])('a server says that it cannot keep a token with %j', async (options, event, reason) => {
      const { logged } = await start(
        SERVE,
        { tokenEnv: 'VAULT' },
        { VAULT: await createToken(options) },
      )
      await expect.poll(() => logged(event)[0]?.reason, SOON).toMatch(reason)
    })

    async function writeAccountToken(
      line = 'countersign --audience=vault',
      file = `token-${count++}`,
    ) {
      return workspace.write(file, await kubectl(`create token ${line}`))
    }

    test(
      'a server logs in again when its token has ended, with the file as it is then',
      FULL_ONLY,
      async () => {
        const tokenFile = await writeAccountToken(undefined, 'projected')
        const { admit } = await start(SERVE, { kubernetes: { role: 'brief', tokenFile } })
        expect(await admit()).toBe('admitted')
        await outlive('4s')
        expect(await admit()).toBe('admitted')
        await writeAccountToken('stranger --audience=vault', 'projected')
        await outlive('4s')
        expect(await admit()).toMatch(
          `${VAULT_SAYS.loginTo('brief', 'kubernetes')}: ${VAULT_SAYS.loginRefused}`,
        )
      },
    )

    test('a server logs in once, and again when its token is revoked', async () => {
      const listLeases = async () =>
        (await vault.call('sys/leases/lookup/auth/kubernetes/login?list=true')).data.keys
      const revoke = () =>
        vault.call('sys/leases/revoke-prefix/auth/kubernetes/login', { sync: true })
      await revoke()
      const { admit } = await start(SERVE, {
        kubernetes: { role: 'long', tokenFile: await writeAccountToken() },
      })
      expect([await admit(), await admit()]).toEqual(['admitted', 'admitted'])
      const first = await listLeases()
      expect(first).toHaveLength(1)
      await revoke()
      expect(await admit()).toBe('admitted')
      expect(await listLeases()).not.toEqual(first)
    })

    test('a server logs in with its AWS role, and again when the token has ended', async () => {
      const { admit } = await start(SERVE, { aws: { role: 'validate' } }, AWS)
      signedFor.length = 0
      expect(await admit()).toBe('admitted')
      await outlive('4s')
      expect(await admit()).toBe('admitted')
      expect([...new Set(signedFor)]).toEqual(['us-east-1 sts.amazonaws.com'])
    })

    async function verify(login: object, env: Record<string, string>): Promise<string> {
      const args = [
        'verify',
        await signedImage(),
        '--config',
        writeConfig(login),
        '--key',
        'hashivault://release',
        '-o',
        'json',
      ]
      const { out, err } = await countersign(args, { env: { HOME: workspace.folder, ...env } })
      expect(out, err).not.toBe('')
      const { verdict, attestors } = JSON.parse(out)
      return verdict === 'verified' ? verdict : `${verdict} ${attestors[0].detail}`
    }

    const REFUSED = new RegExp(`^inconclusive KMS_REFUSED: .+ ${VAULT_SAYS.loginRefused}`)

    test.each([
      ['a regional STS', { region: 'eu-west-1' }, {}, /^verified/],
      ['the role of another function', { role: 'other' }, {}, REFUSED],
      ['the server ID of another Vault', { serverId: 'other.test' }, {}, REFUSED],
      ['no such auth method', { mount: 'none' }, {}, REFUSED],
      ['a wrong secret key', {}, { AWS_SECRET_ACCESS_KEY: 'wrong' }, REFUSED],
      ["the person's own token", { role: 'other' }, { VAULT_TOKEN: 'root-of-a-test' }, /^verified/],
      [
        'a token for another Vault, which it keeps to itself',
        {},
        { VAULT_TOKEN: 'other', VAULT_ADDR: 'https://other.test' },
        /^verified/,
      ],
    ])('verify logs in by AWS with %s', async (_, aws, env, says) => {
      expect(await verify({ aws: { role: 'validate', ...aws } }, { ...AWS, ...env })).toMatch(says)
    })

    test.each([
      ['its account', () => writeAccountToken(), /^verified/],
      ['a token for another audience', () => writeAccountToken('countersign'), REFUSED],
      [
        'no file',
        async () => `${workspace.folder}/none`,
        new RegExp(`^inconclusive .+ ${VAULT_SAYS.noTokenFile.source}`),
      ],
      [
        'another file',
        async () => workspace.write('other', 'a secret'),
        new RegExp(`^inconclusive .+ ${VAULT_SAYS.noToken.source}`),
      ],
    ])('verify logs in by Kubernetes with %s', async (_, write, says) => {
      expect(await verify({ kubernetes: { role: 'long', tokenFile: await write() } }, {})).toMatch(
        says,
      )
    })
  },
)
