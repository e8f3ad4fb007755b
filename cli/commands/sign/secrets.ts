import { createReadStream } from 'node:fs'
import { badInput } from '#cli/common/errors.ts'
import { readBoundedBytes } from '#cli/common/input.ts'
import type { Io } from '#cli/common/io.ts'
import { decodeText } from '#cli/files/encoding.ts'
import { knownFileReason } from '#cli/files/file-reason.ts'
import { MAX_SECRET_BYTES } from '#shared/limits/signing.ts'
import type { SigningOptions } from './options.ts'

/**
 * Reads a secret from a file, a pipe or `-`, without its final line break. Errors name the option
 * and not the file, in case the user passed the secret itself as the file name.
 */
export async function readSecret(io: Io, option: string, file: string): Promise<string> {
  try {
    const stream = file === '-' ? io.input : createReadStream(file)
    return decodeText(await readBoundedBytes(stream, MAX_SECRET_BYTES)).replace(/\r?\n$/, '')
  } catch (thrown) {
    const reason = thrown instanceof RangeError ? thrown.message : knownFileReason(thrown)
    throw badInput(`cannot read the file of ${option}: ${reason ?? 'it is not readable'}`)
  }
}

/** Throws `CommandError` for a secret on the command line, where other users and logs see it. */
export function refuseSecretArguments({ password, identityToken, key }: SigningOptions): void {
  const instead = [
    password !== undefined && 'set COSIGN_PASSWORD or give --password-file',
    identityToken !== undefined && 'set SIGSTORE_ID_TOKEN or give --identity-token-file',
    key?.includes('-----BEGIN') && 'give --key a file, or env://NAME',
  ].find(Boolean)
  if (instead) throw badInput(`secrets must not be passed as arguments: ${instead}`)
}
