import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import {
  CEL_BUNDLE_NAMES,
  type CelBundleName,
  readCompiledFiles,
} from '#cli/common/build/compiled.ts'
import { kilobytes } from './budgets.ts'
import { coldStartMs } from './cold-start.ts'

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
  'cel/core': { bytes: 63_000, loadMs: 40 },
  'cel/regex': { bytes: 88_000, loadMs: 40 },
  'cel/all': { loadMs: 40 },
}

/** Measures each CEL runtime bundle in turn, in a temporary folder. */
export async function measureCelBundles(): Promise<CelBundle[]> {
  await using folder = await mkdtempDisposable(path.join(tmpdir(), 'countersign-cel-'))
  const measured: CelBundle[] = []
  for (const name of CEL_BUNDLE_NAMES) {
    // Each of them is one file.
    const code = Buffer.concat(readCompiledFiles(name).map(({ contents }) => contents))
    const entry = path.join(folder.path, `${path.basename(name)}.mjs`)
    await writeFile(entry, code)
    const loadMs = await coldStartMs({ entry }, CEL_BUDGETS[name].loadMs)
    measured.push(compareCel({ name, bytes: code.length, loadMs }))
  }
  return measured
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
