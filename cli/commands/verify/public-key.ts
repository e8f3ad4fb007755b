import { badInput } from '#cli/common/errors.ts'
import { toPem } from '#cli/crypto/pem.ts'
import { detectEncoding } from '#cli/files/encoding.ts'
import { readBytes } from '#cli/files/read.ts'
import { nodeFetch } from '#functions/adapters/network-node.ts'
import { AdmissionError } from '#shared/errors.ts'
import { createAddressPolicy } from '#shared/http/address.ts'
import { withoutLimits } from '#shared/http/context.ts'
import { sameCode } from '#shared/http/errors.ts'
import { createGuardedFetch } from '#shared/http/fetch.ts'
import { findPemBlocks } from '#shared/pem.ts'
import { importVerifyingKey } from '#shared/signature/keys/key.ts'
import { publicKeyFromPem } from '#shared/signature/keys/pem.ts'
import type { VerifyRun } from './run.ts'

/** Bytes of a download. A key has under 2 KiB, and the rest is room to recognize a web page. */
const MAX_DOWNLOAD_BYTES = 1024 * 1024

/** The whole download with its redirects, milliseconds: a slow proxy takes a few seconds. */
const DOWNLOAD_TIMEOUT_MS = 30_000

/** The public key in a file, as one PEM block. */
export async function readPublicKey(file: string, run: VerifyRun): Promise<string> {
  return toPem('PUBLIC KEY', extractKey(await readBytes(file, 'KEY_INVALID'), file, run))
}

/** The public key at a URL, as one PEM block. It shows the key's fingerprint. */
export async function downloadPublicKey(address: string, run: VerifyRun): Promise<string> {
  if (!URL.canParse(address)) throw badInput('--key is not a valid URL')
  const url = new URL(address)
  if (url.protocol !== 'https:')
    throw badInput('--key needs an https:// URL, since anybody on the way could replace the key')
  // The other parts of the URL may hold a token.
  const source = `${url.origin}${url.pathname}`
  const spki = extractKey(await download(url, source, run.io.signal), source, run)
  const { name, fingerprint } = await importVerifyingKey(spki)
  run.warn(`downloaded ${name} key sha256:${fingerprint} from ${source}`)
  return toPem('PUBLIC KEY', spki)
}

async function download(url: URL, source: string, signal: AbortSignal): Promise<Uint8Array> {
  const fail = (why: string) =>
    badInput(`cannot download the key: ${why}. Check the URL, or give the key as a file`)
  const get = createGuardedFetch({
    fetch: nodeFetch,
    now: Date.now,
    random: Math.random,
    codes: sameCode('KEY_INVALID'),
    // The user named this host, so it may be private. A redirect's other host may not.
    addresses: createAddressPolicy('KEY_INVALID', { allowedHosts: [url.host] }),
    callTimeoutMs: DOWNLOAD_TIMEOUT_MS,
  })
  const request = { url, what: source, maxBytes: MAX_DOWNLOAD_BYTES }
  const { status, body } = await get(request, withoutLimits(signal)).catch((thrown: unknown) => {
    throw thrown instanceof AdmissionError ? fail(thrown.message) : thrown
  })
  if (status !== 200) throw fail(`${source} answered ${status}`)
  return body
}

function extractKey(bytes: Uint8Array, source: string, { warn }: VerifyRun) {
  // The text around the block may be in any encoding, so bytes that are not UTF-8 are no error.
  const text = new TextDecoder(detectEncoding(bytes)).decode(bytes)
  // Others than the vendor may have written a key that a page shows.
  if (/^\s*</.test(text) && /<(!doctype html|html|head|body)\b/i.test(text))
    throw badInput(`${source} is a web page, not a key: use the address of the raw file`)
  // The message for a policy would say that the key has leaked.
  if (text.includes('PRIVATE KEY-----'))
    throw badInput(`${source} is a private key; pass the public key`)
  // As for cosign, a key that is commented out is text.
  const [first, ...others] = findPemBlocks(text).filter(({ startsLine }) => startsLine)
  if (others.length > 0)
    warn(`${source} has ${others.length + 1} PEM blocks. As in cosign, only the first counts`)
  try {
    return publicKeyFromPem(first?.text ?? text)
  } catch (thrown) {
    throw thrown instanceof AdmissionError ? badInput(`${source}: ${thrown.message}`) : thrown
  }
}
