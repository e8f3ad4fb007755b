import { generateKeyPairSync } from 'node:crypto'
import * as der from '#cli/crypto/der.ts'
import {
  certified,
  keylessSigner,
  localSigner,
  type Signer,
  witnessed,
} from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import type { LocalRegistry } from '#cli/emulators/registry/server.ts'
import { LocalSigstore } from '#cli/emulators/sigstore/authority.ts'
import { utf8 } from '#shared/bytes.ts'
import { ACTIONS } from './github.ts'
import { extension, mint, mintRoot, NOTARY_NAME, pemOf } from './pki.ts'
import { certificateOf, type SigningRun } from './signers.ts'

// Signers that sign in the ways of well-known projects, with the flags of each project's published
// `cosign verify` line. All names and keys are made up.

/** Commands have no clock to set, so everything is signed now. */
export const sigstore = new LocalSigstore(Math.floor(Date.now() / 1000) - 60)

const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 })
const ec = generateKeyPairSync('ec', { namedCurve: 'P-256' })
const stranger = generateKeyPairSync('ec', { namedCurve: 'P-256' })
const DAY = 86_400_000
const validity = [new Date(Date.now() - DAY), new Date(Date.now() + DAY)] as const
const company = mintRoot({ keyName: 'company', subject: NOTARY_NAME('company'), validity })
const foreign = mintRoot({ keyName: 'foreign', subject: NOTARY_NAME('foreign'), validity })

/** The files that the lines name. */
export const VENDOR_FILES = {
  // `lint` would warn that the timestamp authority expires within days.
  'root.json': JSON.stringify({ ...sigstore.trustedRoot(), timestampAuthorities: [] }),
  'rsa.pub': `${rsa.publicKey.export({ type: 'spki', format: 'pem' })}`,
  'ec.pub': `${ec.publicKey.export({ type: 'spki', format: 'pem' })}`,
  'ca.pem': pemOf(company),
}

export interface Signing {
  signer: Signer
  /** A second signer of the same image. */
  also?: Signer
  annotations?: Record<string, string>
  /** The repository of the signature, if it is not beside the image. */
  store?: string
}

export interface VendorLine {
  name: string
  flags: readonly string[]
  /** `COSIGN_REPOSITORY`, without the registry. */
  store?: string
  /** Set if the line needs no Sigstore instance. */
  hasOwnTrust?: true
  good: Signing
  /** Signings that differ from the good one in what one flag asks for. */
  bad: Readonly<Record<string, Signing>>
}

/** Without a log, a certificate has to be valid now. Test files share this module for many minutes. */
const until = sigstore.signedAt + 3 * 3600

export const byRun = (run: SigningRun = {}): Signing => ({
  signer: keylessSigner(sigstore, { leaf: { ...certificateOf(run), until } }),
})

export const byAddress = (email: string, issuer = GOOGLE): Signing => ({
  signer: keylessSigner(sigstore, { leaf: { names: { email: [email] }, issuer } }),
})

export function byEmployee(email: string, issuer = company): Signing {
  const extra = [extension('2.5.29.17', der.sequence(der.contextPrimitive(1, utf8(email))))]
  const leaf = mint({ keyName: email, issuer, validity, extra })
  return { signer: certified(localSigner(leaf.keys.privateKey), [leaf.der]) }
}

export const GOOGLE = 'https://accounts.google.com'
export const WORKFLOWS = 'https://github.com/acme/shop/.github/workflows'
export const ON_GITHUB = ['--certificate-oidc-issuer', ACTIONS]
export const UNLOGGED: Signing = { signer: localSigner(ec.privateKey) }
export const BY_RSA: Signing = { signer: localSigner(rsa.privateKey) }
export const LOGGED: Signing = { signer: witnessed(UNLOGGED.signer, sigstore) }
const RELEASE = `${WORKFLOWS}/release.yml@refs/tags/v1.0.0`
const REUSED = { reusable: `${WORKFLOWS}/build.yml@refs/tags/v1.0.0` }
const NAMED = { name: 'Release Build', reusable: RELEASE }
const COMMIT = { commit: 'a'.repeat(40) }
const ANNOTATIONS = { repo: 'acme/shop', workflow: 'Package & Release' }

const byCompany = (flag: string): VendorLine => ({
  name: `a company with ${flag}`,
  flags: [
    ...[flag, 'ca.pem', '--certificate-identity', 'release@shop.example'],
    ...['--certificate-oidc-issuer-regexp', '.*'],
    ...['--insecure-ignore-tlog=true', '--insecure-ignore-sct=true'],
  ],
  hasOwnTrust: true,
  good: byEmployee('release@shop.example'),
  bad: {
    'another employee': byEmployee('other@shop.example'),
    'another CA': byEmployee('release@shop.example', foreign),
  },
})

export const VENDOR_LINES: readonly VendorLine[] = [
  {
    name: 'Kubernetes and distroless',
    flags: ['--certificate-identity', 'release@acme.example', '--certificate-oidc-issuer', GOOGLE],
    good: byAddress('release@acme.example'),
    bad: {
      'another address': byAddress('other@acme.example'),
      'another issuer': byAddress('release@acme.example', 'https://id.example'),
    },
  },
  {
    name: 'cert-manager',
    flags: ['--signature-digest-algorithm', 'sha512', '--insecure-ignore-tlog', '--key', 'rsa.pub'],
    good: { signer: localSigner(rsa.privateKey, 'sha512') },
    bad: { 'another hash': BY_RSA },
  },
  {
    name: 'Istio and Elastic',
    flags: ['--key', 'ec.pub'],
    good: LOGGED,
    bad: {
      'another key': { signer: witnessed(localSigner(stranger.privateKey), sigstore) },
      'no log entry': UNLOGGED,
    },
  },
  {
    name: 'a key with --insecure-ignore-tlog=false',
    flags: ['--key=ec.pub', '--insecure-ignore-tlog=false'],
    good: LOGGED,
    bad: { 'no log entry': UNLOGGED },
  },
  {
    name: 'Flux',
    flags: [
      String.raw`--certificate-identity-regexp=^https://github\.com/acme/.*$`,
      `--certificate-oidc-issuer=${ACTIONS}`,
    ],
    good: byRun(),
    bad: { 'another owner': byRun({ repository: 'acme-fork/shop' }) },
  },
  {
    name: 'Chainguard',
    flags: [
      `--certificate-oidc-issuer=${ACTIONS}`,
      `--certificate-identity=${WORKFLOWS}/release.yml@refs/heads/main`,
    ],
    good: byRun({ ref: 'refs/heads/main' }),
    bad: { 'another branch': byRun({ ref: 'refs/heads/main2' }) },
  },
  {
    name: 'Cilium',
    flags: [
      ...['--certificate-github-workflow-repository', 'acme/shop', ...ON_GITHUB],
      ...['--certificate-github-workflow-name', NAMED.name],
      ...['--certificate-github-workflow-ref', 'refs/tags/v1.0.0'],
      ...['--certificate-identity', RELEASE],
    ],
    good: byRun(NAMED),
    bad: {
      'another repository': byRun({ ...NAMED, repository: 'evil/shop' }),
      'another workflow name': byRun({ ...NAMED, name: 'Test' }),
      'another ref': byRun({ ...NAMED, ref: 'refs/heads/topic' }),
    },
  },
  {
    name: 'Argo CD and Tetragon',
    flags: [
      ...['--certificate-identity-regexp', `${WORKFLOWS}/build.yml@refs/tags/v`, ...ON_GITHUB],
      ...['--certificate-github-workflow-repository', 'acme/shop'],
    ],
    good: byRun(REUSED),
    bad: { 'another caller': byRun({ ...REUSED, repository: 'evil/shop' }) },
  },
  {
    name: 'Kong and Kyverno',
    flags: [
      ...['--certificate-identity', RELEASE, ...ON_GITHUB],
      ...Object.entries(ANNOTATIONS).flatMap((pair) => ['-a', pair.join('=')]),
    ],
    store: 'acme/signatures',
    good: { ...byRun(), annotations: ANNOTATIONS, store: 'acme/signatures' },
    bad: {
      'another annotation': {
        ...byRun(),
        annotations: { ...ANNOTATIONS, repo: 'evil/shop' },
        store: 'acme/signatures',
      },
      'its signature beside the image': { ...byRun(), annotations: ANNOTATIONS },
    },
  },
  {
    name: 'a commit and a trigger',
    flags: [
      ...['--certificate-identity', RELEASE, ...ON_GITHUB],
      ...['--certificate-github-workflow-sha', COMMIT.commit],
      ...['--certificate-github-workflow-trigger', 'push'],
    ],
    good: byRun(COMMIT),
    bad: {
      'another commit': byRun({ commit: 'b'.repeat(40) }),
      'another trigger': byRun({ ...COMMIT, trigger: 'pull_request' }),
    },
  },
  byCompany('--certificate-chain'),
  byCompany('--ca-roots'),
]

let pushes = 0

/** Pushes a new image, signs it, and returns its reference. */
export async function pushSigned(
  { url, host }: LocalRegistry,
  { signer, also, annotations, store }: Signing,
  repository = 'acme/shop',
): Promise<string> {
  const tag = `1.${pushes++}`
  const descriptor = await pushImage({ url, repository }, { text: tag, tag })
  const image = {
    descriptor,
    reference: `${host}/${repository}`,
    ...(annotations && { annotations }),
  }
  await signImage(
    { url, repository: store ?? repository },
    image,
    [signer, ...(also ? [also] : [])],
    'tag',
  )
  return `${host}/${repository}:${tag}`
}

/** The flags, with each of `VENDOR_FILES` as a path in this folder. */
export function inFolder(folder: string, flags: readonly string[]): string[] {
  return flags.map((flag) => flag.replace(/(?<=^|=)\w+\.(pub|pem|json)$/, `${folder}/$&`))
}
