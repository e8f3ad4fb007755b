import { apiHost, parseReference } from '../../image/reference.ts'
import { withPlainPort } from '../../image/spelling.ts'
import type { Repository } from '../types.ts'

/** One entry of `registries.mirrors`. Names are `host[:port][/prefix]`. */
export interface MirrorRule {
  origin: string
  /** Each takes the place of `origin` in a repository's name. They are asked in this order. */
  endpoints: readonly string[]
  /** False if the origin is never called. */
  askOrigin?: boolean
}

/** Where the content of one repository can be read. */
export interface Route {
  origin: Repository
  mirrors: readonly Repository[]
  askOrigin: boolean
}

/** Undefined for a repository without mirrors. */
export type FindRoute = (repository: Repository) => Route | undefined

/** The rule with the longest prefix decides. A prefix matches whole components only. */
export function createRouteFinder(rules: readonly MirrorRule[]): FindRoute {
  const parsed = rules
    .map(({ origin, endpoints, askOrigin = true }) => ({
      ...parsePrefix(origin),
      endpoints: endpoints.map(parsePrefix),
      askOrigin,
    }))
    .sort((a, b) => b.path.length - a.path.length)
  return (origin) => {
    const host = withoutDefaultPort(origin.host)
    const parts = origin.repository.split('/')
    const rule = parsed.find(
      (each) =>
        withoutDefaultPort(each.host) === host && each.path.every((part, at) => part === parts[at]),
    )
    if (rule === undefined) return undefined
    const rest = parts.slice(rule.path.length)
    const mirrors = rule.endpoints.map((each) => ({
      host: each.host,
      repository: [...each.path, ...rest].join('/'),
    }))
    return { origin, mirrors, askOrigin: rule.askOrigin }
  }
}

/** Splits `host[:port][/prefix]` into the host of the registry's API and the prefix's components. */
export function parsePrefix(name: string): { host: string; path: string[] } {
  const [registry = '', ...path] = withPlainPort(name).split('/')
  // The parser knows the names of Docker Hub, but would take a single label for a repository there.
  const host = registry.includes('.') ? apiHost(parseReference(`${registry}/any`)) : registry
  return { host, path }
}

/** One spelling for all names of the same registry and prefix. */
export function normalizePrefix(name: string): string {
  const { host, path } = parsePrefix(name)
  return [withoutDefaultPort(host), ...path].join('/')
}

function withoutDefaultPort(host: string): string {
  return host.replace(/:443$/, '')
}
