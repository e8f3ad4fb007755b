import path from 'node:path'
import ignore from 'ignore'
import { readBytesIfThere } from '#cli/files/read.ts'
import type { NewContent } from '#cli/files/write.ts'

/** Plans to add a file to the .gitignore beside it, unless that ignores it already. */
export function planIgnoring(secret: string): Promise<NewContent[]> {
  const [file, name] = [path.join(path.dirname(secret), '.gitignore'), path.basename(secret)]
  return planRules(file, `/${name}\n`, (text) => ignore().add(text).ignores(name))
}

/** Plans to add lines to a .gitignore, unless its text has enough. Its own bytes stay as they are. */
export async function planRules(
  file: string,
  rules: string,
  isEnough: (text: string) => boolean = () => false,
): Promise<NewContent[]> {
  const replaces = (await readBytesIfThere(file)) ?? null
  const before = replaces ?? new Uint8Array()
  // Git does not read UTF-16, so rules in that encoding must not count.
  const text = new TextDecoder().decode(before)
  if (isEnough(text)) return []
  const added = /(^|\n)$/.test(text) ? rules : `\n${rules}`
  return [{ file, content: Buffer.concat([before, Buffer.from(added)]), replaces }]
}
