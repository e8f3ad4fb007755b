import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { build } from 'esbuild'
import { packageRoot } from '#cli/common/package.ts'
import { kilobytes } from './budgets.ts'
import { coldStartMs } from './cold-start.ts'

/** Builds of the CEL runtime alone, without parser and checker. */
export type CelBundleName = 'cel/core' | 'cel/regex' | 'cel/all'

/** A CEL runtime bundle's measurements, compared with its budget. */
export interface CelBundle {
  name: CelBundleName
  /** Minified code. */
  bytes: number
  /** Milliseconds to import it and initialise its regex engine, as `coldStartMs` measures them. */
  loadMs: number
  /** One message per exceeded limit. */
  over: readonly string[]
}

/** Size and load-time limits per CEL runtime bundle. */
export const CEL_BUDGETS: Readonly<Record<CelBundleName, { bytes?: number; loadMs: number }>> = {
  'cel/core': { bytes: 60_000, loadMs: 40 },
  'cel/regex': { bytes: 85_000, loadMs: 40 },
  'cel/all': { loadMs: 40 },
}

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

/** Builds and measures each CEL runtime bundle in turn, in a temporary folder. */
export async function measureCelBundles(): Promise<CelBundle[]> {
  const folder = await mkdtemp(path.join(tmpdir(), 'countersign-cel-'))
  try {
    const measured: CelBundle[] = []
    // Object.keys widens the key type to string.
    for (const name of Object.keys(ENTRIES) as CelBundleName[]) {
      const code = await bundled(ENTRIES[name])
      const entry = path.join(folder, `${path.basename(name)}.mjs`)
      await writeFile(entry, code)
      const loadMs = await coldStartMs({ entry }, CEL_BUDGETS[name].loadMs)
      measured.push(compareCel({ name, bytes: code.length, loadMs }))
    }
    return measured
  } finally {
    await rm(folder, { recursive: true })
  }
}

/** Compares the measurements with the budget. */
export function compareCel(measured: Omit<CelBundle, 'over'>): CelBundle {
  const budget = CEL_BUDGETS[measured.name]
  const over: string[] = []
  if (budget.bytes !== undefined && measured.bytes > budget.bytes) {
    over.push(`${kilobytes(measured.bytes)}, at most ${kilobytes(budget.bytes)}`)
  }
  if (measured.loadMs > budget.loadMs) {
    over.push(`${measured.loadMs.toFixed(1)} ms to load, at most ${budget.loadMs} ms`)
  }
  return { ...measured, over }
}

async function bundled(contents: string): Promise<Uint8Array> {
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: path.join(packageRoot(), 'shared', 'cel') },
    bundle: true,
    format: 'esm',
    platform: 'neutral',
    mainFields: ['module', 'main'],
    minify: true,
    target: 'es2022',
    charset: 'utf8',
    legalComments: 'none',
    write: false,
    logLevel: 'silent',
  })
  // One entry without splitting is one file.
  return outputFiles[0]?.contents ?? new Uint8Array()
}
