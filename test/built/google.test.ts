import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { bundleFunctions } from '#cli/common/build/functions.ts'
import { localSigner } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import type { FetchPort } from '#shared/ports.ts'
import { deploymentOf, ENV, MUST_BE_SIGNED, TOKEN } from '#test/contract/deploy.ts'
import { saidIn } from '#test/contract/targets.ts'
import { KEY_RING } from '#test/fakes/google/kms.ts'
import { AWS_ROLE, PROVIDER, TARGET } from '#test/fakes/google/logins.ts'
import { startGoogle } from '#test/fakes/google/server.ts'
import { signPss } from '#test/fakes/pki.ts'
import { pod, review } from '#test/fakes/review.ts'
import { testVariants } from '#test/runner/variants.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { PLATFORMS } from './platforms.ts'
import { fetchAt } from './relay.ts'

const REGISTRY = 'docker.europe-west3.rep.pkg.dev'
const LOGIN = { workloadIdentityProvider: PROVIDER, impersonate: TARGET }

testVariants(Object.entries(PLATFORMS), (_, at) => at === 1)(
  '%s logs in to Cloud KMS and a regional registry with its AWS role',
  async (_, platform) => {
    const [google, registry] = await Promise.all([startGoogle(), startRegistry()])
    const outDir = await mkdtemp(path.join(tmpdir(), 'countersign-google-'))
    for (const each of [google, registry]) onTestFinished(() => each.close())
    onTestFinished(() => rm(outDir, { recursive: true }))

    const pushSigned = async (repository: string, algorithm?: string) => {
      const version = google.kms.addVersion('release', algorithm)
      const signer = localSigner(version.privateKey)
      if (algorithm) signer.sign = async (data) => signPss(version.privateKey, data, 'sha256')
      const target = { url: registry.url, repository }
      const descriptor = await pushImage(target, { text: repository, tag: '1' })
      const reference = `${REGISTRY}/${repository}`
      await signImage(target, { descriptor, reference }, [signer], 'tag')
      return { version, image: `${reference}@${descriptor.digest}` }
    }
    const disabled = await pushSigned('disabled')
    disabled.version.state = 'DISABLED'
    const older = await pushSigned('older')
    const latest = await pushSigned('latest', 'RSA_SIGN_PSS_2048_SHA256')

    const key = { kms: `gcpkms://${KEY_RING}/cryptoKeys/release` }
    const policy = policyDocument(
      {
        matchImageReferences: [{ glob: '*' }],
        attestors: [{ name: 'a', cosign: { key, ctlog: { insecureIgnoreTlog: true } } }],
        validations: [MUST_BE_SIGNED],
      },
      'signed',
    )
    const annotations = { 'countersign.dev/all-key-versions': 'a' }
    const deployment = await deploymentOf(
      [{ ...policy, metadata: { name: 'signed', annotations } }],
      {
        kms: { google: LOGIN },
        registries: { credentials: [{ provider: 'google', ...LOGIN }] },
      },
    )
    await bundleFunctions({ deployment, outDir, names: platform.bundles })

    const outside: FetchPort = async (url, init) => {
      if (new URL(url).host !== REGISTRY) return google.fetch(url, init)
      const login = atob(init.headers?.authorization?.replace('Basic ', '') ?? '')
      const grant = google.logins.grants.get(login.replace('oauth2accesstoken:', ''))
      if (grant?.scopes.includes('devstorage.read_only')) return fetchAt(registry.url)(url, init)
      return new Response(null, { status: 401, headers: { 'www-authenticate': 'Basic realm="a"' } })
    }
    const running = await platform.run(outDir, { env: { ...ENV, ...AWS_ROLE }, fetch: outside })
    for (const part of running.parts) onTestFinished(() => part.close())
    const admit = async (image: string) => {
      const url = `${running.urls.validate}/v1/prod/${TOKEN}/ivpol/validate?timeout=30s`
      const headers = { 'content-type': 'application/json' }
      const body = JSON.stringify(review({ object: pod(image) }))
      return saidIn(await (await fetch(url, { method: 'POST', headers, body })).text())
    }

    const fix = google.failures.add({ kind: 'status', status: 429 }, { on: /keyRings/ })
    expect(await admit(latest.image)).toMatch(/Google Cloud key .*Cloud KMS throttles/)
    fix()
    expect(await admit(latest.image)).toBe('admitted')
    expect(await admit(older.image)).toBe('admitted')
    expect(await admit(disabled.image)).toContain('not signed')
    expect(running.lines().join('\n')).not.toContain('s3cr3t')
  },
)
