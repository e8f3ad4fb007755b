import { getPlace } from '#functions/adapters/kms/keys.ts'
import type { Config } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { KmsKey } from '#shared/ports.ts'
import { resolveKmsKey } from '#shared/signature/keys/kms-reference.ts'
import { formatArn, OWN, sortDistinct } from './arns.ts'
import type { Permission } from './types.ts'

/** The keys that a function asks AWS KMS for. Pinned keys and Vault's need no call. */
export function findFetchedKeys(references: readonly string[], { kms }: Config): KmsKey[] {
  const pinned = new Set(kms.pinned?.keys.map(getPlace))
  return references
    .flatMap((reference) => {
      try {
        return [resolveKmsKey(reference, kms)]
      } catch (thrown) {
        // A function sends nothing to AWS for a reference that does not resolve to a key there.
        if (thrown instanceof AdmissionError) return []
        throw thrown
      }
    })
    .filter((key) => !pinned.has(getPlace(key)))
}

/** The login that reads the policy bundle's key. A controller needs it even without audits. */
export function findBundleLogins({
  kms: { azure, google },
  policyBundle,
}: Config): Pick<Config['kms'], 'azure' | 'google'> {
  const reference = policyBundle && 'kms' in policyBundle.key ? policyBundle.key.kms : ''
  return {
    ...(azure && reference.startsWith('azurekms:') && { azure }),
    ...(google && reference.startsWith('gcpkms:') && { google }),
  }
}

/**
 * Allows the actions on these keys. IAM does not follow an alias in a resource, so aliases get a
 * statement for each account and region: with one for all, each alias would count in all of them.
 */
export function allowKeys(
  keys: readonly KmsKey[],
  grant: Pick<Permission, 'purpose' | 'actions' | 'conditions'>,
): Permission[] {
  const located = keys.map(locateKey)
  const direct = located.filter(({ alias }) => alias === undefined).map(({ resource }) => resource)
  const aliased = located.flatMap(({ resource, alias }) => (alias ? [{ resource, alias }] : []))
  return [
    ...(direct.length === 0 ? [] : [{ ...grant, resources: sortDistinct(direct) }]),
    ...sortDistinct(aliased.map(({ resource }) => resource)).map((scope) => ({
      ...grant,
      resources: [scope],
      aliases: sortDistinct(
        aliased.filter(({ resource }) => resource === scope).map(({ alias }) => alias),
      ),
    })),
  ]
}

function locateKey({ keyId, region }: KmsKey): { resource: string; alias?: string } {
  const [, prefix = formatArn('kms', region, OWN.account, ''), name = keyId] =
    /^(arn:.*:)([^:]+)$/.exec(keyId) ?? []
  if (name.startsWith('alias/')) return { resource: `${prefix}key/*`, alias: name }
  return { resource: `${prefix}key/${name.replace(/^key\//, '')}` }
}
