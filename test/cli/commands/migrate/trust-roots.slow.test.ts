import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { gzipSync } from 'node:zlib'
import { packTar } from 'modern-tar'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { toPem } from '#cli/crypto/pem.ts'
import { keylessSigner, localSigner, witnessed } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { attest } from '#cli/emulators/publish/sign.ts'
import { type LocalRegistry, startRegistry } from '#cli/emulators/registry/server.ts'
import { ISSUER, LocalSigstore, SUBJECT } from '#cli/emulators/sigstore/authority.ts'
import { exportSpki, type Pair } from '#cli/emulators/sigstore/keys.ts'
import { toBase64, utf8 } from '#shared/bytes.ts'
import { countersign } from '#test/cli/harness.ts'
import { PROVENANCE, withoutLogs } from '#test/fakes/github.ts'
import { type Publication, startTufMirror, TufRepository } from '#test/fakes/tuf.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { keyPair } from '#test/shared/signature/setup.ts'
import { imagePolicy, migrated, pem } from './world.ts'

const now = Math.floor(Date.now() / 1000)
const [own, other] = [new LocalSigstore(now), new LocalSigstore(now)]
const plain = localSigner(keyPair('P-256', 'a').privateKey)
const SIGNERS = {
  logged: keylessSigner(own),
  stamped: keylessSigner(own, { rekor: 'none' }),
  both: keylessSigner(own, { timestamp: now }),
  undated: keylessSigner(own, { rekor: 'none', timestamp: null }),
  'no-sct': keylessSigner(own, { leaf: { sct: 'none' }, timestamp: now }),
  foreign: keylessSigner(other, { timestamp: now }),
  'other-log': witnessed(keylessSigner(own, { rekor: 'none', timestamp: null }), other),
  key: plain,
  'key-logged': witnessed(plain, own),
  'key-stamped': witnessed(plain, own, { rekor: 'none' }),
}
const IMAGES = Object.keys(SIGNERS)
let registry: LocalRegistry

beforeAll(async () => {
  registry = await startRegistry()
  for (const [repository, signer] of Object.entries(SIGNERS)) {
    const target = { url: registry.url, repository }
    const descriptor = await pushImage(target, { text: repository, tag: '1' })
    const attested = { predicateType: PROVENANCE, predicate: {}, layout: 'dsse' } as const
    await attest(target, { descriptor, reference: repository }, signer, attested)
  }
})
afterAll(() => registry.close())

async function admitted(result: Awaited<ReturnType<typeof migrated>>, flags: string[] = []) {
  const workloads = IMAGES.map((name) => ({ image: `${registry.host}/${name}:1` }))
  const verdicts = await result.admits(workloads, [
    '--pin',
    '--plain-http',
    registry.host,
    ...flags,
  ])
  return IMAGES.filter((_, index) => verdicts[index])
}

const trustRoot = (spec: object, name = 'own') => ({
  apiVersion: 'policy.sigstore.dev/v1alpha1',
  kind: 'TrustRoot',
  metadata: { name },
  spec,
})
const chain = (...ders: Uint8Array[]) => ders.map((der) => toPem('CERTIFICATE', der)).join('')
const keyOf = (pair: Pair) => toPem('PUBLIC KEY', exportSpki(pair))

function keysOf(sigstore: LocalSigstore, changes = {}, name = 'own') {
  const log = (pair: Pair) => [
    { baseURL: 'https://rekor.example.com', publicKey: btoa(keyOf(pair)) },
  ]
  const sigstoreKeys = {
    certificateAuthorities: [{ certChain: btoa(chain(sigstore.caCertificate)) }],
    tLogs: log(sigstore.rekor),
    ctLogs: log(sigstore.ctLog),
    timestampAuthorities: [{ certChain: btoa(chain(sigstore.tsaCertificate(), sigstore.tsaRoot)) }],
  }
  return trustRoot({ sigstoreKeys: { ...sigstoreKeys, ...changes } }, name)
}

const ref = { trustRootRef: 'own' }
const identities = [{ issuer: ISSUER, subject: SUBJECT }]
const keyless = { ...ref, url: 'https://fulcio.example.com', identities }
const LOGGED = { keyless, ctlog: { ...ref, url: 'https://rekor.example.com' } }
const GITHUB = {
  keyless: { ...keyless, insecureIgnoreSCT: true },
  rfc3161timestamp: ref,
  signatureFormat: 'bundle',
}
const key = { data: pem('a') }
const policyOf = (authority: object, attestation = {}) =>
  imagePolicy('**', {
    authorities: [{ ...authority, attestations: [{ predicateType: PROVENANCE, ...attestation }] }],
  })

testVariants<[string, object, string[]]>(
  [
    ['a log entry', LOGGED, ['logged', 'both']],
    ['a log entry for a bundle', { keyless, signatureFormat: 'bundle' }, ['logged', 'both']],
    [
      'a timestamp in place of the entry',
      { ...LOGGED, rfc3161timestamp: ref },
      ['stamped', 'both'],
    ],
    ['a timestamp and no SCT', GITHUB, ['stamped', 'both', 'no-sct']],
    ['a certificate alone', { keyless }, ['logged', 'stamped', 'both', 'undated', 'other-log']],
    ['the log of another TrustRoot', { keyless, ctlog: { trustRootRef: 'other' } }, ['other-log']],
    ['a log entry for a key', { key, ctlog: ref }, ['key-logged']],
    ['a timestamp for a key', { key, rfc3161timestamp: ref }, ['key-stamped']],
  ],
  oneIn(4),
)('sigstoreKeys require %s', async (_, authority, images) => {
  const result = await migrated([policyOf(authority), keysOf(own), keysOf(other, {}, 'other')])
  expect([result.code, await admitted(result)]).toEqual([0, images])
})

const attesting = (predicateType: string) => ({ key, attestations: [{ predicateType }] })

test.each<[string, object[], boolean]>([
  ['provenance is said to name the signer', [attesting(PROVENANCE)], true],
  ['so is provenance in place of a signature', [{ key }, attesting(PROVENANCE)], true],
  ['a scan is not', [attesting('vuln')], false],
])('in a migrated policy, %s', async (_, authorities, isAnnotated) => {
  const { code, text } = await migrated([imagePolicy('**', { authorities })])
  expect([code, text.includes('countersign.dev/signer')]).toEqual([0, isAnnotated])
})

const json = (value: object) => utf8(JSON.stringify(value))
const OWN_ROOT = { 'trusted_root.json': json(own.trustedRoot()) }

interface Packing extends Publication {
  spec?: object
  rename?: (file: string) => string
  change?: (files: Map<string, Uint8Array>) => void
}

async function packed(targets: Record<string, Uint8Array>, options: Packing = {}) {
  const { rename = (file) => `repository/${file}`, change, spec } = options
  const repository = new TufRepository()
  repository.publish(targets, options)
  change?.(repository.files)
  const entries = [...repository.files].map(([file, body]) => ({
    header: { name: rename(file), size: body.length },
    body,
  }))
  const mirrorFS = gzipSync(await packTar(entries)).toString('base64')
  return trustRoot({ repository: { root: toBase64(repository.root), mirrorFS, ...spec } })
}

const usage = (name: string) => ({ sigstore: { usage: name, uri: 'https://rekor.example.com' } })

testVariants<[string, Record<string, Uint8Array>, Packing]>([
  ['a trusted root', OWN_ROOT, {}],
  [
    'other names',
    { 'trusted_root.json': json(other.trustedRoot()), 'eu.json': json(own.trustedRoot()) },
    {
      spec: { targets: 'keys', trustedRootTarget: 'eu.json' },
      rename: (file) => `./${file.replace('targets/', 'keys/')}`,
    },
  ],
  [
    'a target for each key',
    {
      ca: utf8(chain(own.caCertificate)),
      log: utf8(keyOf(own.rekor)),
      ct: utf8(keyOf(own.ctLog)),
      unused: utf8(keyOf(other.rekor)),
    },
    { custom: { ca: usage('Fulcio'), log: usage('Rekor'), ct: usage('CTFE') } },
  ],
])('a packed repository with %s gives its keys', async (_, targets, options) => {
  const result = await migrated([policyOf(LOGGED), await packed(targets, options)])
  expect([result.code, await admitted(result)]).toEqual([0, ['logged', 'both']])
  await result.expectLintPasses()
})

test("a remote like GitHub's is not called, and works once its note is followed", async () => {
  const repository = new TufRepository()
  repository.publish({ 'trusted_root.json': json(withoutLogs(own.trustedRoot())) })
  const mirror = await startTufMirror(repository)
  onTestFinished(mirror.close)
  const remote = { mirror: `${mirror.url}/`, root: toBase64(repository.root) }
  const result = await migrated([policyOf(GITHUB), trustRoot({ remote })])
  expect([result.code, mirror.requests]).toEqual([0, []])

  const [entry = ''] = result.notes.flatMap(({ message }) => message.match(/\{.*\}/) ?? [])
  const config = path.join(result.folder, 'countersign.yaml')
  const project = parse(readFileSync('examples/key/countersign.yaml', 'utf8'))
  writeFileSync(config, JSON.stringify({ ...project, trust: [JSON.parse(entry)] }))
  expect(await countersign(['trust', '--config', config])).toMatchObject({ code: 0 })
  await result.expectTestsPass('--config', config)
  expect(await admitted(result, ['--config', config])).toEqual(['stamped', 'both', 'no-sct'])
})

const remote = (more = {}, name = 'own') =>
  trustRoot(
    {
      remote: {
        mirror: 'https://tuf.example.com',
        root: toBase64(new TufRepository().root),
        ...more,
      },
    },
    name,
  )

test("the public instance's mirror needs nothing in the config", async () => {
  const mirror = 'https://tuf-repo-cdn.sigstore.dev'
  const result = await migrated([policyOf(LOGGED), remote({ mirror })])
  expect([result.code, existsSync(path.join(result.folder, 'trust'))]).toEqual([0, false])
  await result.expectLintPasses()
})

test('a remote that must have logs says so, because only its trusted root can require them', async () => {
  const { notes } = await migrated([policyOf(LOGGED), remote()])
  expect(notes.map(({ message }) => message)).toContainEqual(
    expect.stringContaining('lists a transparency log and a certificate log'),
  )
})

function swapTarget(files: Map<string, Uint8Array>): void {
  const name = [...files.keys()].find((each) => each.startsWith('targets/'))!
  files.set(name, utf8(Buffer.from(files.get(name)!).toString().replace('rekor.', 'other.')))
}

testVariants<[string, object, (object | Promise<object>)[]]>(
  [
    ['is not in the input', LOGGED, []],
    ['is in the input twice', LOGGED, [keysOf(own), keysOf(other)]],
    ['needs one of remote', LOGGED, [trustRoot({})]],
    ['spec.revoked', LOGGED, [trustRoot({ ...keysOf(own).spec, revoked: [] })]],
    ['not base64 of PEM', LOGGED, [keysOf(own, { tLogs: [{ publicKey: 'AAAA' }] })]],
    ['has no certificate log', LOGGED, [keysOf(own, { ctLogs: [] })]],
    ['has no transparency log', LOGGED, [keysOf(own, { tLogs: [] })]],
    ['has no timestamp authority', GITHUB, [keysOf(own, { timestampAuthorities: [] })]],
    ['one trustRootRef for the whole bundle', { ...GITHUB, rfc3161timestamp: {} }, [keysOf(own)]],
    ['mixes a TUF repository', { keyless: { identities }, ctlog: ref }, [keysOf(own)]],
    [
      'mixes a TUF repository',
      { keyless, ctlog: { url: 'https://rekor.sigstore.dev' } },
      [remote()],
    ],
    ['name its trustRootRef', { keyless: { ...keyless, trustRootRef: '' } }, []],
    ['eu.json, which countersign trust', GITHUB, [remote({ trustedRootTarget: 'eu.json' })]],
    ['is not a TUF root', GITHUB, [remote({ root: 'AAAA' })]],
    ['mirror is not https', GITHUB, [remote({ mirror: 'https://me:secret@tuf.example.com' })]],
    ['the same mirror as another TrustRoot', GITHUB, [remote(), remote({}, 'other')]],
    ['is not a tar.gz', LOGGED, [packed(OWN_ROOT, { spec: { mirrorFS: 'AAAA' } })]],
    ['expired', LOGGED, [packed(OWN_ROOT, { expires: { timestamp: '2020-01-01T00:00:00Z' } })]],
    [
      'signed by 0',
      LOGGED,
      [packed(OWN_ROOT, { signedBy: { targets: new TufRepository().keys.root } })],
    ],
    ['Expected hash', LOGGED, [packed(OWN_ROOT, { change: swapTarget })]],
  ],
  oneIn(4),
)('"%s" fails closed (%#)', async (message, authority, roots) => {
  const result = await migrated([policyOf(authority), ...(await Promise.all(roots))])
  const closed = result.notes.filter(({ level }) => level === 'closed')
  expect(closed).toMatchObject([{ message: expect.stringContaining(message) }])
  expect(result.text).not.toContain('secret')
  expect([result.code, await admitted(result)]).toEqual([1, []])
})

const REPEATED = `predicateType: "${PROVENANCE}"`
const cue = (data: string, more = {}) => ({ policy: { type: 'cue', data, ...more } })

testVariants<[string, object, boolean]>(
  [
    ['the type', cue(`${REPEATED}\n`), true],
    ['the URI of an alias', { ...cue(REPEATED), predicateType: 'slsaprovenance1' }, true],
    ['another type', cue('predicateType: "https://spdx.dev/Document"'), false],
  ],
  oneIn(2),
)('CUE with %s (%#)', async (_, attestation, isTranslated) => {
  const result = await migrated([policyOf({ key }, attestation)])
  expect([result.code, await admitted(result)]).toEqual(
    isTranslated ? [0, ['key', 'key-logged', 'key-stamped']] : [1, []],
  )
})
