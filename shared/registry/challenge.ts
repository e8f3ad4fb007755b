/** One challenge of a `WWW-Authenticate` header. */
export interface Challenge {
  /** Lower case: `bearer`, `basic`. */
  scheme: string
  /** By lower-case name. The last of a repeated one counts, but all of `scope`, joined by spaces. */
  params: ReadonlyMap<string, string>
}

/** A header past this many characters is not read. Real ones have two hundred. */
const MAX_CHALLENGE_CHARS = 8192

/**
 * A scheme, or a parameter with its quoted or bare value. A bare value ends at a space or a comma,
 * except for the commas in a scope's `pull,push`.
 */
const PART =
  /([^\s,="]+)(?:[ \t]*=[ \t]*(?:"((?:[^"\\]|\\.)*)"|([^\s,"]*(?:,(?:pull|push|delete)\b)*)))?/gs

/**
 * The challenges of a `WWW-Authenticate` header in the order given. Registries bend RFC 9110
 * section 11.6.1, so it reads what it can, as other clients do. That is safe because a realm is
 * checked before it gets a credential.
 *
 * @example parseChallenges('Bearer realm="https://auth.example/token",service="registry"')
 */
export function parseChallenges(header: string): readonly Challenge[] {
  if (header.length > MAX_CHALLENGE_CHARS) return []
  const challenges: { scheme: string; params: Map<string, string> }[] = []
  for (const { 1: word = '', 2: quoted, 3: bare, index } of header.matchAll(PART)) {
    const name = word.toLowerCase()
    const value = quoted?.replace(/\\(.)/gs, '$1') ?? bare
    const params = challenges.at(-1)?.params
    if (value !== undefined) {
      const earlier = name === 'scope' ? params?.get(name) : undefined
      params?.set(name, earlier === undefined ? value : `${earlier} ${value}`)
    } else if (params === undefined || header.slice(0, index).trimEnd().endsWith(',')) {
      // Any other word is the rest of a bare value, as in `realm=Our Registry`.
      challenges.push({ scheme: name, params: new Map() })
    }
  }
  return challenges
}

/**
 * The scopes that a Bearer challenge names, as in `repository:shop/api:pull`. Actions that write
 * are left out, except `push` for a signer.
 */
export function listScopes(challenges: readonly Challenge[], mayPush = false): string[] {
  const named = challenges.find(({ scheme }) => scheme === 'bearer')?.params.get('scope') ?? ''
  const unwanted = ['', '*', 'delete', ...(mayPush ? [] : ['push'])]
  return named.split(' ').flatMap((scope) => {
    const end = scope.lastIndexOf(':') + 1
    const actions = scope.slice(end).split(',')
    const wanted = actions.filter((action) => !unwanted.includes(action))
    return wanted.length === 0 ? [] : scope.slice(0, end) + wanted.join(',')
  })
}

/** What a registry asks for: a login by one of these schemes. */
export interface Demand {
  challenges: readonly Challenge[]
  /** What a token needs besides the scope of the repository. */
  scopes: readonly string[]
}

/** True if the same login answers both. */
export function isSameDemand(one: Demand, other: Demand): boolean {
  const toKey = ({ challenges, scopes }: Demand) =>
    JSON.stringify([
      challenges.map(({ scheme, params }) =>
        // The realm of Basic is only a label, whereas that of Bearer names the token service.
        scheme === 'basic' ? scheme : [scheme, params.get('realm'), params.get('service')],
      ),
      scopes,
    ])
  return toKey(one) === toKey(other)
}
