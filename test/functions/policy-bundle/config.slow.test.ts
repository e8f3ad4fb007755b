import { describe, expect, test } from 'vitest'
import { loadPublicGoodSeed } from '#cli/config/trust/seed.ts'
import { toBase64 } from '#shared/bytes.ts'
import { type CompiledPolicy, getDraft } from '#shared/policy/types.ts'
import { notaryPolicy } from '#test/fakes/aws-signer.ts'
import { POD_RULE, validatingDocument } from '#test/shared/policy/documents.ts'
import {
  annotate,
  inNamespaces,
  keyless,
  loadBundle,
  notary,
  OWN_ROOT,
  POLICY,
  readProject,
  waiver,
} from './config-setup.ts'

const SOFTFAIL = { revocation: { mode: 'softfail' } }
const TRUSTING = { trust: [{ trustedRoot: 'root.json' }] }
const UNCHECKED_PROFILE = notaryPolicy({
  annotations: { 'countersign.dev/notary-revocation': 'skip' },
})
const listDrafts = (policies: readonly CompiledPolicy[]) =>
  policies.flatMap(({ attestors }) => attestors.map((each) => ({ ...getDraft(each), hash: '' })))
const listHashes = (policies: readonly CompiledPolicy[]) =>
  policies.flatMap(({ hash, attestors }) => [hash, ...attestors.map((each) => each.hash)])

const FOLLOWING: [string, object, object][] = [
  ['a revocation mode', notary(), SOFTFAIL],
  ['the mode of an attestor with an expression', notary({ expression: "'pem'" }), SOFTFAIL],
  ['a trusted root', keyless(), TRUSTING],
]

describe('a policy that only the bundle has', () => {
  test.each(FOLLOWING)(
    'gets %s from the deployed config, and other hashes',
    async (_, policy, keys) => {
      for (const [theirs, ours] of [
        [{}, keys],
        [keys, {}],
      ]) {
        const signed = await readProject([policy], theirs)
        const loaded = await loadBundle(signed, await readProject([POLICY], ours))
        const { deployment } = await readProject([policy], ours)
        expect(listDrafts(loaded)).toEqual(listDrafts(deployment.policies))
        const before = listHashes(signed.deployment.policies)
        expect(listHashes(loaded).filter((hash) => before.includes(hash))).toEqual([])
      }
    },
  )

  test.each([
    ['mode', annotate(notary(), 'skip'), SOFTFAIL],
    ['trusted root', keyless({ trustedRoot: { value: OWN_ROOT } }), {}],
  ])('keeps its own %s', async (_, policy, keys) => {
    const signed = await readProject([policy])
    const loaded = await loadBundle(signed, await readProject([POLICY], keys))
    expect(loaded).toEqual(signed.deployment.policies)
  })

  test('gets an exception that only the deployed config allows', async () => {
    const documents = [POLICY, waiver(inNamespaces('shop'))]
    const signed = await readProject(documents, { exceptions: { namespaces: ['lab'] } })
    const [loaded] = await loadBundle(signed, await readProject([notary()]))
    expect(loaded?.exceptions).toMatchObject([{ name: 'shop/waiver', onlyIn: 'shop' }])
    expect(loaded?.hash).not.toBe(signed.deployment.policies[0]?.hash)
  })

  test('loses an exception that is not listed and could apply to a Namespace', async () => {
    const resourceRules = [{ ...POD_RULE, resources: ['namespaces'] }]
    const documents = [validatingDocument({ matchConstraints: { resourceRules } }), waiver({})]
    const signed = await readProject(documents, { exceptions: { clusterWide: ['shop'] } })
    const [loaded] = await loadBundle(signed, await readProject([notary()]))
    expect(loaded?.exceptions).toEqual([])
  })

  test('is refused if the config has no root of its mirror', async () => {
    const mirror = 'https://tuf.example.com'
    const trust = [{ mirror, trustedRoot: 'root.json' }]
    const signed = await readProject([keyless({ tuf: { mirror: `${mirror}/` } })], { trust })
    await expect(loadBundle(signed, await readProject([POLICY]))).rejects.toThrow(
      `policy bundle refused: attestor ci of policy keyless needs a trusted root of ${mirror}: add it to trust`,
    )
  })

  test('is refused if the root of the config descends from another TUF root', async () => {
    const tuf = { root: { data: toBase64(loadPublicGoodSeed().root) } }
    const [signed, built] = [await readProject([keyless({ tuf })]), await readProject([POLICY])]
    expect(await loadBundle(signed, built)).toEqual(signed.deployment.policies)
    Object.assign(built.deployment.config.policyBundle!.roots![0]!, { rootHashes: ['0'] })
    await expect(loadBundle(signed, built)).rejects.toThrow('from another TUF root')
  })
})

describe('a stored bundle that does not say what the config has supplied', () => {
  test.each(FOLLOWING)('gets %s as the deployed policy has it', async (_, policy, keys) => {
    const [one, other] = [await readProject([policy]), await readProject([policy], keys)]
    expect(await loadBundle(one, other, true)).toEqual(other.deployment.policies)
    expect(await loadBundle(other, one, true)).toEqual(one.deployment.policies)
  })

  test.each(FOLLOWING)(
    'is refused if it differs in %s, and no deployed policy tells why',
    async (_, policy, keys) => {
      const signed = await readProject([policy], keys)
      await expect(loadBundle(signed, await readProject([POLICY]), true)).rejects.toThrow(
        /policy bundle refused: .*than the config.*deploy with the policy files of that bundle/,
      )
    },
  )

  test('is checked for revocation if it skips that, and no deployed policy tells why', async () => {
    const signed = await readProject([notary()], { revocation: { mode: 'skip' } })
    const loaded = await loadBundle(signed, await readProject([POLICY]), true)
    expect(listDrafts(loaded)[0]).toMatchObject({ revocation: 'strict' })
  })

  test.each<[string, object, object[] | undefined]>([
    ["the policy's own mode", annotate(notary(), 'skip'), undefined],
    ["the policy's own mode for AWS Signer", UNCHECKED_PROFILE, [POLICY]],
    ["the policy's own root", keyless({ trustedRoot: { value: OWN_ROOT } }), undefined],
    ['the mode of the config', notary(), [POLICY]],
    ['a root of the config', keyless(), [POLICY]],
  ])('keeps its hashes with %s', async (_, policy, deployed = [policy]) => {
    const signed = await readProject([policy])
    const loaded = await loadBundle(signed, await readProject(deployed), true)
    expect(listHashes(loaded)).toEqual(listHashes(signed.deployment.policies))
  })
})
