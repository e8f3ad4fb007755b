import { generateKeyPairSync } from 'node:crypto'
import { onTestFinished } from 'vitest'
import { hashToken } from '#cli/common/logins/token.ts'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import { localSigner } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { manifest, POD } from '#test/shared/tools/apiserver/input/manifests.ts'
import { scratch } from './scratch.ts'

export const TOKEN = 'abcd'.repeat(8)

/** An image policy about Pods that needs no registry. */
export function imagePolicy(name: string, expression: string, { mutateDigest = false } = {}) {
  const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }
  return manifest('policies.kyverno.io/v1', 'ImageValidatingPolicy', name, {
    spec: {
      matchConstraints: { resourceRules: [rule] },
      validationConfigurations: { mutateDigest, verifyDigest: false, required: false },
      attestors: [
        {
          name: 'unused',
          cosign: { key: { data: PUBLIC_KEY }, ctlog: { insecureIgnoreTlog: true } },
        },
      ],
      validations: [{ expression, message: 'not so' }],
    },
  })
}

const keys = generateKeyPairSync('ec', { namedCurve: 'P-256' })
const PUBLIC_KEY = keys.publicKey.export({ type: 'spki', format: 'pem' }).toString()

/**
 * A project with the Pods `signed` and `unsigned`. Deployed, it would need a token, a bearer, an
 * address and a sealing key, and would send events to the registry's port.
 */
export async function signedProject() {
  const registry = await startRegistry()
  onTestFinished(() => registry.close())
  const target = { url: registry.url, repository: 'web' }
  await pushImage(target, { text: 'unsigned', tag: 'unsigned' })
  const descriptor = await pushImage(target, { text: 'signed', tag: 'signed' })
  await signImage(target, { descriptor, reference: 'web' }, [localSigner(keys.privateKey)], 'tag')
  const pod = (tag: string) => [
    { ...POD, spec: { containers: [{ name: 'web', image: `${registry.host}/web:${tag}` }] } },
  ]
  const config = {
    policies: 'policies',
    endpoint: 'https://countersign.invalid',
    outcomes: { onMissing: 'deny', key: { secrets: [{ id: '1', env: 'UNSET' }] } },
    registries: { plainHttp: [registry.host] },
    events: { sinks: [{ kind: 'http', url: `${registry.url}/events` }] },
    clusters: [
      {
        name: 'prod',
        tokens: [await hashToken(TOKEN)],
        bearer: [await hashToken('bearer')],
        cidrs: ['192.0.2.0/24'],
        policies: ['signed-images'],
      },
      { name: 'trial', tokens: [await hashToken('other')], mode: 'audit' },
    ],
  }
  const files = {
    config: [config],
    'policies/signed.yaml': renderPolicy({ publicKey: PUBLIC_KEY }).replace(
      ': [Audit]',
      ': [Deny]',
    ),
    signed: pod('signed'),
    unsigned: pod('unsigned'),
    token: TOKEN,
  }
  return { ...scratch(files), registry, digest: descriptor.digest }
}
