import { generateKeyPairSync, randomBytes, scryptSync } from 'node:crypto'
import { xsalsa20poly1305 } from '@noble/ciphers/salsa.js'
import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import type { Io } from '#cli/common/io.ts'
import { toPem } from '#cli/crypto/pem.ts'
import { startKms } from '#cli/emulators/kms/server.ts'
import { newPair, type Pair } from '#cli/emulators/sigstore/keys.ts'
import { KMS_CALL_TIMEOUT_MS } from '#shared/limits/kms.ts'
import { countersign } from '#test/cli/harness.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { SIGN_SAYS } from '#test/sentences/signatures.ts'
import {
  manifestsPut,
  newImage,
  piped,
  run,
  useWorld,
  verdictOf,
  write,
  writeKey,
} from './world.ts'

// Signing pauses for longer than other work does, so only the calls for keys are held.
useHeldTimers((ms) => ms === KMS_CALL_TIMEOUT_MS)

useWorld()
const PASSWORD = 'open-sesame'
const pair = newPair()
const pem = `${pair.privateKey.export({ type: 'pkcs8', format: 'pem' })}`

/** With a cheap scrypt. The files of cosign itself are opened in test/clients. */
function cosignKey({ privateKey }: Pair, params = { N: 16, r: 8, p: 1 }, name = 'SIGSTORE') {
  const [salt, nonce] = [randomBytes(32), randomBytes(24)]
  const box = xsalsa20poly1305(scryptSync(PASSWORD, salt, 32, { N: 16, r: 8, p: 1 }), nonce)
  const sealed = box.encrypt(privateKey.export({ type: 'pkcs8', format: 'der' }))
  const json = JSON.stringify({
    kdf: { name: 'scrypt', params, salt: salt.toString('base64') },
    cipher: { name: 'nacl/secretbox', nonce: nonce.toString('base64') },
    ciphertext: Buffer.from(sealed).toString('base64'),
  })
  return toPem(`ENCRYPTED ${name} PRIVATE KEY`, Buffer.from(json))
}

beforeAll(() => {
  writeKey('plain', pair)
  const locked = { format: 'pem', cipher: 'aes-256-cbc', passphrase: PASSWORD } as const
  write('sec1.key', `${pair.privateKey.export({ type: 'sec1', format: 'pem' })}`)
  write('locked.key', `${pair.privateKey.export({ type: 'pkcs8', ...locked })}`)
  write('cosign.key', cosignKey(pair))
  write('older.key', cosignKey(pair, undefined, 'COSIGN').replaceAll('\n', '\r\n'))
  write('costly.key', cosignKey(pair, { N: 2 ** 30, r: 8, p: 1 }))
  write('cut.key', cosignKey(pair).replace(/\n.*\n/, '\n'))
  write('escaped.key', cosignKey(pair).replaceAll('\n', '\\n'))
  write('headers.key', `${pair.privateKey.export({ type: 'sec1', ...locked })}`)
  write('short.key', pem.slice(0, 100))
  write('ssh.key', toPem('OPENSSH PRIVATE KEY', Buffer.from('openssh-key-v1')))
  write('password', `${PASSWORD}\n`)
  writeKey('weak', generateKeyPairSync('rsa', { modulusLength: 1024 }))
  writeKey('bitcoin', newPair('secp256k1'))
})

const right = { env: { COSIGN_PASSWORD: PASSWORD } }
const wrong = { env: { COSIGN_PASSWORD: `not ${PASSWORD}` } }

testVariants<[string, string, Partial<Io>]>(
  [
    ['a SEC 1 key', '~/sec1.key', {}],
    ['a key in a variable', 'env://KEY', { env: { KEY: pem } }],
    ['an indented key', 'env://KEY', { env: { KEY: pem.replace(/^/gm, '    ') } }],
    ['a key with spaces for line ends', 'env://KEY', { env: { KEY: pem.replaceAll('\n', ' ') } }],
    ['a key with \\n for line ends', 'env://KEY', { env: { KEY: pem.replaceAll('\n', '\\n') } }],
    ['a cosign key with \\n for line ends', '~/escaped.key', right],
    ['an encrypted key with PEM headers', '~/headers.key', right],
    ['a key on standard input', '-', { input: piped(pem) }],
    ['an encrypted PEM key', '~/locked.key', right],
    ['a cosign key', '~/cosign.key', right],
    ['a key of cosign 1 with the line ends of Windows', '~/older.key', right],
    ['a password file, before the variable', '~/cosign.key --password-file ~/password', wrong],
    ['a password on standard input', '~/cosign.key --password-file -', { input: piped(PASSWORD) }],
    [
      'a hidden prompt',
      '~/cosign.key',
      {
        ask: async (question, how) =>
          how === 'secret' && new RegExp(`^${SIGN_SAYS.askPassword('.*')}$`).test(question)
            ? PASSWORD
            : '',
      },
    ],
  ],
  oneIn(3),
)('%s signs', async (_, key, io) => {
  const image = await newImage()
  expect(await run(`sign ${image} --key ${key}`, io)).toMatchObject({ code: 0 })
  expect(await verdictOf(image, '--key ~/plain.pub')).toBe('verified')
})

testVariants<[string, Partial<Io>, string]>(
  [
    ['~/cosign.key', wrong, SIGN_SAYS.wrongPassword],
    ['~/locked.key', wrong, SIGN_SAYS.wrongPassword],
    ['~/cosign.key', {}, 'is encrypted: set COSIGN_PASSWORD'],
    ['~/costly.key', right, 'need more than 268435456 bytes'],
    ['~/cut.key', right, 'is damaged'],
    ['~/short.key', {}, 'truncated or damaged'],
    ['~/ssh.key', {}, "in OpenSSH's format"],
    ['~/plain.pub', {}, 'holds a public key'],
    ['~/password', {}, 'holds no private key'],
    ['~/weak.key', {}, '1024'],
    ['~/bitcoin.key', {}, 'secp256k1'],
    ['env://KEY', {}, 'is not set'],
    ['hashivault://release', {}, 'hashivault:// keys are not supported for signing'],
    ['awskms://alias/release', {}, 'three slashes'],
    [`~/cosign.key --password ${PASSWORD}`, {}, 'secrets must not be passed as arguments'],
    [`~/cosign.key --identity-token=${PASSWORD}`, {}, 'secrets must not be passed as arguments'],
    [`~/cosign.key --registry-password='${PASSWORD}`, {}, "unknown option '--registry-password'\n"],
    [`~/cosign.key --password-file ${PASSWORD}`, {}, 'cannot read the file of --password-file'],
  ],
  oneIn(3),
)('--key %s is refused, and no secret is shown', async (key, io, message) => {
  const { code, err } = await run(`sign ${await newImage()} --key ${key}`, io)
  expect({ code, err }).toEqual({ code: 2, err: expect.stringContaining(message) })
  expect(err).not.toContain(PASSWORD)
  expect(manifestsPut()).toEqual([])
})

test.each([
  [
    'the key itself',
    pem,
    'secrets must not be passed as arguments: give --key a file, or env://NAME',
  ],
  [
    'an unset variable, which is not keyless',
    '',
    'cannot read the file of --key: no such file or folder',
  ],
])('--key with %s is refused', async (_, key, message) => {
  const { err } = await countersign(['sign', await newImage(), '--key', key], {
    env: { DOCKER_CONFIG: write('no-folder', '') },
  })
  expect(err).toBe(`countersign sign: ${message}\n`)
})

test.each(['plain.key', 'cosign.key'])('verify with %s asks for the public key', async (name) => {
  expect(await run(`verify ${await newImage()} --key ~/${name}`)).toMatchObject({
    code: 2,
    err: expect.stringMatching(/key is a private key; pass the public key\n$/),
  })
})

test.each([
  ['P-256', []],
  ['P-384', ['cosign 3.1 verifies this signature only with --signature-digest-algorithm sha256']],
])('a key file of %s says which cosign needs a flag', async (curve, expected) => {
  writeKey(curve, newPair(curve))
  const { code, err } = await run(`sign ${await newImage()} --key ~/${curve}.key`)
  expect([code, err.match(/cosign .* sha\d+/g) ?? []]).toEqual([0, expected])
})

describe('a key in KMS', () => {
  const env = { AWS_ACCESS_KEY_ID: 'TEST', AWS_SECRET_ACCESS_KEY: 'test' }

  async function keyOf(spec: 'ECC_NIST_P384' | 'ECC_NIST_EDWARDS25519') {
    const kms = await startKms()
    onTestFinished(() => kms.close())
    await kms.createKey({ spec, usage: 'SIGN_VERIFY', alias: 'alias/release' })
    const reference = `awskms://${new URL(kms.url).host}/alias/release`
    return `--key ${reference} --region ${kms.region} --kms-endpoint ${kms.url}`
  }

  test.each(['ECC_NIST_P384', 'ECC_NIST_EDWARDS25519'] as const)('of %s signs', async (spec) => {
    const line = `${await newImage()} ${await keyOf(spec)}`
    expect(await run(`sign ${line}`, { env })).toMatchObject({ code: 0 })
    expect(await run(`verify ${line}`, { env })).toMatchObject({ code: 0 })
  })

  test('of P-384 says which cosign needs a flag', async () => {
    const { err } = await run(`sign ${await newImage()} ${await keyOf('ECC_NIST_P384')}`, { env })
    expect(err).toMatch(/cosign 3\.0 and earlier .* --signature-digest-algorithm sha384/)
  })

  test('without a region asks for one', async () => {
    onTestFinished(() => void vi.unstubAllEnvs())
    vi.stubEnv('AWS_REGION', undefined)
    vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true')
    for (const name of ['AWS_CONFIG_FILE', 'AWS_SHARED_CREDENTIALS_FILE'])
      vi.stubEnv(name, write('empty', ''))
    const { err } = await run(`sign ${await newImage()} --key awskms:///alias/none`, { env })
    expect(err).toContain(SIGN_SAYS.noRegion)
  })

  test.each([
    ['ECC_NIST_EDWARDS25519', '', 'at most 4096 bytes'],
    ['ECC_NIST_P384', '--rekor-url', 'Rekor v1 does not support ECDSA P-384 keys from KMS'],
  ] as const)('of %s cannot attest %s', async (spec, flag, message) => {
    const image = await newImage()
    const log = flag && `${flag} http://${image.split('/')[0]}`
    const line = `attest ${image} ${await keyOf(spec)} ${log} --type custom --predicate -`
    const { code, err } = await run(line, { env, input: piped('x'.repeat(5000)) })
    expect({ code, err }).toEqual({ code: 2, err: expect.stringContaining(message) })
  })
})
