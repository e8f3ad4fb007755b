import * as z from 'zod'
import { isMirror, normalizeMirror } from '#shared/signature/sigstore/mirror.ts'
import { checkList, file, formatted, HOST, type Issue, set } from './values.ts'

const MIRROR = formatted(
  'mirror',
  isMirror,
  'expected https://host[/path] without user, query or fragment (http:// only for localhost)',
)

const TRUSTED_ROOT = z.strictObject({
  mirror: MIRROR.exactOptional().describe(
    'Address of the TUF repository. Defaults to the public-good instance.',
  ),
  trustedRoot: file('trusted_root.json').describe(
    'File with the trusted root, relative to this one; `countersign trust` writes and refreshes it.',
  ),
  root: file('root.json')
    .exactOptional()
    .describe(
      'File with the initial TUF root of the mirror, relative to this one. Policies that name a TUF root must name the same one.',
    ),
})

export const TRUST = z.array(TRUSTED_ROOT).min(1).max(16).check(checkList(checkMirrors))

/** Finds two entries for one mirror. An absent one is the public-good instance. */
function checkMirrors(entries: unknown[]): Issue[] {
  const mirrors = entries.map((entry) => {
    const { mirror }: { mirror?: unknown } = Object(entry)
    return mirror === undefined || typeof mirror === 'string' ? normalizeMirror(mirror) : undefined
  })
  return mirrors.flatMap((mirror, index) => {
    const first = mirrors.indexOf(mirror)
    if (mirror === undefined || first === index) return []
    const message = `is for the same mirror as trust[${first}]: remove one of them`
    return [{ path: [index], message }]
  })
}

export const REVOCATION = z.strictObject({
  mode: z
    .enum(['skip', 'softfail', 'strict'])
    .default('strict')
    .describe(
      'skip: no check. softfail: reject revoked certificates. strict: also fail if the status is unknown. The policy annotation countersign.dev/notary-revocation overrides it.',
    ),
  allow: set(HOST)
    .min(1)
    .exactOptional()
    .describe(
      'Non-public hosts of OCSP responders and CRLs that may be contacted, over HTTP or HTTPS as the certificate says.',
    ),
})
