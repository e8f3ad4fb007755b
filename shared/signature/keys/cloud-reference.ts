import type { AzureKey, GoogleKey } from '../../ports.ts'

/** An `azurekms://HOST/KEY[/VERSION]` reference, before its host is checked. */
export type AzureReference = Omit<AzureKey, 'origin'> & { host: string }

/** As in cosign, the version may be empty. */
const AZURE = /^([^/]+)\/([A-Za-z0-9-]{1,127})(?:\/([a-z0-9]{0,64}))?$/

/** Vaults and managed HSMs in the public, Chinese and US government clouds. An HSM's replica has a region. */
const AZURE_HOST =
  /^[a-z0-9-]+\.(?:vault|(?:[a-z0-9]+\.)?managedhsm)\.(?:azure\.net|azure\.cn|usgovcloudapi\.net)$/

/** A project's ID may start with a domain: `example.com:shop`. */
const GOOGLE =
  /^(projects\/[a-z0-9][a-z0-9.:-]*\/locations\/[a-z0-9-]+\/keyRings\/[\w-]+\/cryptoKeys\/[\w-]+)(?:\/(?:cryptoKeyVersions|versions)\/([1-9][0-9]{0,18}))?$/

/** Parses what follows `azurekms://`. Undefined if it is malformed. */
export function parseAzureReference(rest: string): AzureReference | undefined {
  const [, host, name, version] = AZURE.exec(rest) ?? []
  if (host === undefined || name === undefined) return undefined
  return { service: 'azure', host, name, ...(version ? { version } : {}) }
}

/** True for a host of Azure Key Vault itself, given in lower case. */
export function isAzureHost(host: string): boolean {
  return AZURE_HOST.test(host)
}

/** Parses what follows `gcpkms://`. Undefined if it is malformed. */
export function parseGoogleReference(rest: string): GoogleKey | undefined {
  const [, name, version] = GOOGLE.exec(rest) ?? []
  if (name === undefined) return undefined
  return { service: 'google', name, ...(version ? { version } : {}) }
}
