import { withLineFeeds } from '#shared/yaml/parts.ts'
import { decodeText, encodeLike } from './encoding.ts'
import { readBytesIfThere, type TextFile } from './read.ts'
import { ChangedFileError, type NewContent } from './write.ts'

/** An attempt fails only if another writer has succeeded, so this is ample for a fleet's scripts. */
const MAX_ATTEMPTS = 100

/** Runs an edit, which must read its files itself, again whenever another writer was faster. */
export async function redoIfChanged<Result>(edit: () => Promise<Result>): Promise<Result> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await edit()
    } catch (thrown) {
      if (!(thrown instanceof ChangedFileError) || attempt === MAX_ATTEMPTS) throw thrown
    }
  }
}

/**
 * Plans to replace what `readText` has returned, and keeps what that hides: encoding, byte order
 * mark, Mac line ends. Throws `ChangedFileError`.
 */
export async function planText({ file, text }: TextFile, edited: string): Promise<NewContent> {
  const bytes = await readBytesIfThere(file)
  const before = bytes && decodeText(bytes)
  if (bytes === undefined || before === undefined || withLineFeeds(before) !== text)
    throw new ChangedFileError(file)
  const isMac = before.includes('\r') && !before.includes('\n')
  const content = encodeLike(bytes, isMac ? edited.replaceAll('\n', '\r') : edited)
  return { file, content, replaces: bytes }
}
