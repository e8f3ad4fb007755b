import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { packageRoot } from '#cli/common/package.ts'
import { createJsonFile } from './templates.ts'
import type { NewFile } from './write.ts'

/**
 * Steps run the project's own Countersign by its path. Before an install, `npx countersign` would
 * fetch whatever has that name on the public registry, which is not this project.
 */
export const COUNTERSIGN = 'node_modules/.bin/countersign'

export const DEPLOY = 'npm run deploy'

/** Creates a package.json that pins Countersign, and the tools in the versions it is tested with. */
export async function createPackageJson(
  spec: string,
  tools: readonly string[],
  scripts: Readonly<Record<string, string>> = {},
): Promise<NewFile> {
  const infra: { devDependencies: Record<string, string> } = JSON.parse(
    await readFile(path.join(packageRoot(), 'infra/package.json'), 'utf8'),
  )
  const versions: Record<string, string> = { ...infra.devDependencies, countersign: spec }
  const pinned = ['countersign', ...tools].sort().map((name) => {
    const version = versions[name]
    if (version === undefined) throw new TypeError(`no version of ${name} is pinned`)
    return [name, version]
  })
  return createJsonFile('package.json', {
    name: 'countersign-deployment',
    private: true,
    scripts: { lint: 'countersign lint', build: 'countersign build', ...scripts },
    devDependencies: Object.fromEntries(pinned),
  })
}
