import type { InjectedFailure } from '#cli/emulators/registry/failures.ts'
import { type CloudPlatform, createCloudKeys } from '#functions/adapters/kms/cloud.ts'
import { utf8 } from '#shared/bytes.ts'
import type { AzureLogin } from '#shared/deployment/config.ts'
import type { AzureKey } from '#shared/ports.ts'
import { AZURE_ENTRY, ENV, START, startInternet } from '../registry-credentials/setup.ts'

export const { provider: _, ...LOGIN } = AZURE_ENTRY
export const VAULT = 'shop.vault.azure.net'
export const KEY: AzureKey = { service: 'azure', origin: `https://${VAULT}`, name: 'release' }
export const NOW = START / 1000
export const MESSAGE = utf8('payload')
export const signal = () => new AbortController().signal

export async function start(
  azure: AzureLogin | null = LOGIN,
  platform: Partial<CloudPlatform> = {},
) {
  const internet = await startInternet()
  const now = () => internet.clock.now
  const own = { env: ENV, fetch: internet.fetch, now, ...platform }
  const port = createCloudKeys(azure ? { azure } : {}, own)
  const get = (key: Partial<AzureKey> = {}) =>
    outcomeOf(port.getPublicKey({ ...KEY, ...key }, signal()).then(({ version }) => version))
  return { ...internet, ...internet.clouds, now, port, get }
}

export function outcomeOf<T>(call: Promise<T>): Promise<T | string> {
  return call.catch(({ code, message }: Error & { code: string }) => `${code}: ${message}`)
}

export const answer = (status: number, body: unknown = {}): InjectedFailure => ({
  kind: 'status',
  status,
  body: JSON.stringify(body),
})
