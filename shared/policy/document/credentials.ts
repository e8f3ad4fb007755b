import { CREDENTIAL_PROVIDERS, type CredentialNames } from '../../registry/types.ts'
import {
  type Diagnostics,
  defaulted,
  flag,
  listOf,
  nonBlank,
  object,
  oneOf,
  type Path,
} from './shape.ts'

/** The registry settings in the operator's config that policies may refer to. */
export interface KnownRegistries extends CredentialNames {
  /** Registries without TLS. */
  plainHttp: readonly string[]
}

const insecure = 'allowInsecureRegistry'

/** `spec.credentials`. */
export const credentials = object({
  [insecure]: defaulted(flag, () => false),
  providers: defaulted(listOf(oneOf(...CREDENTIAL_PROVIDERS)), () => []),
  secrets: defaulted(listOf(nonBlank), () => []),
})

/** Parsed `spec.credentials`. */
export type CredentialFields = NonNullable<ReturnType<typeof credentials>>

/** The distinct names in `spec.credentials`. As in Kyverno, naming none means `default`. */
export function credentialNames({ providers, secrets }: CredentialFields): CredentialNames {
  const isEmpty = providers.length + secrets.length === 0
  return {
    secrets: [...new Set(secrets)],
    providers: isEmpty ? ['default'] : [...new Set(providers)],
  }
}

/**
 * Adds an error for each name that the config lacks. Kyverno skips a missing Secret, and the failed
 * login then makes the image look unsigned.
 */
export function checkCredentials(
  fields: CredentialFields,
  path: Path,
  known: KnownRegistries,
  errors: Diagnostics,
): void {
  checkSecrets(fields.secrets, [...path, 'secrets'], known, errors)
  for (const [index, provider] of fields.providers.entries()) {
    if (known.providers.includes(provider)) continue
    const entry =
      provider === 'default'
        ? 'an entry with a docker config or a host'
        : `an entry with provider: ${provider}`
    const message = `Not found: "${provider}": registries.credentials of the config needs ${entry}`
    errors.add([...path, 'providers', index], message)
  }
  if (fields[insecure] && known.plainHttp.length === 0) {
    const message =
      'Forbidden: registries without TLS are allowed by name only, in registries.plainHttp of the config'
    errors.add([...path, insecure], message)
  }
}

/** Adds an error for each Secret that the config does not have. */
export function checkSecrets(
  names: readonly string[],
  path: Path,
  known: Pick<KnownRegistries, 'secrets'>,
  errors: Diagnostics,
): void {
  for (const [index, name] of names.entries()) {
    if (known.secrets.includes(name)) continue
    const message = `Not found: ${JSON.stringify(name)}: Secrets are not read from a cluster; registries.secrets of the config needs an entry of this name`
    errors.add([...path, index], message)
  }
}
