import { pushImage } from '#cli/emulators/publish/image.ts'
import type { RegistryAuth } from '#cli/emulators/registry/auth.ts'
import type { LocalRegistry } from '#cli/emulators/registry/server.ts'
import type { CredentialsPort, RegistryCredential } from '#shared/ports.ts'
import type { RegistryClient } from '#shared/registry/types.ts'
import { app, codeOf, never, start, target } from '../setup.ts'

export const login = { username: 'user', password: 'p:ä-s3cr3t' }
export const basic = { kind: 'basic', ...login } satisfies RegistryCredential
export const basicHeader = `Basic ${Buffer.from('user:p:ä-s3cr3t').toString('base64')}`

/** The credential for one registry and no other. */
export function only(registry: LocalRegistry, credential: RegistryCredential): CredentialsPort {
  return async (host) => (host === registry.host ? credential : undefined)
}

/** A registry with one image `app:v1`, its record empty. */
export async function registryWith(auth: RegistryAuth): Promise<LocalRegistry> {
  const registry = await start({ auth })
  await pushImage(target(registry, login), { text: 'one', tag: 'v1' })
  registry.requests.length = 0
  return registry
}

/** The Authorization header of every request to a registry. */
export function authorizations(registry: LocalRegistry): (string | undefined)[] {
  return registry.requests.map(({ headers }) => headers.authorization)
}

export async function pull(pulling: RegistryClient, registry: LocalRegistry): Promise<string> {
  return codeOf(pulling.session(never()).manifest(app(registry), 'v1'))
}

/** A registry that answers everything with this challenge. */
export async function challenging(challenge: string | undefined): Promise<LocalRegistry> {
  const registry = await start()
  const headers: Record<string, string> =
    challenge === undefined ? {} : { 'www-authenticate': challenge }
  registry.failures.add({ kind: 'status', status: 401, headers }, { on: /\/v2\// })
  return registry
}
