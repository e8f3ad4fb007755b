import { beforeAll, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { applyPatch } from '#shared/admission/patch.ts'
import { writeProject } from '#test/cli/commands/bundle-project.ts'
import { BUILT, startServe } from '#test/cluster/parts/serve.ts'
import { hashOf, pod, review } from '#test/fakes/review.ts'
import { call } from '#test/fakes/served.ts'
import { TOKEN } from '#test/functions/policy-bundle/setup.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { SIGNATURE_SAYS } from '#test/sentences/signatures.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { LOCKED_REGISTRIES, LOGIN } from './parts/locked-registries.ts'
import { type RegistryProxy, serveProxy } from './parts/proxy.ts'
import { serveRegistry } from './parts/registries.ts'
import { cosign, countersign, describeSigning, passes, workspace } from './parts/signing.ts'

const TLS = await createDevCertificates({ hosts: ['127.0.0.1'] })
/** bcrypt of `m1rror`, at the lowest cost. */
const HASH = '$2b$04$FiYRKbKFPat0uWUAIjvhaeRROAb01bgWjAaYKMruuzO2uUZCbKv2.'
const ENV = {
  ORIGIN_USER: LOGIN.username,
  ORIGIN_PASSWORD: LOGIN.password,
  MIRROR_USER: 'cache',
  MIRROR_PASSWORD: 'm1rror',
}
const OFFLINE = '--yes --tlog-upload=false --use-signing-config=false --key cosign.key'

describeSigning('Distribution as a pull-through cache, with a login of its own', [], () => {
  /** The origin as Pods name it. The cache reaches it by another address. */
  let origin: RegistryProxy
  let tokenHost: string
  let mirror: string
  let key: string
  const digests: Record<string, string> = {}

  beforeAll(async () => {
    const upstream = await LOCKED_REGISTRIES['docker-registry with tokens'](workspace)
    tokenHost = upstream.tokenHost
    origin = await serveProxy(workspace, upstream.host)
    const path = workspace.write('mirror.htpasswd', `${ENV.MIRROR_USER}:${HASH}\n`)
    const proxy = { remoteurl: `http://${upstream.host}`, ...LOGIN }
    const config = { proxy, auth: { htpasswd: { realm: 'mirror', path } } }
    mirror = await serveRegistry(workspace, 'docker-registry', { config })

    await passes(cosign(3, 'generate-key-pair'))
    key = await passes(workspace.run('cat', ['cosign.pub']))
    const auth = btoa(`${LOGIN.username}:${LOGIN.password}`)
    workspace.write('config.json', JSON.stringify({ auths: { [upstream.host]: { auth } } }))
    for (const name of ['tag', 'bundle', 'unsigned']) {
      const target = { url: `http://${upstream.host}`, repository: `shop/${name}` }
      const login = { login: LOGIN, tokenHosts: [tokenHost] }
      digests[name] = (await pushImage({ ...target, ...login }, { text: name, tag: '1' })).digest
      if (name === 'unsigned') continue
      const line = `sign ${upstream.host}/shop/${name}@${digests[name]} ${OFFLINE} --new-bundle-format=${name === 'bundle'}`
      await passes(cosign(3, line, { DOCKER_CONFIG: workspace.folder }))
    }
    workspace.write('tls.crt', TLS.cert)
    workspace.write('tls.key', TLS.key)
  })

  function configure(askOrigin: boolean) {
    const registries = {
      plainHttp: [origin.host, tokenHost, mirror],
      credentials: [
        {
          host: origin.host,
          tokenHost,
          usernameEnv: 'ORIGIN_USER',
          passwordEnv: 'ORIGIN_PASSWORD',
        },
        { host: mirror, usernameEnv: 'MIRROR_USER', passwordEnv: 'MIRROR_PASSWORD' },
      ],
      mirrors: [{ origin: origin.host, endpoints: [mirror], askOrigin }],
    }
    const signed = policyDocument({
      matchImageReferences: [{ glob: `${origin.host}/*` }],
      attestors: [
        { name: 'ci', cosign: { key: { data: key }, ctlog: { insecureIgnoreTlog: true } } },
      ],
      validations: [
        { expression: 'images.containers.all(i, verifyImageSignatures(i, [attestors.ci]) > 0)' },
      ],
    })
    const clusters = [{ name: 'prod', tokens: [hashOf(TOKEN)] }]
    origin.requests.length = 0
    return writeProject(workspace.folder, {
      bundle: null,
      members: { clusters, registries },
      policies: [signed],
    })
  }

  async function serve(env = ENV) {
    const variables = Object.entries(env).map((pair) => pair.join('='))
    const line = ['serve', '--tls-cert=tls.crt', '--tls-key=tls.key', '--workers=1']
    const server = await startServe(workspace, [...variables, ...BUILT, ...line])
    const ask = async (phase: string, object: object) => {
      const url = `${server.origin}/v1/prod/${TOKEN}/ivpol/${phase}?timeout=30s`
      return JSON.parse((await call(url, { ca: TLS.ca }, review({ object }))).text).response
    }
    const admit = async (name: string) => {
      const sent = pod(`${origin.host}/shop/${name}:1`)
      const object = applyPatch(sent, JSON.parse(atob((await ask('mutate', sent)).patch)))
      expect(object.spec).toEqual(pod(`${origin.host}/shop/${name}:1@${digests[name]}`).spec)
      const { allowed, status, warnings = [] } = await ask('validate', object)
      return allowed ? 'admitted' : [status.message, ...warnings].join(' | ')
    }
    return { ...server, admit }
  }

  test('pins and admits what cosign signed without the origin, and cannot reject', async () => {
    await configure(false)
    const { admit } = await serve()
    expect([await admit('tag'), await admit('bundle')]).toEqual(['admitted', 'admitted'])
    expect(await admit('unsigned')).toMatch(
      new RegExp(`${ADMISSION_SAYS.couldNotVerify} .*askOrigin: false.*${SIGNATURE_SAYS.unsigned}`),
    )
    const verify = `verify ${origin.host}/shop/bundle@${digests.bundle}`
    await passes(countersign(verify, { env: ENV }))
    expect(origin.requests).toEqual([])
  })

  test('leaves a rejection to the origin', async () => {
    await configure(true)
    const { admit } = await serve()
    expect(await admit('unsigned')).toMatch(new RegExp(` failed: .*${SIGNATURE_SAYS.unsigned}`))
  })

  test('gives way to the origin if it refuses its login, which no log line shows', async () => {
    await configure(true)
    const { admit, logged } = await serve({ ...ENV, MIRROR_PASSWORD: 'outdated' })
    expect(await admit('tag')).toBe('admitted')
    await expect.poll(() => logged('mirror-failed')).toMatchObject([{ host: mirror }])
    const lines = JSON.stringify([logged('mirror-failed'), logged('decision')])
    expect(lines).not.toMatch(new RegExp(`outdated|${btoa('cache:outdated')}|${LOGIN.password}`))
  })
})
