import { expect, test } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { findRevoked, listTrusted } from '#shared/deployment/trusted.ts'
import { ANY_REACH } from '#shared/policy/types.ts'
import { hashOf } from '#test/fakes/review.ts'
import { SigstoreWorld } from '#test/fakes/sigstore.ts'
import { configWith, newKey } from '#test/functions/policy-bundle/setup.ts'
import { DEPLOY_SAYS } from '#test/sentences/deploy.ts'
import { keyAttestor, load, PEM, policyDocument } from '../policy/documents.ts'

interface Files {
  attestors?: object[]
  exception?: object
  cluster?: object
  seal?: string
}

const keyless = (...subjects: string[]) => ({
  name: 'ci',
  cosign: {
    keyless: {
      identities: subjects.map((subject) => ({ subject, issuer: 'https://ci.shop.dev' })),
    },
  },
})
const ROOT = JSON.stringify(new SigstoreWorld().trustedRoot())
const RELEASE = keyAttestor('release')

async function list({ attestors = [RELEASE, keyless('a')], exception, cluster, seal }: Files = {}) {
  const { policies, errors } = await load(
    [
      policyDocument({ attestors }),
      {
        apiVersion: 'policies.kyverno.io/v1',
        kind: 'PolicyException',
        metadata: { name: 'legacy', namespace: 'shop' },
        spec: {
          policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'must-sign' }],
          images: ['ghcr.io/a:1'],
          ...exception,
        },
      },
    ],
    { trustedRoot: () => ROOT, exceptions: ANY_REACH },
  )
  expect(errors).toEqual([])
  const config = parseConfig({
    policies: 'policies',
    endpoint: 'https://admission.shop.dev',
    outcomes: { key: { secrets: [{ id: seal ?? 'a', env: 'SEAL' }] } },
    clusters: [{ name: 'prod', tokens: [hashOf('a')], bearer: [hashOf('b')], ...cluster }],
  })
  return listTrusted({ config, policies }, nodeHash)
}

const SIGNER = (name: string) => `a key or signer of attestor ${name} in policy must-sign`
const EXCEPTION = 'the exception shop/legacy'

test.each<[string, Files, string[]]>([
  ['a renamed attestor', { attestors: [keyAttestor('new'), keyless('a')] }, []],
  [
    'a key with the line ends of Windows',
    { attestors: [keyAttestor('release', { data: PEM.replaceAll('\n', '\r\n') }), keyless('a')] },
    [],
  ],
  ['a further identity', { attestors: [RELEASE, keyless('b', 'a')] }, []],
  ['a further exempt image', { exception: { images: ['ghcr.io/b:1', 'ghcr.io/a:1'] } }, []],
  ['a removed key', { attestors: [keyless('a')] }, [SIGNER('release')]],
  ['a replaced identity', { attestors: [RELEASE, keyless('b')] }, [SIGNER('ci')]],
  ['an image that is no longer exempt', { exception: { images: ['ghcr.io/b:1'] } }, [EXCEPTION]],
  ['an exception that a cluster has dropped', { cluster: { exceptions: [] } }, [EXCEPTION]],
  ['a replaced bearer token', { cluster: { bearer: [hashOf('c')] } }, [DEPLOY_SAYS.token('prod')]],
  ['a replaced sealing secret', { seal: 'b' }, ['a sealing key']],
])('what %s revokes', async (_, files, revoked) => {
  expect(findRevoked(await list(), await list(files))).toEqual(revoked)
})

test('the ids are those that deployed functions report', async () => {
  expect((await list()).map(({ id }) => id)).toMatchInlineSnapshot(`
    [
      "cb7e9b1a4b2ec4c2",
      "45d977b3673cc8fc",
      "42d593133c0c62bb",
      "ed1232afb2c92f73",
      "1058ad37858174db",
      "29beda1647aa949a",
    ]
  `)
})

test('the key of policy bundles is among what is trusted', async () => {
  const config = configWith({ url: 'https://bundles.test/a.json' }, newKey())
  const names = listTrusted({ config, policies: [] }, nodeHash).map(({ name }) => name)
  expect(names).toContain(DEPLOY_SAYS.bundleKey)
})
