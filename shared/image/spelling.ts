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
 * vary the registry's case and port, Docker Hub's names, `library/` and `:latest`, and omit the
 * digest, which pinning may have appended.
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
 * The given reference, then its trivial variants: with the registry as `plainHost` writes it, with
 * and without the digest.
 */
export function plainSpellings(text: string): string[] {
  const { host, path, tag, digest } = splitReference(text)
  const name = host === '' ? path : `${plainHost(host)}/${path}`
  const numbered = host === '' ? text : withPlainPort(text)
  return [...new Set([text, numbered, `${name}${tag}${digest}`, `${name}${tag}`])]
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
    const hosts = new Set([
      host,
      withPlainPort(host),
      plain,
      `${plain}${plain.includes(':') ? '' : DEFAULT_PORT}`,
    ])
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

/**
 * Drops the leading zeros of a registry's port, which a container runtime reads as a number. The
 * text is `host:port`, with or without a path behind it.
 */
export function withPlainPort(text: string): string {
  return text.replace(/^([^/]*:)0+(?=(?:[1-9]\d*|0)(?:\/|$))/, '$1')
}

/** The same for a glob of images. Without a slash, the digits behind its colon are a tag. */
export function toPlainGlob(glob: string): string {
  return glob.includes('/') ? withPlainPort(glob) : glob
}

/** One spelling of `host[:port]`: in lower case, and without leading zeros or the default port. */
export function plainHost(host: string): string {
  const lower = withPlainPort(host.toLowerCase())
  return lower.endsWith(DEFAULT_PORT) ? lower.slice(0, -DEFAULT_PORT.length) : lower
}
