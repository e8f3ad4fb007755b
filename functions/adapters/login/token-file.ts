import { AdmissionError } from '#shared/errors.ts'
import { MAX_TOKEN_BYTES } from '#shared/limits/registry.ts'

const JWT = { name: 'JSON Web Token', pattern: /^[\w-]+\.[\w-]+\.[\w-]+$/ }

/**
 * Reads a service account's token. The kubelet replaces the file before the token expires, so each
 * login reads it anew. Throws `CONFIG_INVALID`.
 *
 * @param setting what names the file. Messages leave the path out: someone may have put the token itself there.
 */
export async function readTokenFile(path: string, setting: string, form = JWT): Promise<string> {
  const fail = (reason: string) =>
    new AdmissionError('CONFIG_INVALID', `the token file that ${setting} names ${reason}`)
  const files = globalThis.process?.getBuiltinModule?.('node:fs/promises')
  if (files === undefined) throw fail('cannot be read on this runtime')
  const text = await files.readFile(path, 'utf8').catch((thrown: unknown) => {
    throw fail(`cannot be read (${Object(thrown).code})`)
  })
  const token = text.trim()
  // Whatever else a wrong path leads to must not be sent away.
  if (token.length <= MAX_TOKEN_BYTES && form.pattern.test(token)) return token
  throw fail(`holds no ${form.name}`)
}
