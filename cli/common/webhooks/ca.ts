import { X509Certificate } from 'node:crypto'
import path from 'node:path'
import { readText } from '#cli/files/read.ts'
import { resolveFrom } from '#cli/files/resolve.ts'
import { toBase64, utf8 } from '#shared/bytes.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import { AdmissionError, type Diagnostic } from '#shared/errors.ts'
import { findBlocksOf } from '#shared/pem.ts'

/** The API server passes over a block with other characters, such as one that is commented out. */
const BASE64_LINES = /^[A-Za-z0-9+/=\s]+$/

/** A `caBundle` and the earliest expiry among its certificates. */
export interface CaBundle {
  /** Base64 of PEM. */
  base64: string
  /** RFC 3339. */
  until: string
}

/** The endpoint's CA file: `--ca-bundle`, or else the cluster's `webhooks.caFile`. */
export function getCaFile(
  { caBundle, config }: { caBundle?: string; config: string },
  { webhooks }: ClusterConfig,
): string | undefined {
  const caFile = webhooks?.caFile || undefined
  return caBundle ?? (caFile && resolveFrom(path.dirname(config), caFile))
}

/**
 * Reads PEM certificates as a `caBundle`. They are validated here because the API server accepts
 * any bytes and only fails at call time. Throws `CONFIG_INVALID` listing each certificate that is
 * malformed, expired or not yet valid. `now` is epoch milliseconds.
 */
export async function readCaBundle(file: string, now: number): Promise<CaBundle> {
  const { text } = await readText(file, 'CONFIG_INVALID')
  const blocks = findBlocksOf('CERTIFICATE', text).filter(({ body }) => BASE64_LINES.test(body))
  const errors: Diagnostic[] = []
  const ends: number[] = []
  for (const [index, block] of blocks.entries()) {
    const path = `${file}: certificate ${index + 1}`
    const error = getError(block.text, now, ends)
    if (error !== undefined) errors.push({ path, message: error })
  }
  if (blocks.length === 0) errors.push({ path: file, message: 'holds no PEM certificate' })
  if (errors.length > 0) {
    throw new AdmissionError('CONFIG_INVALID', `${file} is not a valid caBundle`, { errors })
  }
  const pem = blocks.map((block) => `${block.text.replaceAll('\r', '')}\n`).join('')
  return { base64: toBase64(utf8(pem)), until: new Date(Math.min(...ends)).toISOString() }
}

function getError(block: string, now: number, ends: number[]): string | undefined {
  let certificate: X509Certificate
  try {
    certificate = new X509Certificate(block)
  } catch {
    return 'cannot be read'
  }
  const [from, until] = [Date.parse(certificate.validFrom), Date.parse(certificate.validTo)]
  ends.push(until)
  if (now > until)
    return `expired on ${new Date(until).toISOString()}: every webhook call would fail`
  return now < from ? `is not valid before ${new Date(from).toISOString()}` : undefined
}
