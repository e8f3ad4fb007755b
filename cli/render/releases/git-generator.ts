import { posix } from 'node:path'
import { toPathFromTop } from '#cli/common/gitops/repository.ts'
import { objectAt, objectsAt, stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { parseDocuments } from '../kustomize/files.ts'
import type { Checkout } from './checkout.ts'
import { compilePattern } from './directory.ts'
import { readVersion } from './install.ts'

/**
 * Lists the params of an ApplicationSet's git generator, and its patterns that match nothing.
 * Throws `Skipped` or `Refusal`.
 */
export function runGitGenerator(settings: JsonObject, isGo: boolean, checkout: Checkout) {
  const hasFolders = objectsAt(settings, 'directories').length > 0
  const patterns = objectsAt(settings, hasFolders ? 'directories' : 'files').map((each) => {
    const pattern = toPathFromTop(stringAt(each, 'path'))
    const matches = hasFolders ? compileFolderPattern(pattern) : compilePattern(pattern)
    const start = toPathFromTop(posix.dirname(`${pattern.replace(/[*?[].*/s, '')}x`))
    return { pattern, start, matches, isExcluded: each.exclude === true }
  })
  const included = patterns.filter(({ isExcluded }) => !isExcluded)
  const source = { url: stringAt(settings, 'repoURL'), revision: readVersion(settings.revision) }
  const top = checkout.findTop(source, included[0]?.start || (included[0]?.pattern ?? ''))
  const found = included
    .filter(({ start }) => checkout.has(top, start))
    .flatMap(({ pattern, start, matches }) => {
      const depth = hasFolders ? posix.relative(start, pattern).split('/').length : Infinity
      const { files, folders } = checkout.list(checkout.enter(top, start), depth)
      return (hasFolders ? folders : files).map((each) => posix.join(start, each)).filter(matches)
    })
  const prefix = stringAt(settings, 'pathParamPrefix')
  const withPrefix = (params: JsonObject) => (prefix ? { [prefix]: params } : params)
  const unmatched = included.filter(({ matches }) => !found.some(matches))
  const params = [...new Set(found)]
    .filter((name) => !patterns.some(({ isExcluded, matches }) => isExcluded && matches(name)))
    .flatMap((name): JsonObject[] => {
      if (hasFolders) return [withPrefix(describePath(name, isGo))]
      const own = withPrefix(describePath(posix.dirname(name), isGo, posix.basename(name)))
      const [content] = parseDocuments(name, checkout.read(top, name).text)
      const all = Array.isArray(content) ? objectsAt(content) : [objectAt(content)]
      return all.map((each) => ({ ...each, ...own }))
    })
  return { params, unmatched: unmatched.map(({ pattern }) => pattern) }
}

/** Here a star stops at a slash, and hidden folders are never listed. */
function compileFolderPattern(pattern: string): (name: string) => boolean {
  const tests = pattern.split('/').map(compilePattern)
  return (name) => {
    const steps = name.split('/')
    if (steps.length !== tests.length) return false
    return steps.every((step, at) => !step.startsWith('.') && tests[at]?.(step))
  }
}

function describePath(path: string, isGo: boolean, filename?: string): JsonObject {
  const basename = posix.basename(path)
  const names = {
    basename,
    basenameNormalized: normalize(basename),
    ...(filename && { filename, filenameNormalized: normalize(filename) }),
  }
  const segments = path.split('/')
  if (isGo) return { path: { path, segments, ...names } }
  return Object.fromEntries([
    ['path', path],
    ...Object.entries(names).map(([name, value]) => [`path.${name}`, value]),
    ...segments.map((each, at) => [`path[${at}]`, each]),
  ])
}

function normalize(name: string): string {
  const plain = name.toLowerCase().replaceAll(/[^-a-z\d.]/g, '-')
  return plain.replaceAll(/^[-.]+|[-.]+$/g, '')
}
