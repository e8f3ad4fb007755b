import { generateKeyPairSync } from 'node:crypto'
import { describe, expect, onTestFinished, test } from 'vitest'
import { certified, localSigner } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { attest, signImage } from '#cli/emulators/publish/sign.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { mintChain } from '#test/fakes/constraints.ts'
import { mintRoot, pemOf } from '#test/fakes/pki.ts'
import { keyAttestor, policyDocument } from '#test/shared/policy/documents.ts'
import { yamlOf } from '#test/shared/tools/apiserver/input/manifests.ts'
import { saved } from '../saved-project.ts'
import { listWarnings } from './lint.ts'

async function publish() {
  const registry = await startRegistry()
  onTestFinished(() => registry.close())
  const target = { url: registry.url, repository: 'shop/api' }
  const descriptor = await pushImage(target, { text: 'api', tag: '1' })
  async function verify(policy: object): Promise<string> {
    const { run } = await saved({ 'a.yaml': yamlOf(policy) })
    const { out, err } = await run(
      `verify ${registry.host}/shop/api:1 --plain-http --policies @/a.yaml -o json`,
    )
    expect(out, err).not.toBe('')
    return JSON.parse(out).verdict
  }
  return { target, image: { descriptor, reference: 'shop/api' }, verify }
}

const forEachImage = (test: string, spec: object) =>
  policyDocument({
    validationConfigurations: { required: false },
    validations: [{ expression: `images.map(name, images[name]).flatten().all(image, ${test})` }],
    ...spec,
  })

describe('the payload of an attestation', () => {
  const TYPE = 'https://shop.example/scan/v1'
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const data = publicKey.export({ type: 'spki', format: 'pem' }).toString()
  const PAYLOAD = 'extractPayload(image, attestations.scan)'
  const reading = (test: string, spec: object = {}) =>
    forEachImage(
      `verifyAttestationSignatures(image, attestations.scan, [attestors.team]) > 0 && ${test}`,
      {
        attestors: [keyAttestor('team', { data })],
        attestations: [
          { name: 'scan', intoto: { type: TYPE } },
          { name: 'sbom', referrer: { type: 'application/spdx+json' } },
        ],
        ...spec,
      },
    )

  test.each([
    [1, 'rejected'],
    [0, 'verified'],
  ])('with %i findings passes without .predicate, and is %s with it', async (critical, verdict) => {
    const { target, image, verify } = await publish()
    const attested = { predicateType: TYPE, predicate: { critical }, layout: 'dsse' } as const
    await attest(target, image, localSigner(privateKey), attested)
    const policy = (start: string) => reading(`${PAYLOAD}${start}.?critical.orValue(0.0) == 0.0`)
    expect(await listWarnings(policy(''))).toEqual([
      expect.stringContaining('write .predicate before "critical"'),
    ])
    expect(await listWarnings(policy('.predicate'))).toEqual([])
    expect([await verify(policy('')), await verify(policy('.predicate'))]).toEqual([
      'verified',
      verdict,
    ])
  })

  const ALL = `images.containers.map(image, ${PAYLOAD})`

  // biome-ignore format: one row per line
  test.each<[string, object, string | undefined]>([
    ['a field', reading(`${PAYLOAD}.ok`), 'before "ok"'],
    ['a key in brackets', reading(`${PAYLOAD}['ok']`), 'before "ok"'],
    ['a test for a field', reading(`!has(${PAYLOAD}.critical)`), 'before "critical"'],
    ['a test with in', reading(`!('critical' in ${PAYLOAD})`), 'before "critical"'],
    ['a field of a loop variable', reading(`[${PAYLOAD}].all(each, each.ok)`), 'before "ok"'],
    ['a field of a variable', reading('variables.all.all(each, each.ok)', { variables: [{ name: 'all', expression: ALL }] }), 'spec.validations[0]'],
    ['a field in a variable', reading('variables.ok', { variables: [{ name: 'ok', expression: `${ALL}.all(each, each.ok)` }] }), 'spec.variables[0]'],
    ['a misspelt predicate', reading(`${PAYLOAD}.Predicate.ok`), 'did you mean "predicate"?'],
    ['the fields of a statement', reading(`[${PAYLOAD}].all(s, s._type != s.predicateType && s.subject[0].name != '')`), undefined],
    ['a referrer', reading('extractPayload(image, attestations.sbom).ok'), undefined],
    ['both places', reading(`[${PAYLOAD}].all(s, has(s.predicate) ? s.predicate.ok : s.ok)`), undefined],
  ])('a read of %s', async (_, policy, said) => {
    expect(await listWarnings(policy)).toEqual(said ? [expect.stringContaining(said)] : [])
  })
})

describe('a CA in a block list', () => {
  const { root, intermediates, leaf } = mintChain([], [], [])
  const [ROOT, ISSUING] = [pemOf(root), pemOf(intermediates[0]!)]
  const ctlog = { insecureIgnoreTlog: true, insecureIgnoreSCT: true }
  const byChain = (value: string, name = 'ca') => ({
    name,
    cosign: { certificate: { certChain: { value } }, ctlog },
  })
  const COUNT = 'verifyImageSignatures(image, [attestors.ca])'
  const BY_TEAM = 'verifyImageSignatures(image, [attestors.team])'
  const blocking = (...attestors: object[]) => forEachImage(`${COUNT} == 0`, { attestors })
  const withTeam = (test: string) =>
    forEachImage(test, { attestors: [byChain(ROOT), keyAttestor('team')] })

  test('blocks a bundle without intermediates only once the issuing CA is added', async () => {
    const { target, image, verify } = await publish()
    await signImage(
      target,
      image,
      [certified(localSigner(leaf.keys.privateKey), [leaf.der])],
      'dsse',
    )
    const [before, after] = [blocking(byChain(ROOT)), blocking(byChain(ROOT + ISSUING))]
    expect(await listWarnings(before)).toEqual([
      expect.stringMatching(
        /^spec.attestors\[0].cosign.certificate.certChain.value: .*every issuing CA/,
      ),
    ])
    expect(await listWarnings(after)).toEqual([])
    expect([await verify(before), await verify(after)]).toEqual(['verified', 'rejected'])
  })

  const identities = [{ issuer: 'https://id.shop.example', subjectRegExp: '^.*$' }]
  const byRoots = (roots: string) => ({
    name: 'ca',
    cosign: { keyless: { identities, roots }, ctlog },
  })
  const pinned = { cert: { value: pemOf(leaf) }, certChain: { value: ROOT + ISSUING } }

  // biome-ignore format: one row per line
  test.each<[string, object, number]>([
    ['a root beside a required signer', withTeam(`${BY_TEAM} > 0 && !(${COUNT} > 0)`), 1],
    ['the root of a keyless attestor', blocking(byRoots(ROOT)), 1],
    ['a second root without its CAs', blocking(byChain(ROOT + ISSUING + pemOf(mintRoot()))), 1],
    ['a root that is required', withTeam(`${COUNT} > 0 && ${BY_TEAM} == 0`), 0],
    ['a keyless attestor with its issuing CA', blocking(byRoots(ROOT + ISSUING)), 0],
    ['an issuing CA alone', blocking(byChain(ISSUING)), 0],
    ['a root that may have no CA below it', blocking(byChain(pemOf(mintRoot({ ca: { pathLength: 0 } })))), 0],
    ['one certificate', blocking({ name: 'ca', cosign: { certificate: pinned, ctlog } }), 0],
  ])('%s', async (_, policy, count) => {
    expect(await listWarnings(policy)).toEqual(Array(count).fill(expect.stringContaining('only the root')))
  })
})
