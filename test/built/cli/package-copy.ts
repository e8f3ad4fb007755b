import { cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import type { Workspace } from '#test/cluster/parts/workspace.ts'
import { ROOT } from '#test/docs/pages.ts'

/** Copies the built command into a workspace, as an install has it: without sources or libraries beside it. */
export function copyPackage(workspace: Workspace) {
  const root = path.join(workspace.folder, 'package')
  for (const name of ['package.json', 'dist/cli', 'dist/functions'])
    cpSync(path.join(ROOT, name), path.join(root, name), { recursive: true })
  const program = path.join(root, 'dist/cli/countersign.mjs')
  return {
    root,
    program,
    remove: () => rmSync(root, { recursive: true }),

    /** Leaves only the entries, which now belong to a version that does not start. */
    replace(): void {
      rmSync(root, { recursive: true })
      mkdirSync(path.dirname(program), { recursive: true })
      for (const name of ['countersign.mjs', 'server.cjs'])
        writeFileSync(path.join(root, 'dist/cli', name), 'process.exit(3)')
    },
  }
}
