import { beforeAll, describe, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { countersign } from '#test/cli/harness.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { byKey, byPolicy, folder, registry, release, useSignedImages } from './setup.ts'

useHeldTimers()
useSignedImages()

describe('verify with signatures in another repository', () => {
  const store = () => `${registry.host}/signatures`
  let digest: string
  beforeAll(async () => {
    const own = { url: registry.url, repository: 'apart' }
    const descriptor = await pushImage(own, { text: 'apart', tag: '1' })
    const target = { ...own, repository: 'signatures' }
    await signImage(target, { descriptor, reference: 'apart' }, [release], 'tag')
    digest = descriptor.digest
  })
  const run = (name: string, variable: string, ...args: string[]) =>
    countersign(
      [
        'verify',
        `${registry.host}/${name}`,
        '--plain-http',
        ...args.map((arg) => arg.replace('$', folder)),
      ],
      { env: { HOME: folder, COSIGN_REPOSITORY: variable } },
    )

  test('looks in COSIGN_REPOSITORY, and only there', async () => {
    expect((await run('apart:1', store(), ...byKey)).code).toBe(0)
    expect((await run('released:1', store(), ...byKey)).code).toBe(1)
    expect((await run('released:1', '', ...byKey)).code).toBe(0)
  })

  test('prefers --signature-repository', async () => {
    const flag = `--signature-repository=${store()}`
    expect((await run('apart:1', `${store()}-old`, ...byKey, flag)).code).toBe(0)
    expect((await run('apart:1', '', ...byPolicy, flag)).code).toBe(2)
  })

  test('does not call the repository of an image that is named by digest', async () => {
    registry.failures.add({ kind: 'down' }, { on: /\/apart\// })
    expect((await run(`apart@${digest}`, store(), ...byKey)).code).toBe(0)
  })

  test('refuses a repository with a tag', async () => {
    expect((await run('apart:1', `${store()}:1`, ...byKey)).code).toBe(2)
  })

  test('says that a policy does not heed the variable', async () => {
    const result = await run('double:1', store(), ...byPolicy)
    expect(result.code).toBe(0)
    expect(JSON.stringify(result)).toContain('COSIGN_REPOSITORY is ignored with a policy')
  })
})
