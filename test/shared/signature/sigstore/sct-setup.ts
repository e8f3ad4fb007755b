import {
  computeDigest,
  describeKey,
  exportSpki,
  newPair,
  type Pair,
} from '#cli/emulators/sigstore/keys.ts'
import { toBase64 } from '#shared/bytes.ts'
import { mintSigner, type SctOptions, SignerWorld } from '#test/fakes/fulcio.ts'
import { keysOf, mintIntermediate, mintRoot } from '#test/fakes/pki.ts'
import type { Json } from '#test/fakes/sigstore.ts'
import { AT, judgeBundle, refused } from './setup.ts'

const anchor = mintRoot()
const issuer = mintIntermediate(anchor)
export const log = newPair()
export const second = keysOf('RSA 2048')
export const P384 = newPair('P-384')
export const stranger = newPair()
export const sct = (options: Partial<SctOptions> = {}): SctOptions => ({
  log,
  time: AT,
  ...options,
})

export const logOf = (key: Pair, validFor: Json = { start: '2025-01-01T00:00:00Z' }) => ({
  baseUrl: 'https://ct.example.com',
  hashAlgorithm: 'SHA2_256',
  publicKey: { rawBytes: toBase64(exportSpki(key)), keyDetails: describeKey(key), validFor },
  logId: { keyId: toBase64(computeDigest(exportSpki(key))) },
})

export interface Setup {
  scts?: readonly SctOptions[]
  sctValue?: Uint8Array
  logs?: readonly Json[]
  wanted?: number
}

export function judge({ scts = [], sctValue, logs = [logOf(log)], wanted = 1 }: Setup) {
  const world = new SignerWorld(mintSigner({ issuer, scts, ...(sctValue && { sctValue }) }))
  const root = world.rootWith([issuer, anchor])
  root.ctlogs = logs
  return judgeBundle(world.bundle(), root, { thresholds: { certificateLogs: wanted } })
}

export const few = (seen: number, wanted: number, why = '') =>
  refused(
    `certificate is not trusted: seen by ${seen} known certificate logs, expected ${wanted}${why}`,
  )
export const INVALID = ': a signed certificate timestamp does not verify'
export const UNTIMELY = ': a log key was not valid when the certificate was logged'
