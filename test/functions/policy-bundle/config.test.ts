import { expect, test } from 'vitest'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import type { CompiledPolicy, ExceptionOptions } from '#shared/policy/types.ts'
import { keyAttestor, policyDocument, validatingDocument } from '#test/shared/policy/documents.ts'
import {
  inNamespaces,
  keyless,
  loadBundle,
  notary,
  POLICY,
  readProject,
  waiver,
} from './config-setup.ts'

/** Policies, and two configs that compile them differently. */
type Compiled = [documents: object[], one: object, other: object]

const withKey = (kms: string) => [policyDocument({ attestors: [keyAttestor('release', { kms })] })]
const vault = (address: string) => ({ kms: { vault: { address, tokenEnv: 'VAULT_TOKEN' } } })
const OF_BANK = { kind: 'NamespacedValidatingPolicy', name: 'rule' }
const FOR_LAB = [POLICY, waiver(inNamespaces('lab'))]

/**
 * The type checker demands a row for each option of the loader. One that changes what a policy is
 * compiled to needs an example, and the functions then have to apply it to a bundle.
 */
const OPTIONS: Record<
  Exclude<keyof LoadOptions, 'exceptions'> | keyof ExceptionOptions,
  Compiled | 'decides only whether a policy loads' | 'changes no policy' | 'is in no config'
> = {
  notaryRevocation: [[notary()], {}, { revocation: { mode: 'skip' } }],
  trustedRoot: [[keyless()], {}, { trust: [{ trustedRoot: 'root.json' }] }],
  kmsRegion: [
    withKey('awskms:///alias/release'),
    { kms: { region: 'eu-west-1' } },
    { kms: { region: 'us-east-1' } },
  ],
  kmsEndpoints: [
    withKey('awskms://localhost:4566/alias/release'),
    { kms: { region: 'eu-west-1', endpoints: ['https://localhost:4566'] } },
    { kms: { region: 'eu-west-1', endpoints: ['http://localhost:4566'] } },
  ],
  kmsVault: [withKey('hashivault://release'), vault('https://a.test'), vault('https://b.test')],
  namespaces: [[POLICY, waiver(inNamespaces('shop'))], {}, { exceptions: { namespaces: ['lab'] } }],
  crossNamespace: [
    [validatingDocument({}, 'bank/rule'), waiver({}, OF_BANK)],
    { exceptions: { clusterWide: ['shop'] } },
    { exceptions: { clusterWide: ['shop'], crossNamespace: true } },
  ],
  central: [FOR_LAB, { exceptions: { central: 'shop' } }, { exceptions: { namespaces: ['lab'] } }],
  clusterWide: [
    FOR_LAB,
    { exceptions: { central: 'shop' } },
    { exceptions: { clusterWide: ['shop/waiver'] } },
  ],
  // The functions refuse a bundle that needs what these lack, which other tests of this folder show.
  tufRootHashes: 'decides only whether a policy loads',
  registries: 'decides only whether a policy loads',
  httpInNamespacedPolicies: 'decides only whether a policy loads',
  // A stored bundle with such a policy still loads, and denies more than it should.
  clustersWithoutApi: 'decides only whether a policy loads',
  needsSeal: 'decides only whether a policy loads',
  ignoreOtherKinds: 'changes no policy',
  cloudsWithoutLogin: 'changes no policy',
  exceptionLists: 'changes no policy',
  isForImageReviews: 'changes no policy',
  policyLists: 'changes no policy',
  definitions: 'is in no config',
  defaultNamespace: 'is in no config',
  jsonMode: 'is in no config',
  now: 'is in no config',
  hasAnyReach: 'is in no config',
}

const ROWS = Object.entries(OPTIONS).flatMap(([name, row]) =>
  typeof row === 'string' ? [] : [[name, ...row] as const],
)

test.each(ROWS)(
  'a bundle gets the policies and hashes of the deployed %s, in both directions',
  async (_, documents, ...configs) => {
    const [one, other] = await Promise.all(configs.map((keys) => readProject(documents, keys)))
    expect(one!.deployment.policies).not.toEqual(other!.deployment.policies)
    for (const signed of [one!, other!])
      for (const built of [one!, other!])
        expect(await loadBundle(signed, built)).toEqual(built.deployment.policies)
  },
)

test('an exception that the deployed config does not list stays in its namespace', async () => {
  const signed = await readProject([POLICY, waiver({})], { exceptions: { clusterWide: ['shop'] } })
  const [{ exceptions, hash }] = (await loadBundle(signed, await readProject([POLICY]))) as [
    CompiledPolicy,
  ]
  expect(exceptions).toMatchObject([{ name: 'shop/waiver', onlyIn: ['shop'] }])
  expect(hash).not.toBe(signed.deployment.policies[0]!.hash)
})
