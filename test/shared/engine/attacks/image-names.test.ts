import { describe, expect, test } from 'vitest'
import type { Live } from '#shared/engine/host-calls/types.ts'
import type { FetchPort } from '#shared/ports.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import { withoutSummaries } from '#test/fakes/denial.ts'
import { admit, callFor, NO_KMS, podWith, policyText, requestFor } from '#test/fakes/world.ts'
import { knowing, useWorld, world } from './setup.ts'

useWorld()

const D = `@sha256:${'a'.repeat(64)}`
const reference = (kind: 'glob' | 'expression', text: string) => ({
  name: text,
  spec: `  matchImageReferences:\n    - ${kind}: >-\n        ${text}`,
})
const glob = (text: string) => reference('glob', text)
const expression = (text: string) => reference('expression', text)

async function isAllowed(rule: { spec: string }, image: string): Promise<boolean> {
  const engine = await world.engine(
    [policyText(world.keys, { spec: rule.spec })],
    knowing(() => 'no'),
  )
  return (await engine.validate(requestFor(podWith([image])), callFor())).allowed
}

describe('another spelling of an image', () => {
  test.each([
    { rule: glob('ghcr.io/acme/*'), image: `GHCR.IO/acme/app:1${D}` },
    { rule: glob('ghcr.io/acme/*'), image: `ghcr.io:443/acme/app:1${D}` },
    { rule: glob('ghcr.io/acme/*'), image: `Ghcr.Io:443/acme/app:1${D}` },
    { rule: glob('ghcr.io:443/acme/*'), image: `ghcr.io/acme/app:1${D}` },
    { rule: glob('ghcr.io/acme/*'), image: `ghcr.io:0443/acme/app:1${D}` },
    { rule: glob('ghcr.io/acme/*'), image: `ghcr.io:000000443/acme/app:1${D}` },
    { rule: glob('ghcr.io:5000/*'), image: `ghcr.io:05000/acme/app:1${D}` },
    { rule: glob('ghcr.io:05000/*'), image: `ghcr.io:5000/acme/app:1${D}` },
    { rule: glob('docker.io/*'), image: `docker.io:0443/org/app:1${D}` },
    { rule: glob('nginx:01'), image: `nginx:01${D}` },
    { rule: expression('ref.startsWith("ghcr.io/")'), image: `ghcr.io:0443/acme/app:1${D}` },
    { rule: expression('ref.startsWith("ghcr.io:443/")'), image: `ghcr.io:0443/acme/app:1${D}` },
    { rule: glob('ghcr.io/acme/app:latest'), image: `ghcr.io/acme/app${D}` },
    { rule: glob('ghcr.io/acme/app:1'), image: `ghcr.io/acme/app:1${D}` },
    { rule: glob('docker.io/*'), image: `nginx:1${D}` },
    { rule: glob('docker.io/*'), image: `org/app:1${D}` },
    { rule: glob('docker.io/nginx*'), image: `library/nginx:1${D}` },
    { rule: glob('docker.io/*'), image: `index.docker.io/org/app:1${D}` },
    { rule: glob('docker.io/*'), image: `registry-1.docker.io/org/app:1${D}` },
    { rule: glob('docker.io/*'), image: `registry.hub.docker.com/org/app:1${D}` },
    { rule: glob('docker.io/*'), image: `docker.io:443/org/app:1${D}` },
    { rule: glob('docker.io/*'), image: `org/app@sha512:${'a'.repeat(128)}` },
    { rule: glob('ghcr.io/*'), image: `GHCR.IO/acme/app@sha512:${'a'.repeat(128)}` },
    { rule: glob('ghcr.io/*'), image: `ghcr.io/acme/app@sha256:${'A'.repeat(64)}` },
    { rule: glob('ghcr.io/*'), image: `ghcr.io/acme/app${D}${D}` },
    { rule: glob('ghcr.io/*'), image: `ghcr.io/${'a'.repeat(900)}:1${D}` },
    { rule: glob('ghcr.io/*'), image: `quay.io/${'a'.repeat(900)}:1${D}` },
    { rule: glob('org/*'), image: `docker.io/org/app:1${D}` },
    { rule: glob('nginx:*'), image: `docker.io/library/nginx:1${D}` },
    { rule: glob('nginx:latest'), image: `library/nginx:latest${D}` },
    { rule: expression('ref.startsWith("ghcr.io/")'), image: `GHCR.IO/acme/app:1${D}` },
    { rule: expression('ref.startsWith("ghcr.io/")'), image: `ghcr.io:443/acme/app:1${D}` },
    {
      rule: expression('parseImageReference(ref).registry() == "ghcr.io"'),
      image: `Ghcr.io:443/acme/app:1${D}`,
    },
    {
      rule: expression('parseImageReference(ref).registry() == "index.docker.io"'),
      image: `org/app:1${D}`,
    },
    { rule: expression('ref == "ghcr.io/acme/app:1"'), image: `ghcr.io/acme/app:1${D}` },
    { rule: expression('ref.endsWith("/app")'), image: `ghcr.io/acme/app${D}` },
    { rule: expression('!ref.startsWith("quay.io/")'), image: `QUAY.IO/acme/app:1${D}` },
  ])('is still matched and denied: $image under $rule.name', async ({ rule, image }) => {
    expect(await isAllowed(rule, image)).toBe(false)
  })

  test.each([
    { rule: glob('ghcr.io/acme/*'), image: `ghcr.io/other/app:1${D}` },
    { rule: glob('ghcr.io/acme/app:1'), image: `ghcr.io/acme/app:2${D}` },
    { rule: glob('ghcr.io/acme/app:latest'), image: `ghcr.io/acme/app:1${D}` },
    { rule: glob('docker.io/*'), image: `ghcr.io/org/app:1${D}` },
    { rule: glob('docker.io/*'), image: `docker.io.example/org/app:1${D}` },
    { rule: glob('library/*'), image: `ghcr.io/library/app:1${D}` },
    { rule: glob('ghcr.io/*'), image: `ghcr.io:8443/org/app:1${D}` },
    { rule: glob('ghcr.io/*'), image: `ghcr.io:4430/org/app:1${D}` },
    { rule: glob('nginx:1'), image: `nginx:01${D}` },
    { rule: expression('!ref.startsWith("quay.io/")'), image: `quay.io/acme/app:1${D}` },
    { rule: expression('!ref.startsWith("docker.io/")'), image: `docker.io/library/app:1${D}` },
  ])('is admitted if it names another image: $image under $rule.name', async ({ rule, image }) => {
    expect(await isAllowed(rule, image)).toBe(true)
  })

  test.each([
    ['a leading zero in its port', 'spelling/zero', ':0'],
    ['a repository of one letter', 'r', ':'],
  ])('with %s is verified and pinned', async (_, repository, colon) => {
    const signed = await world.push(repository, ['release'])
    const engine = await world.engine([policyText(world.keys)])
    const { final, validated } = await admit(engine, podWith([signed.tagged.replace(':', colon)]))
    expect(validated.allowed).toBe(true)
    expect(final.spec).toMatchObject({ containers: [{ image: signed.pinned.replace(':', colon) }] })
  })

  test('that pinning has made is still matched by a policy that names the tag', async () => {
    const unsigned = await world.push('spelling/unsigned', [])
    for (const rule of [glob(unsigned.tagged), expression(`ref == "${unsigned.tagged}"`)]) {
      const engine = await world.engine([policyText(world.keys, { spec: rule.spec })])
      const { final, validated } = await admit(engine, podWith([unsigned.tagged]))
      expect(final.spec).toMatchObject({ containers: [{ image: unsigned.pinned }] })
      expect(withoutSummaries(validated.status?.message)).toBe(
        'Policy signed failed: every image must be signed',
      )
    }
  })
})

describe('hosts that an image may name', () => {
  test.each([
    'localhost/app',
    'localhost:8080/app',
    '127.0.0.1/app',
    '169.254.169.254/app',
    '[::1]/app',
    '[fd00:ec2::254]/app',
    '2130706433.:443/app',
    '0x7f.1/app',
    'metadata.google.internal/app',
    'kubernetes.default.svc/app',
    'kubernetes.default.svc.cluster.local/app',
    'registry:5000/app',
    'user:secret@registry.example/app',
    'registry.example#/app',
    'registry.example?x=/app',
    'registry.example\\@evil.example/app',
    'registry.example/../../app',
    'registry.example/%2e%2e/app',
  ])('the image %s is denied without a call', async (name) => {
    const asked: string[] = []
    const fetch: FetchPort = async (url) => {
      asked.push(url)
      return new Response(null, { status: 404 })
    }
    const now = () => world.clock.now
    const live: Live = {
      registry: createRegistryClient({ fetch, now, credentials: async () => undefined }),
      verifier: createVerifier({ now, kms: createKmsKeys({ port: NO_KMS, now }) }),
    }
    const engine = await world.engine([policyText(world.keys)], { live: async () => live })
    for (const image of [`${name}:1`, `${name}@sha256:${'a'.repeat(64)}`]) {
      const { validated } = await admit(engine, podWith([image]))
      expect(validated.allowed).toBe(false)
    }
    expect(asked).toEqual([])
  })
})
