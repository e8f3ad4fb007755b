import { badInput } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { fetchTargets } from '#cli/config/trust/refresh.ts'
import { loadPublicGoodSeed, TRUSTED_ROOT } from '#cli/config/trust/seed.ts'
import { readText } from '#cli/files/read.ts'
import { fromUtf8, utf8 } from '#shared/bytes.ts'
import { MAX_TRUSTED_ROOT_BYTES } from '#shared/limits/signature.ts'
import { MAX_SERVICE_BYTES } from '#shared/limits/signing.ts'
import { checkMirror, isMirror, PUBLIC_GOOD } from '#shared/signature/sigstore/mirror.ts'
import type { Claim } from '../claim.ts'
import type { SigningOptions } from '../options.ts'
import { type SigstoreServices, selectServices } from './signing-config.ts'

/** The services that will see a signature, and the trusted root to check their answers with. */
export interface SigstoreInstance extends SigstoreServices {
  trustedRoot?: string | undefined
}

/** The target of a Sigstore TUF repository that lists its services. */
const SIGNING_CONFIG = 'signing_config.v0.2.json'

/**
 * Resolves the Sigstore instance from the options. A key alone uses none, and missing URLs never
 * default to public services. Throws `CommandError` if the signature could not be verified.
 */
export async function resolveInstance(io: Io, options: SigningOptions): Promise<SigstoreInstance> {
  if (options.rekorVersion !== undefined && options.rekorUrl === undefined) {
    throw badInput('--rekor-version needs --rekor-url')
  }
  const found = await findInstance(io, options)
  const isKeyless = options.key === undefined
  const instance: SigstoreInstance = {
    fulcio: isKeyless ? serviceUrl(found.fulcio, 'Fulcio', 'secret') : undefined,
    // The issuer URL is not normalised, because issuers are compared literally.
    oidc: isKeyless ? (options.oidcIssuer ?? found.oidc) : undefined,
    logs: found.logs.map((log) => ({ ...log, url: serviceUrl(log.url, 'Rekor') })),
    timestampAuthorities: found.timestampAuthorities.map((url) =>
      serviceUrl(url, 'the timestamp authority'),
    ),
    trustedRoot:
      options.trustedRoot === undefined
        ? found.trustedRoot
        : (await readText(options.trustedRoot, 'CONFIG_INVALID', MAX_TRUSTED_ROOT_BYTES)).text,
  }
  refuseUnfit(instance, options)
  return instance
}

/** True if any service besides the registry sees the signature. */
export function isWitnessed({ logs, timestampAuthorities }: SigstoreServices): boolean {
  return logs.length + timestampAuthorities.length > 0
}

async function findInstance(io: Io, options: SigningOptions): Promise<SigstoreInstance> {
  const { fulcioUrl, rekorUrl, timestampServerUrl, signingConfig, tlogUpload } = options
  const versions = options.layout === 'tag' ? [1] : [2, 1]
  const logVersions = tlogUpload === false ? [] : versions
  if (signingConfig !== undefined) {
    const file = await readText(signingConfig, 'CONFIG_INVALID', MAX_SERVICE_BYTES)
    return selectServices(file, logVersions)
  }
  const hasUrls = (fulcioUrl ?? rekorUrl ?? timestampServerUrl) !== undefined
  const wantsTuf = options.key === undefined || tlogUpload || (options.mirror ?? options.root)
  if (hasUrls || !wantsTuf) {
    const version = Number(options.rekorVersion ?? 1)
    return {
      fulcio: fulcioUrl,
      logs: rekorUrl === undefined ? [] : [{ url: rekorUrl, version }],
      timestampAuthorities: timestampServerUrl === undefined ? [] : [timestampServerUrl],
    }
  }
  const mirror = checkMirror(options.mirror ?? (io.env.TUF_MIRROR || undefined))
  const root = await readTufRoot(mirror, options.root ?? (io.env.TUF_ROOT_JSON || undefined))
  const targets = await fetchTargets({ mirror, root, signal: io.signal }, [
    SIGNING_CONFIG,
    TRUSTED_ROOT,
  ])
  const [text = '', trustedRoot] = targets.map(fromUtf8)
  return {
    ...selectServices({ file: `${mirror} ${SIGNING_CONFIG}`, text }, logVersions),
    trustedRoot,
  }
}

async function readTufRoot(mirror: string, file: string | undefined): Promise<Uint8Array> {
  if (file !== undefined) return utf8((await readText(file, 'CONFIG_INVALID')).text)
  if (mirror === PUBLIC_GOOD) return loadPublicGoodSeed().root
  throw badInput(`the TUF repository ${mirror} needs its root: give --root or set TUF_ROOT_JSON`)
}

function refuseUnfit(instance: SigstoreInstance, options: SigningOptions): void {
  const { logs, timestampAuthorities } = instance
  if (options.tlogUpload && logs.length === 0) {
    throw badInput('--tlog-upload: no transparency log is configured; use --rekor-url')
  }
  if (options.layout === 'tag') {
    if (logs.some(({ version }) => version !== 1)) {
      throw badInput('--layout tag cannot hold an entry of Rekor v2')
    }
    if (logs.length > 1 || timestampAuthorities.length > 1) {
      throw badInput(
        '--layout tag holds one log entry and one timestamp; the Sigstore instance requires more',
      )
    }
  }
  const hasTime = timestampAuthorities.length > 0 || logs.some(({ version }) => version === 1)
  if (options.key === undefined && !hasTime) {
    throw badInput(
      'a keyless signature needs a timestamp authority or Rekor v1: its certificate expires in minutes, so the signing time must be recorded',
    )
  }
}

/**
 * Validates a URL and removes its final slash. Logs and timestamp authorities sign their responses
 * and often lack TLS; a service that receives a `secret` must have it. Messages omit the URL, which
 * may contain credentials.
 */
export function serviceUrl(text: string | undefined, what: string, gets?: 'secret'): string {
  if (text === undefined) {
    throw badInput(`the URL of ${what} is not set: set it for keyless signing, or use --key`)
  }
  if (isMirror(gets === 'secret' ? text : text.replace(/^http:/, 'https:'))) {
    return text.replace(/\/+$/, '')
  }
  const scheme = gets === 'secret' ? 'https:// (http:// on this machine only)' : 'http(s)://'
  throw badInput(`the URL of ${what} must be ${scheme}, without user, query or fragment`)
}

/** Sigstore's public-good instance and its staging instance. */
const PUBLIC_HOST = /(^|\.)(sigstore|sigstage)\.dev\.?$/

/**
 * Lists what will become public and asks for confirmation. It checks host names, so a signing
 * config or URL that names a public service also prompts. Throws `CommandError` if there is neither
 * `--yes` nor a terminal.
 */
export async function confirmPublishing(
  io: Io,
  { fulcio, logs }: SigstoreServices,
  { command }: Claim,
  { yes, key, layout }: SigningOptions,
): Promise<boolean> {
  const signer = key === undefined ? 'the certificate' : 'the public key'
  const lines = [
    ...publicHost(fulcio).map(
      (host) => `${host}: a certificate with your email address, or the repository and workflow`,
    ),
    ...logs.flatMap(({ url, version }) => {
      const isSentWhole = version === 1 && (command === 'attest' || layout === 'bundle')
      const sent = isSentWhole ? '; the log also receives the whole statement' : ''
      return publicHost(url).map(
        (host) => `${host}: the signature, ${signer} and a hash of what was signed${sent}`,
      )
    }),
  ]
  if (lines.length === 0) return true
  io.err(
    `countersign ${command}: the following will be recorded in public logs and cannot be removed:\n${lines.map((line) => `  ${line}\n`).join('')}`,
  )
  if (yes) return true
  if (io.ask === undefined) throw badInput('nothing was published: use --yes to confirm')
  return /^y(es)?$/i.test((await io.ask('Publish? [y/N] ', 'shown')).trim())
}

function publicHost(url: string | undefined): string[] {
  const host = url === undefined ? '' : new URL(url).hostname
  return PUBLIC_HOST.test(host) ? [host] : []
}
