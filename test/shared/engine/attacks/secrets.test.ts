import { describe, expect, test } from 'vitest'
import type { Live } from '#shared/engine/host-calls/types.ts'
import type { FetchPort } from '#shared/ports.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import { admit, NO_KMS, podWith, policyText } from '#test/fakes/world.ts'
import { useWorld, world } from './setup.ts'

useWorld()

describe('secrets', () => {
  const PASSWORD = 'p4ssw0rd-of-the-registry'
  const ISSUED = 't0ken-of-the-registry'

  /** A registry that repeats whatever it is told wherever it can. */
  const parrot: FetchPort = async (url, { headers }) => {
    const { authorization = '' } = Object.fromEntries(new Headers(headers))
    const { pathname } = new URL(url)
    if (pathname === '/token') {
      return Response.json({
        token: ISSUED,
        errors: [{ code: authorization, message: authorization }],
      })
    }
    if (authorization === '') {
      const challenge = 'Bearer realm="https://registry.example/token",service="registry"'
      return new Response(null, { status: 401, headers: { 'www-authenticate': challenge } })
    }
    if (pathname.includes('redirect')) {
      const location = `https://localhost/?authorization=${encodeURIComponent(authorization)}`
      return new Response(null, { status: 307, headers: { location } })
    }
    const status = Number(/[45]\d\d/.exec(pathname)?.[0] ?? 400)
    const errors = [{ code: authorization, message: `you sent ${authorization}` }]
    return Response.json(
      { errors },
      { status, headers: { 'www-authenticate': `Basic realm="${authorization}"` } },
    )
  }

  test.each(['400', '401', '403', '404', '418', '429', '500', '503', 'redirect'])(
    'no credential is shown if a registry answers %s and echoes the request',
    async (answer) => {
      const now = () => world.clock.now
      const credentials = async () =>
        ({ kind: 'basic', username: 'user', password: PASSWORD }) as const
      const live: Live = {
        registry: createRegistryClient({ fetch: parrot, now, credentials, random: () => 0 }),
        verifier: createVerifier({ now, kms: createKmsKeys({ port: NO_KMS, now }) }),
      }
      const engine = await world.engine([policyText(world.keys)], { live: async () => live })
      const { mutated, final, validated } = await admit(
        engine,
        podWith([`registry.example/app${answer}:1`]),
      )
      expect(validated.allowed).toBe(false)
      const said = JSON.stringify([mutated, final, validated])
      const basic = Buffer.from(`user:${PASSWORD}`).toString('base64')
      for (const secret of [PASSWORD, ISSUED, basic]) expect(said).not.toContain(secret)
    },
  )
})
