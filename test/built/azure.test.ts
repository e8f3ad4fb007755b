import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { bundleFunctions } from '#cli/common/build/functions.ts'
import { localSigner } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { applyPatch } from '#shared/admission/patch.ts'
import type { Phase } from '#shared/admission/response.ts'
import { deploymentOf, MUST_BE_SIGNED, TOKEN } from '#test/contract/deploy.ts'
import { pod, review } from '#test/fakes/review.ts'
import { ENV, startInternet } from '#test/functions/adapters/registry-credentials/setup.ts'
import { testVariants } from '#test/runner/variants.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { PLATFORMS } from './platforms.ts'

const REGISTRY = 'shop.westeurope.geo.azurecr.io'
const LOGIN = { tenantEnv: 'AZURE_TENANT', clientIdEnv: 'AZURE_CLIENT', awsRole: true }

testVariants(Object.entries(PLATFORMS))(
  '%s logs in to Key Vault and a regional registry with its AWS role',
  async (_, platform) => {
    const internet = await startInternet()
    const { keyVault, failures, logins } = internet.clouds
    const signer = localSigner(keyVault.addVersion('release', 'P-384').privateKey, 'sha384')
    const rsa = localSigner(keyVault.addVersion('other', 2048).privateKey)
    const open = await internet.registry('open.example.com')
    const locked = await internet.registry(REGISTRY, {
      kind: 'bearer',
      username: 'x',
      identityToken: logins.acr,
    })
    for (const [repository, by] of [
      ['signed', signer],
      ['rsa', rsa],
    ] as const) {
      const target = { url: open.url, repository }
      const descriptor = await pushImage(target, { text: repository, tag: '1' })
      await signImage(target, { descriptor, reference: `${REGISTRY}/${repository}` }, [by], 'tag')
      locked.repositories.set(repository, open.repositories.get(repository)!)
    }
    const policyFor = (name: string, kms: string) =>
      policyDocument(
        {
          matchImageReferences: [{ glob: `*/${name}*` }, { glob: '*/app*' }],
          attestors: [{ name: 'a', cosign: { key: { kms }, ctlog: { insecureIgnoreTlog: true } } }],
          validations: [MUST_BE_SIGNED],
        },
        name,
      )
    const deployment = await deploymentOf(
      [
        policyFor('signed', 'azurekms://shop.vault.azure.net/release'),
        policyFor('rsa', 'azurekms://shop.managedhsm.azure.net/other'),
      ],
      {
        kms: { azure: LOGIN, verifyRemotely: true },
        registries: { credentials: [{ provider: 'azure', ...LOGIN }] },
      },
    )
    const outDir = await mkdtemp(path.join(tmpdir(), 'countersign-azure-'))
    onTestFinished(() => rm(outDir, { recursive: true }))
    await bundleFunctions({ deployment, outDir, names: platform.bundles })
    const { GOOGLE_KEY: _key, AZURE_SECRET: _secret, ...variables } = ENV
    const env = { ...variables, AWS_REGION: 'eu-central-1' }
    const running = await platform.run(outDir, { env, fetch: internet.fetch })
    onTestFinished(async () => void (await Promise.all(running.parts.map((part) => part.close()))))

    const ask = async (phase: Phase, object: unknown) => {
      const response = await fetch(
        `${running.urls[phase]}/v1/prod/${TOKEN}/ivpol/${phase}?timeout=30s`,
        {
          method: 'POST',
          headers: { 'content-type': 'application/json' },
          body: JSON.stringify(review({ object })),
        },
      )
      return (await response.json()).response
    }
    const admit = async (image: string) => {
      const object = pod(`${REGISTRY}/${image}`)
      const { patch = btoa('[]') } = await ask('mutate', object)
      const { allowed, status } = await ask('validate', applyPatch(object, JSON.parse(atob(patch))))
      return allowed ? 'admitted' : status.message
    }

    const fix = failures.add({ kind: 'status', status: 429 }, { on: /\/keys\// })
    expect(await admit('signed:1')).toMatch(/Azure key release in shop.vault.azure.net.*throttles/)
    fix()
    expect(await admit('signed:1')).toBe('admitted')
    expect(await admit('rsa:1')).toBe('admitted')
    expect(await admit('app:v1')).toContain('not signed')
    const log = running.lines().join('\n')
    for (const secret of [logins.azure, logins.acr, ...internet.clouds.entra.assertions.keys()]) {
      expect(log).not.toContain(secret)
    }
  },
)
