import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import * as fc from 'fast-check'
import { afterAll, describe, expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import { findProgram } from '#test/cluster/parts/programs.ts'
import {
  ANY_POLICY,
  altNames,
  inhibitAnyPolicy,
  mapPolicies,
  mintChain,
  nameConstraints,
  names,
  policies,
  policyConstraints,
} from '#test/fakes/constraints.ts'
import { type Attributes, extension, pemOf, VALID } from '#test/fakes/pki.ts'
import { SEED, scale } from '#test/runner/random.ts'
import { SIGNATURE_SAYS } from '#test/sentences/signatures.ts'
import { verifyChain } from '#test/shared/signature/x509/setup.ts'

const OPENSSL = findProgram('openssl')
const folder = mkdtempSync(path.join(tmpdir(), 'chains-'))
afterAll(() => rmSync(folder, { recursive: true }))

const maybe = <T>(arbitrary: fc.Arbitrary<T>, freq = 2) =>
  fc.option(arbitrary, { nil: undefined, freq })
const some = <T>(values: readonly T[], minLength: number) =>
  fc.shuffledSubarray([...values], { minLength, maxLength: 2 })

const HOSTS = ['shop.test', 'ci.shop.test', 'workshop.test']
const UNITS = ['ops', 'dev']
const unit = (value: string): Attributes => [['2.5.4.11', value]]
const NAMES = [
  ...HOSTS.flatMap((host) => [
    names.dns(host),
    names.email(`a@${host}`),
    names.uri(`https://${host}/a`),
  ]),
  names.ip(10, 0, 0, 1),
  names.ip(10, 1, 0, 1),
]
const SUBTREES = [
  ...['shop.test', '.shop.test', 'ci.shop.test'].flatMap((host) =>
    [names.dns, names.email, names.uri].map((form) => form(host)),
  ),
  names.email('a@shop.test'),
  names.ip(10, 0, 0, 0, 255, 255, 0, 0),
  names.directory(unit('OPS')),
]
const POLICIES = ['1.2.3.1', '1.2.3.2']
const policy = fc.constantFrom(...POLICIES)

const nameExtensions = fc
  .tuple(
    maybe(
      some(NAMES, 1).map((all) => altNames(...all)),
      3,
    ),
    maybe(
      fc
        .record({ permitted: some(SUBTREES, 0), excluded: some(SUBTREES, 0) })
        .filter(({ permitted, excluded }) => permitted.length + excluded.length > 0)
        .map((subtrees) => nameConstraints(subtrees)),
    ),
  )
  .map((drawn) => () => drawn)

/**
 * OpenSSL also applies the mappings of a leaf, and maps from anyPolicy where that is inhibited.
 * RFC 5280 and Go do neither, so such certificates get no mappings.
 */
const policyExtensions = fc
  .record({
    own: maybe(some([...POLICIES, ANY_POLICY], 1), 12),
    pair: maybe(fc.tuple(policy, policy)),
    inhibitAny: maybe(fc.nat(2).map(inhibitAnyPolicy)),
    counts: maybe(fc.record({ require: fc.nat(3), inhibitMapping: maybe(fc.nat(1)) })),
  })
  .map(({ own, pair, inhibitAny, counts }) => (isLeaf: boolean) => [
    own && policies(...own),
    isLeaf || own?.includes(ANY_POLICY) ? undefined : pair && mapPolicies(pair),
    inhibitAny,
    counts && policyConstraints(counts),
  ])

/** Chains of three to five certificates, in which some renew the key of their issuer. */
async function drawChains(
  extensions: fc.Arbitrary<(isLeaf: boolean) => (Uint8Array | undefined)[]>,
) {
  const level = fc.record({ extensions, unit: fc.constantFrom(...UNITS), renews: fc.nat(4) })
  const levels = fc.array(level, { minLength: 3, maxLength: 5 })
  type Levels = typeof levels extends fc.Arbitrary<infer Each> ? Each : never
  const all = await fc.sample<Levels>(levels, {
    seed: SEED,
    numRuns: scale(60),
    plugins: [fc.unbiased()],
  })
  return all.map((drawn) => {
    let subject: Attributes = []
    const options = drawn.map((each, at) => {
      const isLeaf = at === drawn.length - 1
      const isRenewal = each.renews === 0 && at > 0 && !isLeaf
      if (!isRenewal) subject = [...unit(each.unit), ['2.5.4.3', `level ${at}`]]
      // OpenSSL tells a renewal from a root by the key IDs.
      const issuerId = der.contextPrimitive(0, Uint8Array.of(Math.max(at - 1, 0)))
      const ids = [
        extension('2.5.29.14', der.octets(Uint8Array.of(at))),
        extension('2.5.29.35', der.sequence(issuerId)),
      ]
      return {
        subject,
        extra: [...ids, ...each.extensions(isLeaf).filter((one) => one !== undefined)],
      }
    })
    return mintChain(...options)
  })
}

function askOpenssl({ root, intermediates, leaf }: ReturnType<typeof mintChain>) {
  writeFileSync(path.join(folder, 'root.pem'), pemOf(root))
  writeFileSync(path.join(folder, 'chain.pem'), intermediates.map(pemOf).join(''))
  const line = `verify -trusted root.pem -untrusted chain.pem -policy_check -policy ${ANY_POLICY} -attime ${VALID[0].getTime() / 1000 + 1}`
  return spawnSync(OPENSSL!, line.split(' '), { cwd: folder, input: pemOf(leaf), encoding: 'utf8' })
}

describe.skipIf(OPENSSL === undefined)('OpenSSL accepts the same random chains', () => {
  test.each([
    { name: 'name constraints', extensions: nameExtensions },
    { name: 'certificate policies', extensions: policyExtensions },
  ])('with $name', async ({ extensions }) => {
    const differences = []
    const statuses = new Set<number | null>()
    for (const chain of await drawChains(extensions)) {
      const { status, stderr } = askOpenssl(chain)
      const ours = await verifyChain(chain)
      statuses.add(status)
      // Go accepts a subdomain that OpenSSL refuses, so that is neither valid nor certainly wrong.
      const refusal = new RegExp(`^(refused|unsupported.* ${SIGNATURE_SAYS.onSubdomain} )`)
      if ((status === 0 ? /^found/ : refusal).test(ours)) continue
      const pem = [chain.root, ...chain.intermediates, chain.leaf].map(pemOf).join('')
      differences.push({ ours, openssl: stderr, pem })
    }
    expect(differences).toEqual([])
    expect(statuses).toEqual(new Set([0, 2]))
  })
})
