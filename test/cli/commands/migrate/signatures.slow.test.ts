import { afterAll, beforeAll, expect, test } from 'vitest'
import { type LocalRegistry, startRegistry } from '#cli/emulators/registry/server.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { IMAGES, pushImages, SCAN, SIGNATURE_ROWS } from './signature-rows.ts'
import { clusterPolicy, connaisseur, imagePolicy, keys, migrated, pem } from './world.ts'

let registry: LocalRegistry

beforeAll(async () => {
  registry = await startRegistry()
  await pushImages(registry.url)
})
afterAll(() => registry.close())

async function admitted(documents: object[], flags: string[] = []) {
  const { admits, code } = await migrated(documents, flags)
  const workloads = IMAGES.map((name) => ({ image: `${registry.host}/shop/${name}:1` }))
  const verdicts = await admits(workloads, ['--pin', '--plain-http', registry.host])
  return { code, images: IMAGES.filter((_, index) => verdicts[index]) }
}

testVariants(SIGNATURE_ROWS, oneIn(2))('Kyverno demands %s', async (_, verification, images) => {
  expect(await admitted([clusterPolicy(verification)], ['--newest-attestation'])).toEqual({
    code: 0,
    images,
  })
})

test('since Kyverno 1.19, a quantity differs from a text', async () => {
  const [, verification = {}] = SIGNATURE_ROWS.find(([name]) => name.includes('no quantity')) ?? []
  const flags = ['--newest-attestation', '--kyverno-version=1.19']
  expect(await admitted([clusterPolicy(verification)], flags)).toEqual({
    code: 0,
    images: ['dirty', 'bare'],
  })
})

const key = (whose: string, more = {}) => ({ key: { data: pem(whose) }, ...more })
const scan = { name: 'scan', predicateType: SCAN }
const authorities = (...list: object[]) => imagePolicy('**', { authorities: list })
const offline = { verifyInTransparencyLog: false }
const rule = (options: object, release = 3) =>
  connaisseur([{ pattern: '*:*', with: options }], {}, release)
const secret = {
  kind: 'Secret',
  metadata: { name: 'k', namespace: 'x' },
  data: { 'cosign.pub': btoa(pem('b')) },
}
const fromSecret = { keys: { secret: { name: 'k', namespace: 'x' }, rekor: { ignoreTlog: true } } }
const entries = (list: object[], count = 0) =>
  clusterPolicy({ attestors: [{ count, entries: list }] })
const SIGNED_BY_B = ['b', 'ab', 'bc', 'abc']

testVariants<[string, object[], string[]]>(
  [
    [
      "Kyverno's old spelling needs a log entry",
      [clusterPolicy({ attestors: [], key: pem('a') })],
      [],
    ],
    ['Kyverno takes a key from a Secret', [entries([fromSecret]), secret], SIGNED_BY_B],
    [
      'one authority is enough, without a log',
      [authorities(key('a'), key('c'))],
      ['a', 'ab', 'bc', 'abc'],
    ],
    [
      'only the first key of an authority counts',
      [authorities({ key: { data: `${pem('a')}\n${pem('b')}` } })],
      ['a', 'ab', 'abc'],
    ],
    [
      'every ClusterImagePolicy is needed',
      [authorities(key('a')), authorities(key('b'))],
      ['ab', 'abc'],
    ],
    [
      'an authority with a log needs an entry',
      [authorities(key('a', { ctlog: { url: 'https://rekor.sigstore.dev' } }))],
      [],
    ],
    [
      'an authority takes a key from a Secret',
      [authorities({ key: { secretRef: { name: 'k' } } }), secret],
      SIGNED_BY_B,
    ],
    [
      'an attestation stands for the signature',
      [authorities(key('b', { attestations: [scan] }))],
      ['foreign'],
    ],
    ['Connaisseur 3 needs a log entry', [rule({ trustRoot: 'b' })], []],
    ['Connaisseur 2 needs none', [rule({ trust_root: 'b' }, 2)], SIGNED_BY_B],
    ['* needs every trust root', [rule({ trustRoot: '*', ...offline })], ['abc']],
    [
      'a threshold needs as many',
      [rule({ trustRoot: '*', threshold: 2, ...offline })],
      ['ab', 'bc', 'abc'],
    ],
    ['required needs those', [rule({ trustRoot: '*', required: ['b'], ...offline })], SIGNED_BY_B],
    [
      'both need both',
      [rule({ trustRoot: '*', threshold: 2, required: ['a'], ...offline })],
      ['ab', 'abc'],
    ],
  ],
  oneIn(2),
)('%s', async (_, documents, images) => {
  expect(await admitted(documents)).toEqual({ code: 0, images })
})

const cue = { type: 'cue', data: 'a: 1' }
const conditional = (key: string) =>
  clusterPolicy({
    attestors: [],
    attestations: [
      {
        type: SCAN,
        attestors: [{ entries: [keys('a')] }],
        conditions: [{ all: [{ key, operator: 'Equals', value: 0 }] }],
      },
    ],
  })
const token = { keys: { kms: 'pkcs11://token' } }

testVariants<[string, object, string[]]>(
  [
    ['a key service that is not supported', entries([token, keys('a')]), []],
    ['one of several alternatives', entries([token, keys('b')], 1), SIGNED_BY_B],
    ['a missing Secret', entries([fromSecret]), []],
    ['a key from a variable', entries([{ keys: { publicKeys: '{{ keys.data.a }}' } }]), []],
    ['a condition that would see only the newest attestation', conditional('{{ critical }}'), []],
    ['a condition in JMESPath', conditional('{{ length(tags) }}'), []],
    [
      'a skip of every digest',
      clusterPolicy({ skipImageReferences: ['*@sha256:*'] }),
      ['a', 'ab', 'abc'],
    ],
    [
      'a rule that allows every digest',
      connaisseur([
        { pattern: '*:*', with: { trustRoot: 'b', ...offline } },
        { pattern: '*/*@*', validator: 'allow' },
      ]),
      SIGNED_BY_B,
    ],
    ['a key for bundles', authorities(key('a', { signatureFormat: 'bundle' })), []],
    ['validate.deny', clusterPolicy({ validate: { deny: { conditions: [] } } }), []],
    [
      'CUE about an attestation',
      authorities(key('a', { attestations: [{ ...scan, policy: cue }] })),
      [],
    ],
    ['CUE about the authorities', imagePolicy('**', { authorities: [key('a')], policy: cue }), []],
    ['a private log', authorities(key('a', { ctlog: { url: 'https://rekor.example' } })), []],
    ['Notary v1', connaisseur([{ pattern: '*:*', validator: 'trust' }]), []],
    ['a threshold for one trust root', rule({ trustRoot: 'a', threshold: 2, ...offline }), []],
    [
      'two trust roots of one name',
      connaisseur([], {
        policy: [{ pattern: '*:*', with: { trustRoot: '*', threshold: 1, ...offline } }],
        validators: [
          {
            name: 'default',
            type: 'cosign',
            trustRoots: ['a', 'b'].map((whose) => ({ name: 'same', key: pem(whose) })),
          },
        ],
      }),
      [],
    ],
    ['a trust root that is not there', rule({ trustRoot: 'z', ...offline }), []],
  ],
  oneIn(2),
)('%s fails closed', async (_, document, images) => {
  expect(await admitted([document])).toEqual({ code: 1, images })
})

const OF_A = [{ entries: [keys('a')] }]

testVariants<[string, object, RegExp]>(
  [
    [
      'attestors only beside it',
      { attestations: [{ type: SCAN }] },
      /Since Kyverno 1\.9.* copy them/,
    ],
    ['no attestors at all', { attestors: [], attestations: [{ type: SCAN }] }, /add its signer/],
    ['no type', { attestations: [{ attestors: OF_A }] }, /has no type/],
    [
      'a variable as its type',
      { attestations: [{ type: '{{ a }}', attestors: OF_A }] },
      /variables/,
    ],
  ],
  oneIn(3),
)('an attestation with %s fails closed, and says why', async (_, verification, reason) => {
  const { code, notes } = await migrated([clusterPolicy(verification)])
  expect([code, notes]).toMatchObject([
    1,
    [{ level: 'closed', message: expect.stringMatching(reason) }],
  ])
})

test('a rule is translated once its attestors are copied into the attestation', async () => {
  const attestations = [{ type: SCAN, attestors: OF_A }]
  const { code, notes } = await migrated([clusterPolicy({ attestors: OF_A, attestations })])
  expect([code, notes]).toEqual([0, []])
})
