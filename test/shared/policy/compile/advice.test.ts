import { afterAll, beforeAll, expect, test } from 'vitest'
import { createIdentityMatcher } from '#shared/signature/sigstore/identity.ts'
import { SigstoreWorld } from '#test/fakes/sigstore.ts'
import { admit, createWorld, podWith, type World } from '#test/fakes/world.ts'
import { keyAttestor, load, POD_RULE, policyDocument } from '#test/shared/policy/documents.ts'

let world: World
beforeAll(async () => {
  world = await createWorld()
})
afterAll(() => world.close())

const ROOT = JSON.stringify(new SigstoreWorld().trustedRoot())
const issuer = 'https://ci.test'
const RELEASE = '.github/workflows/release.yaml@refs/heads/main'

async function readWarnings(documents: object[]): Promise<string> {
  const { warnings } = await load(documents, { trustedRoot: () => ROOT })
  return warnings.map(({ message }) => message).join('\n')
}

const warnOfSubject = (subject: string) =>
  readWarnings([
    policyDocument({
      attestors: [{ name: 'ci', cosign: { keyless: { identities: [{ issuer, subject }] } } }],
    }),
  ])

test.each([
  [
    'https://github.com/shop/*',
    `https://github.com/shop/web/${RELEASE}`,
    [`https://github.com/shop-fake/web/${RELEASE}`, `https://a.test/https://github.com/shop/web`],
  ],
  [
    'https://github.com/shop/*@refs/heads/main',
    `https://github.com/shop/web/${RELEASE}`,
    [
      `https://github.com/shop/web/${RELEASE}-old`,
      'https://github.com/shop/web/a.yaml@refs/heads/b@refs/heads/main',
    ],
  ],
  ['*@shop.test', 'ci@shop.test', ['ci@shop.test.example', 'ci@shop-test', 'ci@myshop.test']],
])('the pattern that is advised for %s trusts no stranger', async (subject, own, strangers) => {
  const [, subjectRegExp = ''] = /subjectRegExp: '(.*)'/.exec(await warnOfSubject(subject)) ?? []
  const match = await createIdentityMatcher([{ issuer, subjectRegExp }])
  const isTrusted = (name: string) =>
    match({ issuer, names: [name], extension: () => undefined }).isMatch
  expect([own, ...strangers].filter(isTrusted)).toEqual([own])
})

test.each([
  '*',
  '*@*',
  'https://github.com/*',
  'https://github.com/shop*',
  'https://*.test/shop/a',
])('no pattern is advised for %s, which would trust strangers', async (subject) => {
  expect(await warnOfSubject(subject)).toContain('subjectRegExp, written as ^…$ with your own')
})

test('without its custom workload, as advised, a policy still pins and verifies the Pods', async () => {
  const policy = (controllers: string[]) =>
    policyDocument({
      matchConstraints: { resourceRules: [{ ...POD_RULE, resources: ['pods'] }] },
      autogen: { podControllers: { controllers } },
      attestors: [keyAttestor('release', { data: world.keys.release })],
      validations: [
        {
          expression: 'images.containers.all(i, verifyImageSignatures(i, [attestors.release]) > 0)',
        },
      ],
    })
  const advice = 'remove them from this list'
  expect(await readWarnings([policy(['rollouts.v1alpha1.argoproj.io'])])).toContain(advice)
  expect(await readWarnings([policy([])])).not.toContain(advice)

  const engine = await world.engine([JSON.stringify(policy([]))])
  const [signed, unsigned] = [await world.push('a/web', ['release']), await world.push('a/bad', [])]
  const { final, validated } = await admit(engine, podWith([signed.tagged]))
  expect(validated.allowed).toBe(true)
  expect(JSON.stringify(final.spec)).toContain(signed.digest)
  expect((await admit(engine, podWith([unsigned.tagged]))).validated.allowed).toBe(false)
})

test("an exception that is moved to its policy's namespace, as advised, applies without another's", async () => {
  const kind = 'NamespacedImageValidatingPolicy'
  const policy = { ...policyDocument(), kind, metadata: { name: 'signed', namespace: 'bank' } }
  const exception = (namespace: string, name: string) => ({
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name, namespace },
    spec: { policyRefs: [{ kind, name: 'signed' }] },
  })
  expect(await readWarnings([policy, exception('shop', 'own')])).toContain(
    "give it the policy's metadata.namespace",
  )
  const { policies } = await load([policy, exception('bank', 'own'), exception('lab', 'foreign')])
  expect(policies.flatMap(({ exceptions }) => exceptions.map(({ name }) => name))).toEqual([
    'bank/own',
  ])
})
