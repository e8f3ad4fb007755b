import { AdmissionError, toAdmissionError } from '../../errors.ts'
import { MAX_LAYER_ANNOTATION_BYTES } from '../../limits/registry.ts'
import type { LayerEvidence, SignedContent } from '../content.ts'
import { readBundleClaims, readBundleSigner, readLayerSigner } from '../layouts/claims.ts'
import { describeFieldNames } from '../spelling.ts'
import { type Claim, toUnsupportedError, UnsupportedForm } from '../unsupported.ts'
import { isContentError, readJson, unlessMalformed } from '../untrusted.ts'
import { couldBeSignedBy } from './claimed-signer.ts'
import { Refusal, UnknownLog } from './refusal.ts'
import type { Artifact, BundleVerdict, OpenedBundle, RootExpectation } from './types.ts'

export type Failure = Exclude<BundleVerdict, { status: 'verified' }>

/** What `toVerdict` needs to know about a signature whose verification has failed. */
export interface Examined {
  readClaims(): Promise<readonly Claim[]>
  /**
   * Names an unparsed part of the signature that may hold the missing evidence, if there is one.
   */
  findUnread(): string | undefined
}

export function describeBundle(source: Uint8Array | OpenedBundle, artifact: Artifact): Examined {
  const open = (): OpenedBundle | undefined =>
    source instanceof Uint8Array ? unlessMalformed(() => ({ json: readJson(source) })) : source
  return {
    async readClaims() {
      const bundle = open()
      if (bundle === undefined) return []
      if (bundle.envelope) return [{ ...readBundleSigner(bundle.json), signed: bundle.envelope }]
      return readBundleClaims(bundle, async () =>
        'bytes' in artifact ? artifact.bytes : undefined,
      )
    },
    findUnread: () => describeFieldNames(open()?.json ?? null),
  }
}

export function describeLayer(signed: SignedContent, layer: LayerEvidence): Examined {
  const { oversized } = layer
  return {
    readClaims: async () => [{ ...readLayerSigner(layer), signed }],
    findUnread: () =>
      oversized && `annotation ${oversized} is longer than ${MAX_LAYER_ANNOTATION_BYTES} bytes`,
  }
}

/**
 * The verdict that follows from a failed step. An unknown log or an unsupported form is inconclusive
 * if the signature could be the signer's, since a rejection would take the image off a block list.
 * `isSigned` tells that the signature has verified under the key of the signer or of its certificate.
 */
export async function toVerdict(
  thrown: unknown,
  { readClaims, findUnread, isSigned }: Examined & { isSigned: boolean },
  { signer, roots }: RootExpectation,
): Promise<Failure> {
  const error = toAdmissionError(thrown, 'verifying a Sigstore signature')
  if (!(thrown instanceof Refusal) && !isContentError(error))
    return { status: 'inconclusive', error }
  const reason = thrown instanceof Refusal ? thrown.message : error.message
  const identity = thrown instanceof Refusal ? thrown.identity : undefined
  const rejected: Failure = { status: 'rejected', reason, ...(identity && { identity }) }
  const doubt = findDoubt(thrown, findUnread)
  if (doubt === undefined) return rejected
  if (isSigned && 'key' in signer) return { status: 'inconclusive', error: doubt }
  try {
    for (const claim of await readClaims())
      if (await couldBeSignedBy(claim, signer, roots))
        return { status: 'inconclusive', error: doubt }
  } catch (unexpected) {
    return { status: 'inconclusive', error: toAdmissionError(unexpected, 'finding the signer') }
  }
  if (!(thrown instanceof UnknownLog)) return rejected
  const other = 'identity' in signer ? 'identity' : 'certificate authority'
  return { ...rejected, reason: `${reason}, and its certificate names another ${other}` }
}

/** Why the signature may be valid in spite of this failure; undefined if it cannot be. */
function findDoubt(
  thrown: unknown,
  findUnread: Examined['findUnread'],
): AdmissionError | undefined {
  if (thrown instanceof UnknownLog) {
    const advice = 'if that log is new, update the trusted root, usually with `countersign trust`'
    return new AdmissionError('SIGNATURE_LOG_UNKNOWN', `${thrown.message}; ${advice}`)
  }
  const reason = findUnread() ?? (thrown instanceof UnsupportedForm ? thrown.message : undefined)
  return reason === undefined ? undefined : toUnsupportedError(reason)
}
