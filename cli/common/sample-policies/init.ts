import { listAttestors, renderAttestor } from './attestor.ts'
import { draftIdentity, type KeylessIdentity } from './identity.ts'
import { indent, renderSignerPolicy } from './signer-policy.ts'

/** The KMS key that a project without `--target` tells its user to create. */
export const SIGNING_KEY = 'awskms:///alias/image-signing'

export const GITHUB_ISSUER = 'https://token.actions.githubusercontent.com'

/** Whose signatures a policy trusts: a PEM public key, a key in KMS, or a keyless identity. */
export type Signer = { publicKey: string } | { kmsKey: string } | { identity: KeylessIdentity }

interface PolicyOptions {
  /** A PEM public key. Without one, the policy uses `kmsKey`. */
  publicKey?: string | undefined
  kmsKey?: string
  /** A keyless identity, which takes the place of a key. */
  identity?: KeylessIdentity
  /** The globs of the images that must be signed. */
  images?: readonly string[] | undefined
  action?: 'Audit' | 'Deny'
  attestor?: string
  /** How denial messages refer to the key. */
  keyName?: string
  /** Whether a default-deny policy stands beside this one. */
  hasDefaultDeny?: boolean
}

/** Renders the policy that requires a signature on every image. The defaults are those of `init`. */
export function renderPolicy({
  publicKey,
  kmsKey = SIGNING_KEY,
  identity,
  images,
  action = 'Audit',
  attestor = identity ? 'release' : 'project',
  keyName = identity ? nameIdentity(identity) : 'the key of this project',
  hasDefaultDeny = false,
}: PolicyOptions): string {
  const { lines, names } = identity
    ? renderKeyless(identity, attestor)
    : renderKey(publicKey, kmsKey, attestor)
  const list = names.map((name) => `attestors.${name}`).join(', ')
  const others = hasDefaultDeny
    ? 'Every other image is left to the default-deny policy.'
    : 'Every other image is admitted without a check.'
  const hint =
    images === undefined ? 'To limit the policy to your registry, use ghcr.io/your-org/*.' : others
  return renderSignerPolicy({
    comments: [
      `Every ${images === undefined ? '' : 'matching '}image of a Pod or workload, in a container or a volume, must be signed ${identity ? 'by' : 'with'} ${keyName}.`,
    ],
    name: 'signed-images',
    action,
    globs: images ?? ['*'],
    attestors: lines,
    conditions: [`verifyImageSignatures(image, [${list}]) == 0`],
    signer: keyName,
    hint,
  })
}

function renderKey(publicKey: string | undefined, kmsKey: string, name: string) {
  const cosign = `key:
  ${publicKey === undefined ? `kms: ${kmsKey}` : `data: |\n${indent(publicKey, 4)}`}
ctlog:
  # Check the key only, without a transparency log.
  insecureIgnoreTlog: true`
  return { lines: [`    - name: ${name}`, '      cosign:', indent(cosign, 8)], names: [name] }
}

function renderKeyless(identity: KeylessIdentity, name: string) {
  const drafts = draftIdentity(identity, name)
  return {
    lines: drafts.flatMap((each) => renderAttestor(each, { hasAliases: drafts.length === 1 })),
    names: drafts.flatMap(listAttestors).map((each) => each.name),
  }
}

function nameIdentity({ issuer }: KeylessIdentity): string {
  return issuer === GITHUB_ISSUER ? 'a trusted workflow' : 'a trusted identity'
}
