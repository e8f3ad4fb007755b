import { readBoundedBytes } from '#cli/common/input.ts'
import type { Io } from '#cli/common/io.ts'
import { hashToken } from '#cli/common/token.ts'
import { decodeText } from '#cli/files/encoding.ts'
import { fileReason } from '#cli/files/file-reason.ts'
import { readText } from '#cli/files/read.ts'
import type { ClusterConfig } from '#functions/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import { isUrlToken } from '#shared/tools/webhook/url.ts'

/** Where the token of a cluster comes from. */
export interface TokenSource {
  tokenFile?: string
  tokenPlaceholder?: string | true
}

/** The token segment of the generated URLs: the real token or a placeholder. */
export interface UrlToken {
  text: string
  /** True if the text must be replaced with the token before the output is applied. */
  isPlaceholder: boolean
  notes: readonly string[]
}

export const TOKEN_VARIABLE = 'COUNTERSIGN_TOKEN'
const PLACEHOLDER = `\${${TOKEN_VARIABLE}}`

/** Printable ASCII that forms a single path segment other than `.` and `..`. */
const PLACEHOLDER_TEXT = /^(?!\.{1,2}$)(?!.*[/?#])[!-~]+$/

/** Longest input that is read for a token, bytes. */
const MAX_TOKEN_INPUT_BYTES = 4096

/**
 * The placeholder, or the cluster's token from a file, standard input or the environment, checked
 * against the hashes in the config. Throws `CONFIG_INVALID`, never quoting the token, if it is
 * missing or does not belong to this cluster.
 */
export async function resolveUrlToken(
  io: Io,
  { tokenFile, tokenPlaceholder }: TokenSource,
  cluster: ClusterConfig,
): Promise<UrlToken> {
  if (tokenPlaceholder !== undefined) {
    const text = tokenPlaceholder === true ? PLACEHOLDER : tokenPlaceholder
    if (!PLACEHOLDER_TEXT.test(text)) {
      throw refusal('the placeholder must be one URL path segment, without spaces or any of / ? #')
    }
    return { text, isPlaceholder: true, notes: [] }
  }
  const given = await readToken(io, tokenFile)
  if (given === undefined) {
    throw refusal(
      `the config has only the hash of the token of ${cluster.name}: give the token with --token-file FILE (- for standard input) or in ${TOKEN_VARIABLE}, or write the URLs with --token-placeholder. \`countersign tokens rotate\` creates a new one`,
    )
  }
  const place = cluster.tokens.indexOf(await hashToken(given))
  if (place < 0) {
    throw refusal(
      `the token does not match cluster ${cluster.name}: it was revoked, belongs to another cluster, or was created with another config`,
    )
  }
  if (!isUrlToken(given)) {
    throw refusal(
      `the token of cluster ${cluster.name} is not a valid URL path segment (letters, digits and - _ ~ .): create a new one with \`countersign tokens rotate\``,
    )
  }
  const isOlder = cluster.tokens.length > 1 && place === 0
  const note = `this is the older token of ${cluster.name}: \`tokens revoke\` will remove it`
  return { text: given, isPlaceholder: false, notes: isOlder ? [note] : [] }
}

/** The token of a file, of standard input (`-`) or of the environment; undefined when it is given nowhere. */
export async function readToken(io: Io, file: string | undefined): Promise<string | undefined> {
  if (file === '-') return (await readInput(io)).trim()
  if (file !== undefined) {
    return (await readText(file, 'CONFIG_INVALID', MAX_TOKEN_INPUT_BYTES)).text.trim()
  }
  const fromEnvironment = io.env[TOKEN_VARIABLE]?.trim()
  return fromEnvironment === '' ? undefined : fromEnvironment
}

async function readInput({ input }: Io): Promise<string> {
  try {
    return decodeText(await readBoundedBytes(input, MAX_TOKEN_INPUT_BYTES))
  } catch (thrown) {
    const reason = thrown instanceof RangeError ? 'is too long' : fileReason(thrown)
    throw refusal(`cannot read the token: standard input ${reason}`)
  }
}

function refusal(message: string): AdmissionError {
  return new AdmissionError('CONFIG_INVALID', message)
}
