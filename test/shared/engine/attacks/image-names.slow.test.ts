import { describe, expect, test } from 'vitest'
import { admit, callFor, podWith, policyText, requestFor } from '#test/fakes/world.ts'
import { D, expression, glob } from './image-names-setup.ts'
import { knowing, useWorld, world } from './setup.ts'

useWorld()

describe('another spelling of an image', () => {
  test.each([
    { rule: glob('ghcr.io/acme/*'), image: `ghcr.io/other/app:1${D}` },
    { rule: glob('ghcr.io/acme/app:1'), image: `ghcr.io/acme/app:2${D}` },
    { rule: glob('ghcr.io/acme/app'), image: `ghcr.io/acme/app:1${D}` },
    { rule: glob('docker.io/*'), image: `ghcr.io/org/app:1${D}` },
    { rule: glob('docker.io/*'), image: `docker.io.example/org/app:1${D}` },
    { rule: glob('library/*'), image: `ghcr.io/library/app:1${D}` },
    { rule: glob('ghcr.io/*'), image: `ghcr.io:8443/org/app:1${D}` },
    { rule: glob('ghcr.io/*'), image: `ghcr.io:4430/org/app:1${D}` },
    { rule: glob('nginx:1'), image: `nginx:01${D}` },
    { rule: expression('!ref.startsWith("quay.io/")'), image: `quay.io/acme/app:1${D}` },
    { rule: expression('!ref.startsWith("docker.io/")'), image: `docker.io/library/app:1${D}` },
  ])('is admitted if it names another image: $image under $rule.name', async ({ rule, image }) => {
    const engine = await world.engine(
      [policyText(world.keys, { spec: rule.spec })],
      knowing(() => 'no'),
    )
    const validated = await engine.validate(requestFor(podWith([image])), callFor())
    expect(validated.allowed).toBe(true)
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
})
