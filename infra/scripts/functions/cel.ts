import path from 'node:path'
import { build, type Metafile } from 'esbuild'
import type { CelBundleName } from '../../../cli/common/build/compiled.ts'
import { type CodeFile, ENTRY } from './chunks.ts'

const PLAN =
  "export { plan } from './run/plan/profile.ts'\nexport { Variables } from './run/variables.ts'\n"
const CORE = `${PLAN}export { toJson } from './run/to-json.ts'\nexport { coreLibrary } from './library/core.ts'\n`
const REGEX =
  "import { loadRegex } from './regex/load.ts'\nexport const regex = await loadRegex()\n"

/**
 * The entry module of each build. `cel/all` is more than any one policy uses, which is why
 * functions load libraries on demand.
 */
const ENTRIES: Readonly<Record<CelBundleName, string>> = {
  'cel/core': CORE,
  'cel/regex': `${CORE}${REGEX}`,
  'cel/all': `${CORE}${REGEX}export { kubernetesLibrary } from './library/extended.ts'\n`,
}

/** Compiles the CEL runtime of the checkout in `root` by itself. */
export async function compileCel(
  root: string,
  name: CelBundleName,
): Promise<{ files: CodeFile[]; metafile: Metafile }> {
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    stdin: { contents: ENTRIES[name], resolveDir: path.join(root, 'shared', 'cel') },
    bundle: true,
    format: 'esm',
    platform: 'neutral',
    mainFields: ['module', 'main'],
    minify: true,
    target: 'es2022',
    charset: 'utf8',
    legalComments: 'none',
    metafile: true,
    write: false,
    logLevel: 'error',
  })
  return { files: outputFiles.map(({ text }) => ({ name: ENTRY, contents: text })), metafile }
}
