import type { ClusterConfig, Config } from '#shared/deployment/config.ts'
import type { Diagnostic } from '#shared/errors.ts'
import { createRouteFinder, type MirrorRule, parsePrefix } from '#shared/registry/mirrors/rules.ts'

/**
 * Much-used official images of Docker Hub. Any other `docker.io/NAME` is more likely a publisher,
 * such as `docker.io/bitnami`, and only Docker Hub could tell.
 */
const OFFICIAL_IMAGE =
  /^(alpine|busybox|debian|golang|haproxy|httpd|mariadb|memcached|mongo|mysql|nginx|node|postgres|python|rabbitmq|redis|ubuntu)$/

/**
 * Warnings about a valid config: clusters that are in audit mode, have expired, share a token or
 * have pull secrets that image reviews cannot use, and mirrors that will not do what is meant.
 */
export function getConfigWarnings({ clusters, registries }: Config, now: number): Diagnostic[] {
  return [
    ...auditNotes(clusters),
    ...expiryNotes(clusters, now),
    ...tokenNotes(clusters),
    ...pullSecretNotes(clusters),
    ...officialImageNotes(registries.mirrors ?? []),
    ...askOriginNotes(registries.mirrors ?? [], clusters),
  ]
}

function officialImageNotes(mirrors: readonly MirrorRule[]): Diagnostic[] {
  const findRoute = createRouteFinder(mirrors)
  return mirrors.flatMap(({ origin }, index) => {
    const { host, path } = parsePrefix(origin)
    const name = path.join('/')
    if (host !== parsePrefix('docker.io').host || !OFFICIAL_IMAGE.test(name)) return []
    if (findRoute({ host, repository: `library/${name}` }) !== undefined) return []
    const message = `matches the images below ${origin}/, but not the official image ${name}: for that, write docker.io/library/${name}`
    return [{ path: `registries.mirrors[${index}].origin`, message }]
  })
}

function askOriginNotes(
  mirrors: readonly MirrorRule[],
  clusters: readonly ClusterConfig[],
): Diagnostic[] {
  return mirrors.flatMap(({ origin, askOrigin }, index) =>
    clusters.flatMap(({ name, mode }) => {
      if (askOrigin !== false || mode !== 'audit') return []
      const message = `cluster ${name} has mode: audit, which leaves tags unpinned. Only ${origin} may resolve those tags, and askOrigin: false forbids calling it, so the images are inconclusive. Name images by digest, or remove one of the two settings`
      return [{ path: `registries.mirrors[${index}].askOrigin`, message }]
    }),
  )
}

function pullSecretNotes(clusters: readonly ClusterConfig[]): Diagnostic[] {
  return clusters.flatMap(({ pullSecrets, imageReview }, index) => {
    const message =
      'an ImageReview names no pull secrets, so ImagePolicyWebhook denies the images that need one: add a login to registries.credentials'
    return pullSecrets && imageReview ? [{ path: `clusters[${index}].imageReview`, message }] : []
  })
}

function auditNotes(clusters: readonly ClusterConfig[]): Diagnostic[] {
  return clusters.flatMap(({ name, mode }, index) => {
    const message = `cluster ${name} is in audit mode: denials become warnings and audit annotations`
    return mode === 'audit' ? [{ path: `clusters[${index}].mode`, message }] : []
  })
}

function expiryNotes(clusters: readonly ClusterConfig[], now: number): Diagnostic[] {
  return clusters.flatMap(({ name, notAfter }, index) => {
    if (notAfter === undefined || Date.parse(notAfter) > now) return []
    const message = `access for cluster ${name} expired at ${notAfter}: remove the cluster, or extend notAfter`
    return [{ path: `clusters[${index}].notAfter`, message }]
  })
}

/** Finds tokens shared between clusters, as after copying a block. Each could pose as the other. */
function tokenNotes(clusters: readonly ClusterConfig[]): Diagnostic[] {
  const first = new Map<string, { name: string; path: string }>()
  return clusters.flatMap(({ name, tokens }, index) =>
    tokens.flatMap((hash, at) => {
      const path = `clusters[${index}].tokens[${at}]`
      const other = first.get(hash)
      if (other === undefined) first.set(hash, { name, path })
      if (other === undefined || other.name === name) return []
      const message = `is also a token of cluster ${other.name} (${other.path}), so either cluster can impersonate the other; replace it with \`countersign tokens rotate\``
      return [{ path, message }]
    }),
  )
}
