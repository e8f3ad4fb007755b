import { readBoundedBytes } from '#cli/common/input.ts'
import type { Io } from '#cli/common/io.ts'
import { hashToken } from '#cli/common/logins/token.ts'
import { MAX_TOKEN_INPUT_BYTES, readSavedTokens } from '#cli/common/logins/token-files.ts'
import { decodeText } from '#cli/files/encoding.ts'
import { fileReason } from '#cli/files/file-reason.ts'
import { readText } from '#cli/files/read.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import { describeUnlistedToken } from '#shared/tools/fleet/sync/token.ts'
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

/**
 * The placeholder, or the cluster's token from a file, standard input, the environment or else its
 * saved ones, checked against the hashes in the config. Throws `CONFIG_INVALID`, never quoting the
 * token, if it is missing or does not belong to this cluster.
 */
export async function resolveUrlToken(
  io: Io,
  { config, tokenFile, tokenPlaceholder }: TokenSource & { config: string },
  cluster: ClusterConfig,
): Promise<UrlToken> {
  if (tokenPlaceholder !== undefined) {
    const text = tokenPlaceholder === true ? PLACEHOLDER : tokenPlaceholder
    if (!PLACEHOLDER_TEXT.test(text)) {
      throw refusal('the placeholder must be one URL path segment, without spaces or any of / ? #')
    }
    return { text, isPlaceholder: true, notes: [] }
  }
  const named = await readToken(io, tokenFile)
  const given = named ?? (await readSavedToken(config, cluster))
  const place = cluster.tokens.indexOf(await hashToken(given))
  if (place < 0) throw refusal(describeUnlistedToken('the token', cluster))
  if (!isUrlToken(given)) {
    throw refusal(
      `the token of cluster ${cluster.name} is not a valid URL path segment (letters, digits and - _ ~ .): create a new one with \`countersign tokens rotate\``,
    )
  }
  const notes = [
    cluster.tokens.length > 1 &&
      place === 0 &&
      `this is the older token of ${cluster.name}: \`tokens revoke\` will remove it`,
    place > 0 &&
      named === undefined &&
      `this is the newer token of ${cluster.name}: deploy this config before you apply it`,
  ]
  return { text: given, isPlaceholder: false, notes: notes.filter((note) => note !== false) }
}

/** Only the newest token will do: this command cannot see whether the cluster has left the older one. */
async function readSavedToken(config: string, cluster: ClusterConfig): Promise<string> {
  const reasons: string[] = []
  const saved = await readSavedTokens(config, cluster.name, (message) => reasons.push(message))
  const newest = saved.find(({ hash }) => hash === cluster.tokens.at(-1))
  if (newest !== undefined) return newest.token
  const older = saved.find(({ hash }) => cluster.tokens.includes(hash))
  if (older !== undefined) reasons.push(`${older.file} has the older token of a rotation`)
  else if (saved[0]) reasons.push(`the hash of the token in ${saved[0].file} is not in the config`)
  throw refusal(
    `${[`the config has only the hash of the token of ${cluster.name}`, ...reasons].join(', and ')}: give the token with --token-file FILE (- for standard input) or in ${TOKEN_VARIABLE}, or write the URLs with --token-placeholder. If nobody has it, run \`countersign tokens rotate --cluster ${cluster.name}\` and follow its steps`,
  )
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
