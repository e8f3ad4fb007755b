import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { countersign } from '#test/cli/harness.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { byKey, digests, folder, kms, registry, release, useSignedImages, verify } from './setup.ts'

useHeldTimers()
useSignedImages()

describe('verify', () => {
  test('while KMS is down nobody can tell, which is not a yes', async () => {
    const { host } = new URL(kms.url)
    kms.fail({ kind: 'down' })
    const key = [
      '--key',
      `awskms://${host}/alias/release`,
      '--kms-endpoint',
      kms.url,
      '--region',
      kms.region,
    ]
    const { code, out } = await verify('kms', ...key, '--output', 'json')
    kms.fail(undefined)
    expect(code).toBe(1)
    expect(JSON.parse(out)).toMatchObject({
      verdict: 'inconclusive',
      attestors: [{ status: 'inconclusive', detail: expect.stringMatching(/^KMS_UNAVAILABLE: /) }],
    })
  })

  test.each([
    { name: 'is down', error: { kind: 'down' } as const, says: /connection failed \([A-Z_]+\)/ },
    {
      name: 'serves other bytes',
      error: { kind: 'wrong-bytes' } as const,
      says: /hashes to|digest/,
    },
  ])('while the registry $name nobody can tell', async ({ error, says }) => {
    registry.failures.add(error)
    const ran = await countersign(
      [
        'verify',
        `${registry.host}/released@${digests.released}`,
        '--plain-http',
        '--key',
        path.join(folder, 'release.pub'),
        '--output',
        'json',
      ],
      { env: { HOME: folder } },
    )
    expect(ran.code).toBe(1)
    const findings = JSON.parse(ran.out)
    expect(findings.verdict).toBe('inconclusive')
    expect(findings.reason).toMatch(says)
  })

  test('an image that is not there', async () => {
    const { code, out } = await verify('nothing', ...byKey)
    expect(code).toBe(1)
    expect(out).toMatch(/\ncould not tell: .*nothing/)
  })

  test('a registry without TLS that is taken for one with it', async () => {
    const image = `${registry.host}/released@${digests.released}`
    const key = path.join(folder, 'release.pub')
    const { code, out } = await countersign(['verify', image, '--key', key], { env: {} })
    expect(code).toBe(1)
    expect(out).toMatch(/; a registry without TLS needs --plain-http\n$/)
  })

  test('logs in with docker’s config, and only where it says so', async () => {
    const guarded = await startRegistry({
      auth: { kind: 'basic', username: 'ada', password: 'secret-word' },
    })
    const target = {
      url: guarded.url,
      repository: 'private',
      login: { username: 'ada', password: 'secret-word' },
    }
    const descriptor = await pushImage(target, { text: 'private', tag: '1' })
    await signImage(target, { descriptor, reference: 'private' }, [release], 'tag')
    const config = path.join(folder, 'docker')
    const auth = btoa('ada:secret-word')
    await mkdir(config, { recursive: true })
    const args = [
      'verify',
      `${guarded.host}/private:1`,
      '--plain-http',
      '--key',
      path.join(folder, 'release.pub'),
    ]
    const anonymous = await countersign(args, { env: { DOCKER_CONFIG: config } })
    await writeFile(
      path.join(config, 'config.json'),
      JSON.stringify({ auths: { [guarded.host]: { auth }, 'ghcr.io': {} }, credsStore: 'desktop' }),
    )
    const known = await countersign(args, { env: { DOCKER_CONFIG: config, PATH: config } })
    const login = JSON.stringify({ Username: atob(auth).split(':')[0], Secret: 'secret-word' })
    const helper = `#!/bin/sh\nread -r server\necho '${login}'\n`
    await writeFile(path.join(config, 'docker-credential-own'), helper, { mode: 0o700 })
    await writeFile(path.join(config, 'config.json'), JSON.stringify({ credsStore: 'own' }))
    const helped = await countersign(args, { env: { DOCKER_CONFIG: config, PATH: config } })
    await guarded.close()
    expect(anonymous.code).toBe(1)
    expect(known).toMatchObject({
      code: 0,
      err: `countersign verify: docker-credential-desktop, asked for ${guarded.host}, is not on the PATH\n`,
    })
    expect(helped).toMatchObject({ code: 0, err: '' })
    expect(known.out + known.err + anonymous.out + anonymous.err).not.toContain('secret-word')
  })

  test('talks HTTPS unless told otherwise', async () => {
    const { code, out } = await countersign(
      ['verify', `${registry.host}/released:1`, '--key', path.join(folder, 'release.pub')],
      { env: { HOME: folder } },
    )
    expect(code).toBe(1)
    expect(out).toMatch(/\ncould not tell: /)
  })
})
