import { describe, expect, onTestFinished, test } from 'vitest'
import { confirmPublishing } from '#cli/commands/sign/sigstore/instance.ts'
import type { Io } from '#cli/common/io.ts'
import { utf8 } from '#shared/bytes.ts'
import { recorder } from '#test/cli/harness.ts'
import { startTufMirror, TufRepository } from '#test/fakes/tuf.ts'
import { SIGN_SAYS } from '#test/sentences/signatures.ts'
import {
  actions,
  browser,
  CONFIG,
  config,
  KEY,
  refused,
  services,
  sign,
  useSigstore,
  withToken,
} from './sigstore.ts'
import { manifestsPut, write } from './world.ts'

useSigstore()

test('the services of a TUF repository are used, unless it was tampered with', async () => {
  const repository = new TufRepository()
  repository.publish({
    'signing_config.v0.2.json': utf8(JSON.stringify(config)),
    'trusted_root.json': utf8(JSON.stringify(services.sigstore.trustedRoot())),
  })
  const mirror = await startTufMirror(repository)
  onTestFinished(() => mirror.close())
  const flags = `${KEY} --mirror ${mirror.url} --root ${write('tuf.json', `${Buffer.from(repository.root)}`)}`
  expect((await sign(flags)).err).toContain(`entry 1 of ${services.url}`)
  const target = [...repository.files.keys()].find((name) => name.includes('signing_config'))!
  repository.files.set(target, repository.files.get(target)!.toReversed())
  expect(await sign(flags)).toEqual(refused(SIGN_SAYS.repositoryRefused))
  mirror.errors.set('timestamp.json', 503)
  expect(await sign(flags)).toEqual(refused('is unreachable'))
})

test('a service that is not in the trusted root lets nothing be pushed', async () => {
  const ran = await sign(`${CONFIG} --trusted-root ~/other-root.json`)
  expect(ran).toEqual(refused('does not verify under the trusted root'))
  expect(manifestsPut()).toEqual([])
})

describe('the identity', () => {
  test.each<[string, () => Partial<Io>, string]>([
    ['none', () => ({}), 'no --key, and no identity'],
    ['none in a workflow', () => ({ env: { GITHUB_ACTIONS: 'true' } }), 'id-token: write'],
    ['no JWT', () => ({ env: { SIGSTORE_ID_TOKEN: 'eyJ-secret' } }), 'is not a JWT'],
    ['an old token', () => withToken({ exp: 1 }), 'expired at 1970-01-01T00:00:01'],
    ["another runner's token", () => actions('eyJ-secret'), 'GitHub Actions at'],
  ])('with %s, Fulcio is not called and no token is shown', async (_, io, message) => {
    const ran = await sign(CONFIG, io())
    expect(ran).toEqual(refused(message))
    expect(ran.err).not.toContain('eyJ')
    expect(services.calls).toEqual([])
  })

  test.each([
    ['nonce', 'unexpected ID Token "nonce"'],
    ['code_challenge', 'the OIDC issuer at'],
    ['client_id', 'unexpected JWT "aud"'],
  ])('a login with another %s is refused', async (name, message) => {
    const { io, screen } = browser((url) => url.searchParams.set(name, 'another'))
    expect((await sign(CONFIG, io)).code).toBe(2)
    expect(screen.text).toContain(message)
    expect(screen.text).not.toContain('eyJ')
    expect(services.calls).toEqual([])
  })
})

test('a public log is not used without a confirmation', async () => {
  type Given = Parameters<typeof confirmPublishing>
  const publicServices: Partial<Given[1]> = { fulcio: 'https://fulcio.sigstore.dev', logs: [] }
  const asked = confirmPublishing(
    recorder().io,
    publicServices as Given[1],
    { command: 'sign' } as Given[2],
    {} as Given[3],
  )
  await expect(asked).rejects.toThrow(SIGN_SAYS.needsYes)
})
