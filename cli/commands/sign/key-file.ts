import { createPrivateKey, type KeyObject, scryptSync } from 'node:crypto'
import { xsalsa20poly1305 } from '@noble/ciphers/salsa.js'
import { AdmissionError } from '#shared/errors.ts'
import { fieldAt } from '#shared/json/fields.ts'
import { type JsonValue, parseJson } from '#shared/json.ts'
import { MAX_SCRYPT_BYTES } from '#shared/limits/signing.ts'
import { findPemBlocks } from '#shared/pem.ts'

/** The most scrypt passes (parameter `p`) that a key file may ask for. cosign uses one. */
const MAX_SCRYPT_PASSES = 16

const COSIGN_LABEL = /^ENCRYPTED (SIGSTORE|COSIGN) PRIVATE KEY$/
const ENCRYPTED_PEM = /-----BEGIN ENCRYPTED PRIVATE KEY-----|^Proc-Type: 4,ENCRYPTED/m
/** A PEM block without headers. */
const BLOCK = /(-----BEGIN [A-Z0-9 ]+-----)([A-Za-z0-9+/=\s]+)(-----END [A-Z0-9 ]+-----)/g

/** Maps a marker in an unusable key file to a description of its content. */
const UNFIT: readonly (readonly [string, string])[] = [
  ['OPENSSH PRIVATE KEY-----', "a key in OpenSSH's format, expected PKCS #8, SEC 1 or PKCS #1"],
  ['PRIVATE KEY-----', 'a truncated or damaged private key'],
  ['PUBLIC KEY-----', 'a public key; signing needs the private key'],
]

/**
 * The private key of a PEM or cosign key file. `password` is called only if it is encrypted. Throws
 * `KEY_INVALID`, always without a cause: Node's messages could quote part of the key.
 */
export async function openPrivateKey(
  written: string,
  name: string,
  password: () => Promise<string>,
): Promise<KeyObject> {
  const text = withOwnLines(written)
  const boxed = findPemBlocks(text).find(({ label }) => COSIGN_LABEL.test(label))?.body
  const wrongPassword = `wrong password for ${name}`
  if (boxed !== undefined) {
    const { salt, nonce, ciphertext, cost } = readBox(boxed, name)
    const secret = await password()
    return orInvalid(wrongPassword, () => {
      // The limit is doubled, because scrypt's own buffers would slightly exceed it.
      const boxKey = scryptSync(secret, salt, 32, { ...cost, maxmem: 2 * MAX_SCRYPT_BYTES })
      const key = Buffer.from(xsalsa20poly1305(boxKey, nonce).decrypt(ciphertext))
      return createPrivateKey({ key, format: 'der', type: 'pkcs8' })
    })
  }
  if (ENCRYPTED_PEM.test(text)) {
    const passphrase = await password()
    return orInvalid(wrongPassword, () => createPrivateKey({ key: text, passphrase }))
  }
  const [, found = 'no private key in PEM'] = UNFIT.find(([mark]) => text.includes(mark)) ?? []
  return orInvalid(`${name} holds ${found}`, () => createPrivateKey(text))
}

/** Restores line breaks: CI variables and YAML indent a key, or turn them into spaces or `\n`. */
function withOwnLines(text: string): string {
  return text
    .replace(/(?:\\r)?\\n/g, '\n')
    .replace(/^[ \t]+/gm, '')
    .replace(
      BLOCK,
      (_, begin, body, end) => `\n${begin}\n${body.trim().split(/\s+/).join('\n')}\n${end}\n`,
    )
}

/** cosign keeps a PKCS #8 key in NaCl's secretbox, whose key scrypt derives from the password. */
function readBox(base64: string, name: string) {
  const damaged = `${name} is not a cosign key file, or is damaged`
  const box = orInvalid(damaged, () => parseJson(Buffer.from(base64, 'base64').toString()))
  const [N, r, p] = ['N', 'r', 'p'].map((each) => fieldAt(box, 'kdf', 'params', each))
  const salt = getBytes(fieldAt(box, 'kdf', 'salt'))
  const nonce = getBytes(fieldAt(box, 'cipher', 'nonce'))
  const isKnown =
    fieldAt(box, 'kdf', 'name') === 'scrypt' && fieldAt(box, 'cipher', 'name') === 'nacl/secretbox'
  if (!isKnown || nonce.length !== 24 || !isCount(N) || !isCount(r) || !isCount(p)) {
    throw invalid(damaged)
  }
  if (128 * N * r > MAX_SCRYPT_BYTES || p > MAX_SCRYPT_PASSES) {
    const bound = `${MAX_SCRYPT_BYTES} bytes or ${MAX_SCRYPT_PASSES} passes`
    throw invalid(
      `${name} cannot be decrypted, because its scrypt parameters need more than ${bound}`,
    )
  }
  return { salt, nonce, ciphertext: getBytes(fieldAt(box, 'ciphertext')), cost: { N, r, p } }
}

function getBytes(value: JsonValue | undefined): Buffer {
  return Buffer.from(typeof value === 'string' ? value : '', 'base64')
}

function isCount(value: JsonValue | undefined): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value > 0
}

function orInvalid<T>(message: string, work: () => T): T {
  try {
    return work()
  } catch {
    throw invalid(message)
  }
}

function invalid(message: string): AdmissionError {
  return new AdmissionError('KEY_INVALID', message)
}
