import { readFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { createRecordingFetch } from '#cli/commands/test/record.ts'
import { NO_FETCH } from '#cli/common/local/clients.ts'
import { createLayoutFetch } from '#cli/common/local/layouts.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { nodeFetch } from '#functions/adapters/network-node.ts'
import { parseReference } from '#shared/image/reference.ts'
import { withMetadata } from '#shared/json/fields.ts'
import { createRegistryClient, type RegistryClientOptions } from '#shared/registry/client.ts'
import { signatureTag } from '#shared/signature/layouts/cosign.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { succeeded, Workspace } from '#test/cluster/parts/workspace.ts'
import { pushMultiArchImage } from '#test/fakes/multi-arch.ts'
import { pod } from '#test/fakes/review.ts'
import { NETWORK_SAYS } from '#test/sentences/network.ts'
import { admitPod, startDev, writeProject } from './parts/judges.ts'
import { LOCKED_REGISTRIES, LOGIN, type LockedRegistry } from './parts/locked-registries.ts'
import { serveProxy } from './parts/proxy.ts'
import { REGISTRIES, serveRegistry } from './parts/registries.ts'

const CLI = path.resolve('dist/cli/countersign.mjs')
const isSkipped = [...REGISTRIES, 'oras', 'cosign'].some(isMissing)

let workspace: Workspace
beforeAll(async () => {
  workspace = new Workspace()
  workspace.write('note.txt', 'note')
  if (!isSkipped) await cosign('generate-key-pair')
})
afterAll(() => workspace.close())

async function cosign(line: string, env: Record<string, string> = {}) {
  const options = { env: { COSIGN_PASSWORD: '', ...env } }
  return succeeded(await workspace.run('cosign', line.split(' '), options))
}

/** Should cosign want a trusted root after all, it asks the image's registry and not Sigstore. */
const sign = (image: string) =>
  cosign(`sign --yes --key=cosign.key --tlog-upload=false --use-signing-config=false ${image}`, {
    TUF_MIRROR: `http://${image.split('/')[0]}`,
  })

async function verify(image: string) {
  const args = [CLI, 'verify', image, '--plain-http', '--key=cosign.pub', '--output=json']
  return JSON.parse((await workspace.run(process.execPath, args)).stdout).verdict
}

/** Has oras attach a file, and returns the referrer's digest. */
async function attach(image: string, type: string, ...flags: string[]): Promise<string> {
  const args = ['attach', '--plain-http', `--artifact-type=${type}`, '--format=json', ...flags]
  const { stdout } = succeeded(await workspace.run('oras', [...args, image, 'note.txt']))
  return JSON.parse(stdout).digest
}

function sessionAt(hosts: string[], options: Partial<RegistryClientOptions> = {}) {
  const credentials = async () => undefined
  const usual = {
    fetch: nodeFetch,
    now: Date.now,
    credentials,
    plainHttpHosts: hosts,
    callTimeoutMs: 60_000,
  }
  return createRegistryClient({ ...usual, ...options }).session(new AbortController().signal)
}

describe.skipIf(isSkipped).each(REGISTRIES)('the registry client on %s', (program) => {
  let host: string
  beforeAll(async () => {
    host = await serveRegistry(workspace, program)
  })
  const place = (repository: string) => ({ url: `http://${host}`, repository })
  const pushed = (repository: string) => pushImage(place(repository), { text: 'one', tag: '1' })

  test('one HEAD tells of an image and of an index what their bytes tell', async () => {
    await pushed('image')
    await pushMultiArchImage(place('index'), { text: 'one', tag: '1' })
    for (const repository of ['image', 'index']) {
      const proxy = await serveProxy(workspace, host)
      const reference = parseReference(`${proxy.host}/${repository}:1`)
      const { descriptor } = await sessionAt([proxy.host]).resolve(reference)
      expect(proxy.requests).toEqual([`HEAD /v2/${repository}/manifests/1`])
      const manifest = await sessionAt([host]).manifest({ host, repository }, '1')
      expect(descriptor).toEqual(manifest?.descriptor)
    }
  })

  test('a tag that is not there is not found', async () => {
    await pushed('image')
    const resolved = sessionAt([host]).resolve(parseReference(`${host}/image:2`))
    await expect(resolved).rejects.toMatchObject({ code: 'REGISTRY_NOT_FOUND' })
  })

  test('a repository that is not yet created holds no signature', async () => {
    const { digest } = await pushed('image')
    const [session, where] = [sessionAt([host]), { host, repository: 'security/new' }]
    expect(await session.manifest(where, signatureTag(digest))).toBeUndefined()
    expect(await session.referrers(where, digest)).toMatchObject({ descriptors: [], omitted: 0 })
  })

  if (program === 'docker-registry')
    test('a manifest is not absent because a proxy drops Accept', async () => {
      await pushed('image')
      const session = sessionAt([host], {
        fetch: (url, init) => nodeFetch(url, { ...init, headers: {} }),
      })
      const read = session.manifest({ host, repository: 'image' }, '1')
      await expect(read).rejects.toThrow(NETWORK_SAYS.noAccept)
    })

  test('verify never pulls the manifest of an image that cosign signed', async () => {
    const { digest } = await pushed('signed')
    await sign(`${host}/signed@${digest}`)
    const proxy = await serveProxy(workspace, host)
    expect(await verify(`${proxy.host}/signed:1`)).toBe('verified')
    const isOfImage = (request: string) =>
      /manifests\/(.*)/.exec(request)?.[1]?.match(`^(1|${digest})$`)
    expect(proxy.requests.filter(isOfImage)).toEqual(['HEAD /v2/signed/manifests/1'])
  })

  test('50 Pods of one rollout at once make at most six requests on the Node server', async () => {
    const { digest } = await pushed('rollout/app')
    await sign(`${host}/rollout/app@${digest}`)
    const proxy = await serveProxy(workspace, host)
    const key = { data: readFileSync(path.join(workspace.folder, 'cosign.pub'), 'utf8') }
    const config = writeProject(workspace, [proxy.host], { rollout: { cosign: { key } } })
    const post = await startDev(workspace, config)
    const owner = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'app', uid: 'app' }
    const sent = withMetadata(pod(`${proxy.host}/rollout/app:1`), {
      ownerReferences: [{ ...owner, controller: true }],
    })
    const pods = Array.from({ length: 50 }, () => admitPod(post, sent))
    expect(await Promise.all(pods)).toEqual(Array(50).fill({ allowed: true, said: '' }))
    expect(proxy.requests[0]).toBe('HEAD /v2/rollout/app/manifests/1')
    expect(proxy.requests.length, proxy.requests.join('\n')).toBeLessThanOrEqual(6)
  })

  test('referrers are those that oras attached, with their types', async () => {
    const { digest } = await pushed('attached')
    const proxy = await serveProxy(workspace, host)
    const where = { host: proxy.host, repository: 'attached' }
    const list = () => sessionAt([proxy.host]).referrers(where, digest)
    expect(await list()).toMatchObject({ descriptors: [], omitted: 0 })
    const attached = []
    for (const artifactType of ['example/sbom', 'example/scan']) {
      attached.push({ artifactType, digest: await attach(`${host}/attached:1`, artifactType) })
    }
    expect(await list()).toMatchObject({ descriptors: attached, omitted: 0 })
    const usesTag = proxy.requests.some((request) => request.includes('manifests/sha256-'))
    expect(usesTag).toBe(program === 'docker-registry')
  })

  if (program === 'olareg')
    test('a list that it cuts into pages is read to its end', async () => {
      const { digest } = await pushed('paged')
      const attached = []
      // olareg starts a new page at 4 MiB, and a list repeats its manifests' annotations.
      for (const letter of 'abc') {
        const file = workspace.write('large.json', {
          $manifest: { text: letter.repeat(1_500_000) },
        })
        attached.push(await attach(`${host}/paged:1`, 'example/large', `--annotation-file=${file}`))
      }
      const proxy = await serveProxy(workspace, host)
      const where = { host: proxy.host, repository: 'paged' }
      const { descriptors, omitted } = await sessionAt([proxy.host]).referrers(where, digest)
      expect([descriptors.map(({ digest }) => digest), omitted]).toEqual([attached, 0])
      expect(proxy.requests).toHaveLength(2)
    })

  if (program === 'docker-registry')
    test('behind the redirect of GHCR, the fallback tag that cosign wrote decides', async () => {
      const website = await startRegistry()
      onTestFinished(() => website.close())
      website.failures.add({ kind: 'status', status: 429 })
      const page = `${website.url}/-/v2/packages/container/package/app%2Freferrers%2Fsha256`
      const proxy = await serveProxy(workspace, host, (path) =>
        path.includes('/referrers/') ? page : undefined,
      )
      const { digest } = await pushed('ghcr')
      expect(await verify(`${proxy.host}/ghcr:1`)).toBe('rejected')
      await sign(`${host}/ghcr@${digest}`)
      expect(await verify(`${proxy.host}/ghcr:1`)).toBe('verified')
      // `verify` allows no other host on this machine, so only this client gets as far as the 429.
      const session = sessionAt([proxy.host, website.host])
      const listed = await session.referrers({ host: proxy.host, repository: 'ghcr' }, digest)
      expect([listed.descriptors.length, website.requests.length]).toEqual([1, 1])
    })

  test('what is recorded through a redirect to it replays offline', async () => {
    const image = await pushed('recorded')
    const note = await attach(`${host}/recorded:1`, 'example/note')
    const front = await serveProxy(workspace, host, (path) => `http://${host}${path}`)
    const folder = path.join(workspace.folder, `layouts-${program}`)
    for (const through of [
      createRecordingFetch(folder, nodeFetch),
      createLayoutFetch(folder, NO_FETCH),
    ]) {
      const session = sessionAt([front.host, host], { fetch: through })
      const resolved = await session.resolve(parseReference(`${front.host}/recorded:1`))
      expect(resolved.descriptor).toEqual(image)
      const { descriptors } = await session.referrers(resolved.repository, image.digest)
      expect(descriptors).toMatchObject([{ digest: note }])
      expect(await session.manifest(resolved.repository, note)).toBeDefined()
    }
  })
})

describe.skipIf(isSkipped).each(Object.entries(LOCKED_REGISTRIES))('logins at %s', (_, serve) => {
  let registry: LockedRegistry
  let note: string
  beforeAll(async () => {
    registry = await serve(workspace)
    const login = [`--username=${LOGIN.username}`, `--password=${LOGIN.password}`]
    const image = `${registry.host}/private:1`
    succeeded(await workspace.run('oras', ['push', '--plain-http', ...login, image, 'note.txt']))
    note = await attach(image, 'example/note', ...login)
  })

  function sessionWith(login: (typeof LOGIN & { owner?: string }) | undefined) {
    const { host, tokenHost = host } = registry
    return sessionAt([host, tokenHost], {
      credentials: async () => login && { kind: 'basic', ...login },
      tokenHosts: { [host]: [tokenHost] },
    })
  }

  async function referrersWith(login: typeof LOGIN | undefined): Promise<string[]> {
    const [{ host }, session] = [registry, sessionWith(login)]
    const { repository, descriptor } = await session.resolve(parseReference(`${host}/private:1`))
    const { descriptors } = await session.referrers(repository, descriptor.digest)
    return descriptors.map(({ digest }) => digest)
  }

  test('the right one resolves a tag and lists its referrers', async () => {
    expect(await referrersWith(LOGIN)).toEqual([note])
  })

  test.each([
    ["the config's is told so of a repository that is not yet created", {}, 'new'],
    ['a pull secret is told so of a repository that it can list', { owner: 'shop' }, 'private'],
  ])('nothing is there: %s', async (_, more, repository) => {
    const [session, where] = [
      sessionWith({ ...LOGIN, ...more }),
      { host: registry.host, repository },
    ]
    expect(await session.manifest(where, signatureTag(note))).toBeUndefined()
    expect(await session.referrers(where, note)).toMatchObject({ descriptors: [], omitted: 0 })
  })

  test.each([
    { name: 'a wrong password', login: { ...LOGIN, password: 'guess' } },
    { name: 'none', login: undefined },
  ])('$name is refused, and not taken for a missing image', async ({ login }) => {
    await expect(referrersWith(login)).rejects.toMatchObject({ code: 'REGISTRY_UNAUTHORIZED' })
  })
})
