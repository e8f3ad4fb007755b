import { badInput } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import type { Claim } from '../claim.ts'
import type { SigningOptions } from '../options.ts'
import type { SigstoreServices } from './signing-config.ts'

/** Sigstore's public-good instance and its staging instance. */
const PUBLIC_HOST = /(^|\.)(sigstore|sigstage)\.dev\.?$/

/**
 * Lists what will become public and asks for confirmation. It checks host names, so a signing
 * config or URL that names a public service also prompts. Throws `CommandError` if there is neither
 * `--yes` nor a terminal.
 */
export async function agreesToPublish(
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
