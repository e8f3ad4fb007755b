import { appendFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { toBase64, toHex, utf8 } from '#shared/bytes.ts'
import { stringifyJson } from '#shared/json.ts'
import type * as check from '#shared/signature/check.ts'
import type { LayerEvidence, SignedContent } from '#shared/signature/content.ts'
import { publicKeyFromPem } from '#shared/signature/keys/pem.ts'
import type * as identity from '#shared/signature/sigstore/identity.ts'
import type * as trust from '#shared/signature/sigstore/trust.ts'
import * as trustedRoot from '#shared/signature/sigstore/trusted-root.ts'
import type {
  Artifact,
  BundleVerdict,
  Expectation,
  OpenedBundle,
  SigstoreSigner,
  Trust,
} from '#shared/signature/sigstore/types.ts'
import type * as verify from '#shared/signature/sigstore/verify.ts'
import type { Identity } from '#shared/signature/types.ts'
import type { Json } from '#test/fakes/sigstore.ts'
import type { BundleFixture, Fixture, LayerFixture, Signer } from './fixture.ts'
import { applySettings, EMPTY_ROOT, withAuthority } from './trusted-root.ts'

// `hooks.mjs` leads the calls of the functions with these names here. Each returns what the real one does.

/** The verifier gets trust in parsed form, and the others must get what it was parsed from. */
const rootSources = new WeakMap<Trust, Json>()

/** The identities of each matcher that `findIdentities` has reached. */
let reached: (readonly Identity[])[] | undefined

type Observer<Real extends (...args: never[]) => unknown> = (
  real: Real,
  ...args: Parameters<Real>
) => ReturnType<Real>

export const loadTrustedRoots: Observer<typeof trustedRoot.loadTrustedRoots> = async (
  real,
  bytes,
  ...rest
) => {
  const roots = await real(bytes, ...rest)
  const sources = readRoots(bytes)
  for (const [at, root] of roots.entries()) rootSources.set(root, sources[at])
  return roots
}

export const createTrust: Observer<typeof trust.createTrust> = async (real, settings, ...rest) => {
  const roots = await real(settings, ...rest)
  const sources = settings.root ? readRoots(utf8(settings.root)) : [EMPTY_ROOT]
  for (const [at, root] of roots.entries())
    rootSources.set(root, applySettings(sources[at], settings))
  return roots
}

export const createIdentityMatcher: Observer<typeof identity.createIdentityMatcher> = async (
  real,
  identities,
) => {
  const matcher = await real(identities)
  return (certificate) => {
    reached?.push(identities)
    return matcher(certificate)
  }
}

export const verifyBundle: Observer<typeof verify.verifyBundle> = (real, source, expected) =>
  record(describeBundle(source, expected.artifact), expected, () => real(source, expected))

export const verifyLayer: Observer<typeof verify.verifyLayer> = (real, content, layer, expected) =>
  record(describeLayer(content, layer), expected, () => real(content, layer, expected))

/** A key without any log never reaches the two functions above. */
export const createSignatureCheck: Observer<typeof check.createSignatureCheck> = (
  real,
  attestor,
  sources,
) => {
  const verifyOne = real(attestor, sources)
  if (attestor.kind !== 'cosign-key' || !('data' in attestor.key) || attestor.trust)
    return verifyOne
  const { key, hashAlgorithm } = attestor
  // The other verifiers are not asked about signed annotations, so the recorded verdict is without them.
  const { annotations, ...plain } = attestor
  const observe = async (content: SignedContent) => {
    const test = nameTest()
    const verdict = await verifyOne(content)
    const ours = annotations === undefined ? verdict : await real(plain, sources)(content)
    // The policy's key could not be read, so there is no signer to tell the others.
    if (ours.kind === 'inconclusive' && ours.error.code === 'KEY_INVALID') return verdict
    const { bundle, layer = { stamped: content.signature } } = content
    write({
      test,
      signed: bundle ? describeBundle(bundle, bundle.artifact) : describeLayer(content, layer),
      signer: { key: toBase64(publicKeyFromPem(key.data)), hashAlgorithm },
      roots: [{ json: EMPTY_ROOT, thresholds: { logs: 0, times: 0, certificateLogs: 0 } }],
      now: sources.now(),
      ours: { status: ours.kind, reason: 'error' in ours ? ours.error.message : ours.detail },
    })
    return verdict
  }
  return Object.assign(observe, verifyOne)
}

async function record(
  signed: Fixture['signed'],
  expected: Expectation,
  decide: () => Promise<BundleVerdict>,
): Promise<BundleVerdict> {
  const test = nameTest()
  const ours = await decide()
  const { signer, now } = expected
  const roots = expected.trust.map((root) => {
    const json = requireSource(rootSources.get(root))
    if (!('certificate' in signer)) return { json, thresholds: root.thresholds }
    return { json: withAuthority(json, signer.certificate), thresholds: root.thresholds }
  })
  const reason = 'reason' in ours ? ours.reason : 'error' in ours ? ours.error.message : undefined
  write({
    test,
    signed,
    signer: describeSigner(signer),
    roots,
    now,
    ours: { status: ours.status, ...(reason && { reason }) },
  })
  return ours
}

function describeSigner(signer: SigstoreSigner): Signer {
  if ('key' in signer) return { key: toBase64(signer.spki), hashAlgorithm: signer.hashAlgorithm }
  if ('identity' in signer) return { identities: findIdentities(signer.identity) }
  const { leaf, anchors } = signer.certificate
  // A pinned certificate without a CA stands for its key.
  if (leaf !== undefined && anchors.length === 0)
    return { key: toBase64(leaf.spki), isPinned: true }
  return { pinned: leaf ? toBase64(leaf.der) : null }
}

function describeBundle(source: Uint8Array | OpenedBundle, artifact: Artifact): BundleFixture {
  return {
    bundle: toBase64(source instanceof Uint8Array ? source : restoreBundle(source)),
    artifact:
      'bytes' in artifact
        ? { bytes: toBase64(artifact.bytes) }
        : { algorithm: artifact.digest.algorithm, hex: toHex(artifact.digest.value) },
  }
}

/** The reader of a registry's bundles takes the payload out of the JSON, so it is put back. */
function restoreBundle({ json, envelope }: OpenedBundle): Uint8Array {
  const bundle = JSON.parse(stringifyJson(json))
  if (envelope !== undefined) bundle.dsseEnvelope.payload = toBase64(envelope.payload)
  return utf8(JSON.stringify(bundle))
}

function describeLayer(
  content: SignedContent,
  { stamped, ...annotations }: LayerEvidence,
): LayerFixture {
  // The timestamp of an attestation covers its whole layer.
  if (content.statement !== undefined) return { layer: toBase64(stamped), annotations }
  return { layer: toBase64(content.message), signature: toBase64(content.signature), annotations }
}

function readRoots(bytes: Uint8Array): Json[] {
  return trustedRoot.parseTrustedRoots(bytes).map((json) => JSON.parse(stringifyJson(json)))
}

/** An attestor with a company's CA wraps its matcher, so only a call shows which identities it has. */
function findIdentities(matcher: identity.IdentityMatcher): readonly Identity[] {
  reached = []
  matcher({ issuer: undefined, names: [], extension: () => undefined })
  const [identities] = reached
  reached = undefined
  return requireSource(identities)
}

function requireSource<Source>(source: Source | undefined): Source {
  if (source !== undefined) return source
  throw new Error(
    'other verifiers cannot be given trust or identities that a test has built by hand: use createTrust, loadTrustedRoots or createIdentityMatcher',
  )
}

function nameTest(): string {
  const { testPath = '', currentTestName = '' } = expect.getState()
  const file = testPath.replace(/.*\/test\/shared\/signature\/|(\.slow)?\.test\.ts$/g, '')
  return `${file}: ${currentTestName}`
}

function write(fixture: Fixture): void {
  const file = path.join(process.env.FIXTURES_FOLDER ?? '', `${process.pid}.jsonl`)
  appendFileSync(file, `${JSON.stringify(fixture)}\n`)
}
