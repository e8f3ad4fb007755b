import { expect } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import { type Bytes, concat, fromBase64, toBase64, utf8 } from '#shared/bytes.ts'
import { loadTrustedRoots } from '#shared/signature/sigstore/trusted-root.ts'
import { verifyTimestamp } from '#shared/signature/sigstore/tsa.ts'
import { authorityOf } from '#test/fakes/fulcio.ts'
import type { Minted } from '#test/fakes/pki.ts'
import { type BundleOptions, type Json, SigstoreWorld } from '#test/fakes/sigstore.ts'
import { mintToken, mintTsa, type TokenOptions } from '#test/fakes/tsa.ts'
import { AT, judgeBundle } from './setup.ts'

const keyless = new SigstoreWorld()

const BUNDLE = keyless.bundle({ rekor: 'none', timestamps: [] })

/** The timestamped bytes and their time. */
export const SIGNATURE = fromBase64(BUNDLE.messageSignature.signature) as Bytes

export const digits = (ms: number) =>
  `${new Date(ms).toISOString().slice(0, 19).replaceAll(/[-:T]/g, '')}Z`

export const iso = (ms: number) => new Date(ms).toISOString()

export const response = (token: Uint8Array, status = 0) =>
  concat(der.sequence(der.sequence(der.integer(Uint8Array.of(status))), token)) as Bytes

export const usual = mintTsa()

export interface Setup {
  token?: Partial<TokenOptions>
  /** Of the trusted root, from the authority's own to the anchor; without the first one tokens have to bring it. */
  trusted?: readonly Minted[]
  validFor?: Json
  status?: number
  message?: Bytes
}

export async function stamp({
  token = {},
  trusted = usual.chain,
  validFor,
  status,
  message = SIGNATURE,
}: Setup) {
  const root = { ...keyless.trustedRoot(), tlogs: [] }
  root.timestampAuthorities = [authorityOf(trusted, validFor)]
  const { timestampAuthorities } = (await loadTrustedRoots(utf8(JSON.stringify(root))))[0]!
  const made = mintToken({
    message,
    chain: usual.chain,
    genTime: digits(AT),
    signingTime: new Date(AT),
    ...token,
  })
  const result = await verifyTimestamp(response(made, status), SIGNATURE, timestampAuthorities)
  // A bundle that has no other witness is verified exactly if the timestamp counts.
  const bundle = structuredClone(BUNDLE)
  const signedTimestamp = toBase64(response(made, status))
  bundle.verificationMaterial.timestampVerificationData.rfc3161Timestamps = [{ signedTimestamp }]
  expect((await judgeBundle(bundle, root)).status === 'verified').toBe('time' in result)
  return result
}

export function byUnfit(options: Parameters<typeof mintTsa>[0]): Setup {
  const { chain } = mintTsa(options)
  return { token: { chain }, trusted: chain }
}

export const world = new SigstoreWorld()

export const other = mintTsa({ keyName: 'second tsa' }, { keyName: 'second root' })

/** GitHub's kind of root: no logs, several authorities. */
export const github = () => {
  const root = world.trustedRoot()
  Object.assign(root, { tlogs: [], ctlogs: [] })
  root.timestampAuthorities.push(authorityOf(other.chain))
  return root
}

export const GITHUB: BundleOptions = { rekor: 'none', leaf: { sct: 'none' } }
