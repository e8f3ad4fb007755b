import path from 'node:path'
import ignore from 'ignore'
import { readTextIfThere } from '#cli/files/read.ts'
import type { NewContent } from '#cli/files/write.ts'

/** Plans to add a file to the .gitignore beside it, unless that ignores it already. */
export async function planIgnoring(secret: string): Promise<NewContent[]> {
  const file = path.join(path.dirname(secret), '.gitignore')
  const [read, name] = [await readTextIfThere(file), path.basename(secret)]
  const text = read ?? ''
  if (ignore().add(text).ignores(name)) return []
  const content = `${text}${/(^|\n)$/.test(text) ? '' : '\n'}/${name}\n`
  return [{ file, content, replaces: read ?? null }]
}
