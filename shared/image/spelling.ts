/** Names under which Docker Hub answers; with the first, container runtimes fill in `library/`. */
export const DOCKER_HUB = [
  'docker.io',
  'index.docker.io',
  'registry-1.docker.io',
  'registry.hub.docker.com',
]
const DEFAULT_PORT = ':443'
const LIBRARY = 'library/'

/** The parts of a reference, not validated. */
interface Pieces {
  /** The registry as written; empty when there is none. */
  host: string
  path: string
  /** `:1.0`, or empty. */
  tag: string
  /** `@sha256:…`, or empty. */
  digest: string
}

/**
 * Every reference that a container runtime resolves to the same image, the given one first. They
 * vary the registry's case and default port, Docker Hub's names, `library/` and `:latest`, and omit
 * the digest, which pinning may have appended.
 *
 * A rule that matched one spelling only could be bypassed with another. Never throws; the result
 * for an invalid reference is unspecified.
 *
 * @example spellings('nginx') // ['nginx', 'nginx:latest', 'library/nginx', …,
 * 'docker.io/library/nginx:latest', …]
 */
export function spellings(text: string): string[] {
  const pieces = splitReference(text)
  const versions = listVersions(pieces)
  const all = [text]
  for (const name of listNames(pieces)) {
    for (const version of versions) {
      const spelled = `${name}${version}`
      if (!all.includes(spelled)) all.push(spelled)
    }
  }
  return all
}

/**
 * The given reference, then its trivial variants: the registry in lower case and without the
 * default port, with and without the digest.
 */
export function plainSpellings(text: string): string[] {
  const { host, path, tag, digest } = splitReference(text)
  const name = host === '' ? path : `${plainHost(host)}/${path}`
  return [...new Set([text, `${name}${tag}${digest}`, `${name}${tag}`])]
}

/** Splits as container runtimes do: a first component with a capital is also a registry. */
function splitReference(text: string): Pieces {
  const at = text.indexOf('@')
  const name = at < 0 ? text : text.slice(0, at)
  const digest = at < 0 ? '' : text.slice(at)
  const colon = name.lastIndexOf(':')
  const hasTag = colon > name.lastIndexOf('/')
  const base = hasTag ? name.slice(0, colon) : name
  const tag = hasTag ? name.slice(colon) : ''
  const slash = base.indexOf('/')
  const first = base.slice(0, Math.max(0, slash))
  const isHost = /[.:A-Z]/.test(first) || first === 'localhost'
  return isHost
    ? { host: first, path: base.slice(slash + 1), tag, digest }
    : { host: '', path: base, tag, digest }
}

function listNames({ host, path }: Pieces): string[] {
  const plain = plainHost(host)
  if (host !== '' && !DOCKER_HUB.includes(plain)) {
    const hosts = new Set([host, plain, `${plain}${plain.includes(':') ? '' : DEFAULT_PORT}`])
    return [...hosts].map((spelled) => `${spelled}/${path}`)
  }
  const short = path.startsWith(LIBRARY) ? path.slice(LIBRARY.length) : path
  const paths = short.includes('/') ? [path] : [short, `${LIBRARY}${short}`]
  return ['', ...DOCKER_HUB.map((hub) => `${hub}/`)].flatMap((prefix) =>
    paths.map((each) => `${prefix}${each}`),
  )
}

function listVersions({ tag, digest }: Pieces): string[] {
  const tags = tag === '' || tag === ':latest' ? ['', ':latest'] : [tag]
  return digest === '' ? tags : [`${tag}${digest}`, digest, ...tags]
}

function plainHost(host: string): string {
  const lower = host.toLowerCase()
  return lower.endsWith(DEFAULT_PORT) ? lower.slice(0, -DEFAULT_PORT.length) : lower
}
