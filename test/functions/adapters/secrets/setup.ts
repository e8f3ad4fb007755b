import { onTestFinished } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import type { RegistryAuth } from '#cli/emulators/registry/auth.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { applyPatch } from '#shared/admission/patch.ts'
import type { Phase } from '#shared/admission/response.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { minimal } from '#test/cli/config/parse-setup.ts'
import { TOKEN } from '#test/contract/deploy.ts'
import { hashOf, pod, review } from '#test/fakes/review.ts'
import { createWorld, policyText } from '#test/fakes/world.ts'

export const sealingSecret = (letter: string) => btoa(letter.repeat(32))

/** Sends a review to one phase, and returns the text of the response. */
export type Send = (phase: Phase, path: string, body: string) => Promise<string>

export interface StoredProject {
  deployment: Deployment
  /** The registry's login. A test rotates it by assigning a password. */
  login: { password: string }
  /** Sends a Pod with a signed image through both phases: `admitted`, or the denial. */
  admit(send: Send): Promise<string>
}

/**
 * A deployment whose sealing secrets are in the secret `seal`, and whose registry password is in
 * the parameter `/registry/password`. Validate admits nothing without a seal.
 */
export async function createStoredProject(
  kind: RegistryAuth['kind'] = 'basic',
): Promise<StoredProject> {
  const world = await createWorld()
  const login = { kind, username: 'robot', password: 's3cr3t-1', expiresIn: 0 }
  const registry = await startRegistry({ auth: login })
  for (const each of [world, registry]) onTestFinished(() => each.close())
  await world.push('app', ['release'])
  for (const [name, found] of world.registry.repositories) registry.repositories.set(name, found)
  const { host } = registry
  const config = parseConfig({
    ...minimal,
    outcomes: {
      onMissing: 'deny',
      key: {
        secrets: [
          { id: 'a', env: 'FIRST' },
          { id: 'b', env: 'SECOND' },
        ],
      },
    },
    registries: {
      plainHttp: [host],
      tagCacheSeconds: 0,
      credentials: [
        { host, usernameEnv: 'ROBOT', passwordEnv: 'PASSWORD' },
        { host: 'other.shop.test', usernameEnv: 'ROBOT', passwordEnv: 'OTHER' },
      ],
    },
    clusters: [{ name: 'prod', tokens: [hashOf(TOKEN)] }],
    secrets: {
      variables: {
        FIRST: { secretsManager: 'seal', key: 'first' },
        SECOND: { secretsManager: 'seal', key: 'second' },
        ROBOT: { parameter: '/registry/user' },
        PASSWORD: { parameter: '/registry/password' },
        OTHER: { parameter: '/other/password' },
      },
    },
  })
  const spec = `  matchImageReferences: [{ glob: "${host}/*" }]`
  return {
    deployment: await createDeployment(
      config,
      await world.load([policyText(world.keys, { spec })]),
    ),
    login,
    async admit(send) {
      const ask = async (phase: Phase, object: object) => {
        const path = `/v1/prod/${TOKEN}/ivpol/${phase}?timeout=30s`
        return JSON.parse(await send(phase, path, JSON.stringify(review({ object })))).response
      }
      const object = pod(`${host}/app:1.0`)
      const { patch = btoa('[]') } = await ask('mutate', object)
      const { allowed, status } = await ask('validate', applyPatch(object, JSON.parse(atob(patch))))
      return allowed ? 'admitted' : status.message
    },
  }
}

/** What that project needs in the store, by name. */
export const STORED = {
  seal: JSON.stringify({ first: sealingSecret('a'), second: sealingSecret('b') }),
  '/registry/user': 'robot',
  '/registry/password': 's3cr3t-1',
}
