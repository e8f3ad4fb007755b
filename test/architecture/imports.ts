import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { fileURLToPath } from 'node:url'

export const ROOT = fileURLToPath(new URL('../..', import.meta.url))

export interface Import {
  from: string
  /** A file below the root, or the bare name of a package or builtin. */
  to: string
  /** True when nothing of it is left at run time. */
  isType: boolean
  isDynamic: boolean
}

const STATEMENT =
  /^(?:import|export)\s+(?<type>type\s)?(?<clause>[^'";]*?\sfrom\s+)?['"](?<name>[^'"]+)['"]|(?<dynamic>import)\(\s*['"](?<target>[^'"]+)['"]\s*\)/gm

export async function sources(folder: string): Promise<string[]> {
  const names = await readdir(path.join(ROOT, folder), { recursive: true })
  return names
    .filter((name) => name.endsWith('.ts'))
    .map((name) => path.posix.join(folder, name.split(path.sep).join('/')))
}

export async function importsOf(file: string): Promise<Import[]> {
  const text = await readFile(path.join(ROOT, file), 'utf8')
  const code = text.replace(/^\s*\/\*[\s\S]*?\*\//gm, '')
  return [...code.matchAll(STATEMENT)].map(({ groups = {} }) => {
    const { type, clause = '', name = '', target, dynamic } = groups
    return {
      from: file,
      to: resolve(file, target ?? name),
      isType: type !== undefined || isAllTypes(clause),
      isDynamic: dynamic !== undefined,
    }
  })
}

/** True for `{ type A, type B } from`. */
function isAllTypes(clause: string): boolean {
  const names = /\{([^}]*)\}/
    .exec(clause)?.[1]
    ?.split(',')
    .map((part) => part.trim())
    .filter(Boolean)
  return names !== undefined && names.length > 0 && names.every((name) => name.startsWith('type '))
}

function resolve(file: string, specifier: string): string {
  if (specifier.startsWith('.')) return path.posix.join(path.posix.dirname(file), specifier)
  if (specifier.startsWith('#')) return specifier.slice(1)
  if (specifier.startsWith('node:')) return specifier
  return specifier
    .split('/')
    .slice(0, specifier.startsWith('@') ? 2 : 1)
    .join('/')
}

/** The files and packages that these files lead to, themselves included. */
export function reachableFrom(entries: readonly string[], imports: readonly Import[]): Set<string> {
  const edges = edgesOf(imports)
  const reached = new Set(entries)
  for (const file of reached) for (const next of edges.get(file) ?? []) reached.add(next)
  return reached
}

function edgesOf(imports: readonly Import[]): Map<string, string[]> {
  const edges = new Map<string, string[]>()
  for (const { from, to } of imports) edges.set(from, [...(edges.get(from) ?? []), to])
  return edges
}

/** One circle of every group of files that import each other, as `a → b → a`. */
export function circlesOf(imports: readonly Import[]): string[] {
  const edges = edgesOf(imports)
  const done = new Set<string>()
  const circles: string[] = []
  const visit = (file: string, trail: readonly string[]): void => {
    const at = trail.indexOf(file)
    if (at >= 0) {
      circles.push([...trail.slice(at), file].join(' → '))
      return
    }
    if (done.has(file)) return
    for (const next of edges.get(file) ?? []) visit(next, [...trail, file])
    done.add(file)
  }
  for (const file of edges.keys()) visit(file, [])
  return circles
}
