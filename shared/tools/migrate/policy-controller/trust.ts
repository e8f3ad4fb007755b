import type { Origin } from '../notes.ts'
import { failClosed, type RemoteRoot, type RootParts, type TrustRoot } from '../plan.ts'
import { isPublicSigstore } from '../signers.ts'

/** The fields of an authority that decide who must vouch for a signature. */
interface TrustFields {
  keyless?: { url?: string; trustRootRef?: string; insecureIgnoreSCT?: boolean }
  ctlog?: { url?: string; trustRootRef?: string }
  rfc3161timestamp?: { trustRootRef?: string }
  signatureFormat?: string
}

/** Trust settings of a cosign attestor. */
export interface AttestorTrust {
  fields: { tuf: object } | { trustedRoot: object } | Record<string, never>
  ignoresLog: boolean
}

/** The name of the TrustRoot for each list that is needed. An empty name is the public instance. */
type Sources = Partial<Record<keyof RootParts, string>>

const MISSING: Record<keyof RootParts, string> = {
  certificateAuthorities: 'certificate authority: add one',
  ctlogs: 'certificate log: add one, or set insecureIgnoreSCT',
  tlogs: 'transparency log: add one, or use rfc3161timestamp',
  timestampAuthorities: 'timestamp authority: add one',
}

const LISTS = Object.keys(MISSING) as (keyof RootParts)[]

/** Translates where an authority's certificates, log entries and timestamps must come from. */
export function translateTrust(
  authority: TrustFields,
  roots: ReadonlyMap<string, TrustRoot>,
  at: Origin,
): AttestorTrust | false {
  const { keyless, ctlog, rfc3161timestamp: stamp } = authority
  const isBundle = authority.signatureFormat === 'bundle'
  const own = keyless?.trustRootRef ?? ''
  if (isBundle && [ctlog, stamp].some((each) => each && (each.trustRootRef ?? '') !== own)) {
    return failClosed(at, 'policy-controller needs one trustRootRef for the whole bundle: set it')
  }
  const sources = findSources(authority)
  const unknown = [
    sources.certificateAuthorities === '' ? keyless?.url : undefined,
    sources.tlogs === '' ? ctlog?.url : undefined,
  ].find((url) => !isPublicSigstore(url))
  if (unknown !== undefined) {
    return failClosed(at, `${unknown} is not Sigstore's public instance: name its trustRootRef`)
  }
  const ignoresLog = sources.tlogs === undefined && sources.timestampAuthorities === undefined
  const names = [...new Set(Object.values(sources))]
  if (names.every((name) => name === '')) {
    if (sources.timestampAuthorities === undefined) return { fields: {}, ignoresLog }
    return failClosed(
      at,
      'policy-controller requires a timestamp in place of a log entry: remove rfc3161timestamp to require the entry',
    )
  }
  const parts = new Map<string, RootParts>()
  for (const name of names.filter(Boolean)) {
    const root = roots.get(name) ?? { error: 'is not in the input: add it' }
    if ('error' in root) return failClosed(at, `the TrustRoot ${name} ${root.error}`)
    if ('parts' in root) parts.set(name, root.parts)
    else if (names.length === 1) return { fields: remoteFields(root, sources, at), ignoresLog }
  }
  if (parts.size < names.length) {
    return failClosed(
      at,
      'this mixes a TUF repository with other trust, and an attestor has one trusted root: put all keys into trustedRoot.value',
    )
  }
  const root = composeRoot(sources, parts, isBundle, at)
  return root && { fields: { trustedRoot: { value: formatTrustedRoot(root) } }, ignoresLog }
}

/** A timestamp replaces the log entry. Outside of bundles, each part names its own TrustRoot. */
function findSources({ keyless, ctlog, rfc3161timestamp, signatureFormat }: TrustFields): Sources {
  const own = keyless?.trustRootRef ?? ''
  const certificates = keyless && {
    certificateAuthorities: own,
    ...(!keyless.insecureIgnoreSCT && { ctlogs: own }),
  }
  if (signatureFormat === 'bundle') {
    return { ...certificates, [rfc3161timestamp ? 'timestampAuthorities' : 'tlogs']: own }
  }
  const timestampAuthorities = rfc3161timestamp?.trustRootRef
  if (timestampAuthorities) return { ...certificates, timestampAuthorities }
  const isLogged = ctlog?.trustRootRef || ctlog?.url || (keyless && own === '')
  return { ...certificates, ...(isLogged && { tlogs: ctlog?.trustRootRef ?? '' }) }
}

/** A trusted root requires what it lists, so it gets only the lists that the authority needs. */
function composeRoot(
  sources: Sources,
  parts: ReadonlyMap<string, RootParts>,
  isBundle: boolean,
  at: Origin,
): RootParts | false {
  const take = (list: keyof RootParts, name = sources[list]) => parts.get(name ?? '')?.[list] ?? []
  const empty = LISTS.find((list) => sources[list] !== undefined && take(list).length === 0)
  if (empty) return failClosed(at, `the TrustRoot ${sources[empty]} has no ${MISSING[empty]}`)
  const names = [...parts.keys()].join(', ')
  at.report(
    'note',
    `keys were copied from the TrustRoot ${names}: change them here when you rotate`,
  )
  return {
    certificateAuthorities: take('certificateAuthorities'),
    tlogs: take('tlogs'),
    ctlogs: take('ctlogs'),
    // An entry of Rekor v2 has no time, so a bundle with one is dated by a timestamp.
    timestampAuthorities: take(
      'timestampAuthorities',
      isBundle ? sources.certificateAuthorities : undefined,
    ),
  }
}

function remoteFields({ mirror, root }: RemoteRoot, sources: Sources, at: Origin) {
  if (root !== undefined) {
    const trustedRoot = root.file.replace(/\.root\.json$/, '.json')
    const entry = JSON.stringify({ mirror, root: root.file, trustedRoot })
    at.report(
      'note',
      `copy ${root.file} to your project, add ${entry} to trust in the config, and run countersign trust`,
    )
  }
  const logs = [sources.tlogs && 'a transparency log', sources.ctlogs && 'a certificate log']
  if (root !== undefined && logs.some(Boolean)) {
    at.report(
      'note',
      `check that the trusted root of ${mirror} lists ${logs.filter(Boolean).join(' and ')}: if it lacks a kind of log, signatures are accepted without an entry in such a log`,
    )
  }
  if (sources.timestampAuthorities !== undefined) {
    at.report(
      'note',
      `if the trusted root of ${mirror} lists a transparency log, an entry there is required in place of the timestamp`,
    )
  }
  return { tuf: { mirror } }
}

function formatTrustedRoot(parts: RootParts): string {
  const mediaType = 'application/vnd.dev.sigstore.trustedroot+json;version=0.1'
  return `${JSON.stringify({ mediaType, ...parts }, null, 2)}\n`
}
