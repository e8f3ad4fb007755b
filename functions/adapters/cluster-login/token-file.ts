import { AdmissionError } from '#shared/errors.ts'
import { MAX_TOKEN_BYTES } from '#shared/limits/registry.ts'

/**
 * Returns a function that reads the token in a file anew. While the file is being replaced, and so
 * is missing or empty, it gives the last token. It throws `CONFIG_INVALID` if there has been none.
 */
export function createFileTokens(file: string): () => Promise<string> {
  let last: string | undefined
  return async () => {
    try {
      last = await readTokenFile(file)
    } catch (thrown) {
      if (last === undefined) throw thrown
    }
    return last
  }
}

async function readTokenFile(file: string): Promise<string> {
  const fail = (reason: string) =>
    new AdmissionError('CONFIG_INVALID', `the token file ${file} ${reason}`)
  const files = globalThis.process?.getBuiltinModule?.('node:fs/promises')
  if (files === undefined) throw fail('cannot be read on this runtime')
  const text = await files.readFile(file, 'utf8').catch((thrown: unknown) => {
    throw fail(`cannot be read (${Object(thrown).code})`)
  })
  const token = text.trim()
  // Whatever else a wrong path leads to must not be sent away.
  if (token.length <= MAX_TOKEN_BYTES && /^[\x21-\x7e]+$/.test(token)) return token
  throw fail('holds no token')
}
