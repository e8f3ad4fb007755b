import type { Io } from '#cli/common/io.ts'
import { readSavedLogins, type SavedLogins } from '#cli/common/logins/saved-logins.ts'
import { readConfig } from '#cli/config/files.ts'
import { loadTrust, type TrustStore } from '#cli/config/trust/store.ts'
import { readText } from '#cli/files/read.ts'
import { resolveFrom } from '#cli/files/resolve.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import { ANY_REACH } from '#shared/policy/types.ts'
import type { KmsSettings } from '#shared/signature/keys/kms-reference.ts'
import { hasSignerFlags, type SignerOptions } from './signer-options.ts'

/** The options that say where keys and trust come from. */
export interface SettingOptions extends SignerOptions {
  config?: string
  policies?: string
  region?: string
  kmsEndpoint?: string[]
  vaultAddress?: string
  vaultMount?: string
  vaultNamespace?: string
}

/** Key service and trusted root settings. Options take precedence over the config. */
export interface Settings {
  kms: KmsSettings
  /** For the loader of policies. */
  policies: LoadOptions
  /** The same as the project has them, whatever the options say. */
  projectPolicies: LoadOptions
  notes: TrustStore['notes']
  config?: Config
  /** It is present with `config`. */
  logins?: SavedLogins
  /** The config's policy folder. */
  folder?: string
}

export async function loadSettings(options: SettingOptions, env: Io['env']): Promise<Settings> {
  const settings = await configured(options, env)
  // With a policy, ignore the variable, so that the result does not depend on the environment.
  const usual = hasSignerFlags(options) ? env.COUNTERSIGN_TRUSTED_ROOT : undefined
  const file = options.trustedRoot ?? usual
  if (!file) return settings
  const { text } = await readText(file, 'CONFIG_INVALID')
  const others = settings.policies.trustedRoot
  const trustedRoot = (mirror: string | undefined) =>
    mirror === undefined ? text : others?.(mirror)
  return { ...settings, policies: { ...settings.policies, trustedRoot } }
}

async function configured(options: SettingOptions, env: Io['env']): Promise<Settings> {
  const file = options.config
  if (file === undefined) {
    const trust = await loadTrust([], '', Date.now())
    const policies = { ...trust.options, exceptions: ANY_REACH }
    return {
      kms: kmsSettings(options, env),
      policies,
      projectPolicies: policies,
      notes: trust.notes,
    }
  }
  const { config, folder, trust, policyOptions } = await readConfig(file)
  const kms = { ...config.kms, ...kmsSettings(options, env, config.kms) }
  return {
    kms,
    policies: policyOptions,
    projectPolicies: policyOptions,
    notes: trust.notes,
    config,
    logins: await readSavedLogins({ config, file }, env),
    folder: resolveFrom(folder, config.policies),
  }
}

function kmsSettings(options: SettingOptions, env: Io['env'], config?: Config['kms']): KmsSettings {
  const region = options.region ?? config?.region ?? env.AWS_REGION ?? env.AWS_DEFAULT_REGION
  const address = options.vaultAddress ?? (config?.vault ? undefined : env.VAULT_ADDR)
  const mount = options.vaultMount
  const namespace = options.vaultNamespace ?? env.VAULT_NAMESPACE
  const vault = address === undefined ? undefined : { address, ...defined({ mount, namespace }) }
  const endpoints = options.kmsEndpoint ?? config?.endpoints ?? []
  return { endpoints, ...defined({ region, vault }) }
}

/** Drops the members that are undefined. */
export function defined<T extends object>(
  fields: T,
): { [K in keyof T]?: Exclude<T[K], undefined> } {
  const entries = Object.entries(fields).filter(([, value]) => value !== undefined)
  // Object.fromEntries loses the key types.
  return Object.fromEntries(entries) as { [K in keyof T]?: Exclude<T[K], undefined> }
}
