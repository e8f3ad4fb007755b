import { X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import { rootCertificates } from 'node:tls'
import { unbracket } from '#shared/ip.ts'
import { findBlocksOf } from '#shared/pem.ts'
import { adviseUpdate } from '#shared/tools/fleet/inspect/static-webhooks.ts'
import type { CalledAddress } from '../called.ts'

/**
 * Says why an API server that accepts the serving certificate would refuse the new one. Both texts
 * are the contents of a tls.crt. If the serving certificate is not for the host that is called, a
 * proxy must be terminating TLS, and nothing is reported.
 */
export function explainRefusedCertificate(
  { url, ca, source, cluster }: CalledAddress,
  texts: { before: string; after: string },
): string | undefined {
  const [before, after] = [parseCertificates(texts.before), parseCertificates(texts.after)]
  const [old, leaf] = [before[0], after[0]]
  const host = unbracket(url.hostname)
  // A file without a certificate is reported later, by the check's Pod.
  if (old === undefined || leaf === undefined || !isForHost(old, host)) return undefined
  if (!isForHost(leaf, host))
    return `the webhooks call ${host}, and the new certificate is not for that name. Issue a certificate that includes the name`
  const roots = parseCertificates(ca ?? rootCertificates.join('\n'))
  const [trustsOld, trustsNew] = [isTrusted(before, roots), isTrusted(after, roots)]
  const fix = `put both CAs into the file of webhooks.caFile, ${adviseUpdate(cluster)}, and then deploy`
  if (trustsOld && !trustsNew)
    return `the webhooks would not trust the new certificate: it is from another CA, or an intermediate certificate is missing or not valid now. To change the CA, ${fix}`
  // If the CA file was replaced together with the certificate, the API server still has the old CA.
  const isReplaced = !trustsOld && trustsNew && ca !== undefined
  if (source === 'config' && isReplaced)
    return `webhooks.caFile has only the CA of the new certificate, which static webhooks would not trust yet; give them both CAs first`
  if (source === 'unread' && (isReplaced || !hasSameIssuer(before, after, roots)))
    return `the new certificate is from another CA, and the webhooks could not be read to see whether they trust it`
  return undefined
}

function parseCertificates(text: string): X509Certificate[] {
  return findBlocksOf('CERTIFICATE', text).flatMap((block) => {
    try {
      return new X509Certificate(block.text)
    } catch {
      return []
    }
  })
}

/** API servers ignore the common name. */
function isForHost(leaf: X509Certificate, host: string): boolean {
  const options = { subject: 'never', partialWildcards: false } as const
  return (isIP(host) === 0 ? leaf.checkHost(host, options) : leaf.checkIP(host)) !== undefined
}

function isValidNow({ validFrom, validTo }: X509Certificate): boolean {
  return Date.parse(validFrom) <= Date.now() && Date.now() <= Date.parse(validTo)
}

/** As in Go, any certificate of the bundle ends a chain, even the server's own. */
function isTrusted(chain: readonly X509Certificate[], roots: readonly X509Certificate[]): boolean {
  const [first, ...others] = chain
  if (first === undefined || !isValidNow(first)) return false
  if (roots.some(({ fingerprint256 }) => fingerprint256 === first.fingerprint256)) return true
  const isIssuer = (each: X509Certificate) =>
    each.ca && isValidNow(each) && first.checkIssued(each) && first.verify(each.publicKey)
  return (
    roots.some(isIssuer) ||
    others.some(
      (next) =>
        isIssuer(next) && isTrusted([next, ...others.filter((each) => each !== next)], roots),
    )
  )
}

/** Whether one CA vouches for both chains, so that whoever trusts one of them trusts the other. */
function hasSameIssuer(
  before: readonly X509Certificate[],
  after: readonly X509Certificate[],
  roots: readonly X509Certificate[],
): boolean {
  return [...roots, ...before].some((ca) => isTrusted(before, [ca]) && isTrusted(after, [ca]))
}
