import { readdir } from 'node:fs/promises'
import path from 'node:path'
import { readTextOrEmpty } from '#cli/common/gitops/mentions.ts'
import { quoteForShell } from '#cli/common/output/shell.ts'
import { counted } from '#shared/numbers.ts'
import { HEADER_START } from '#shared/tools/migrate/policy.ts'

/**
 * Warns of files that an earlier run wrote and this one does not, because the user would copy them
 * along with the new policies.
 */
export async function adviseOnEarlierFiles(out: string, written: readonly string[]) {
  const folder = path.join(out, 'policies')
  const current = new Set(written)
  // The folder does not exist on the first run. Any other error is reported when it is written to.
  const names = await readdir(folder).catch(() => [])
  const earlier = names
    .sort()
    .map((name) => path.join(folder, name))
    .filter((file) => !current.has(file) && readTextOrEmpty(file).startsWith(`# ${HEADER_START}`))
  if (earlier.length === 0) return []
  const them = earlier.length > 1 ? 'them' : 'it'
  return [
    `An earlier run wrote ${counted(earlier.length, 'file')} that this run does not. Delete ${them} before you copy the policies, unless you migrated ${them} from other input: ${earlier.map(quoteForShell).join(' ')}`,
  ]
}
