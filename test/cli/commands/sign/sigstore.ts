import { afterAll, afterEach, beforeAll, expect } from 'vitest'
import type { Io } from '#cli/common/io.ts'
import { LocalSigstore } from '#cli/emulators/sigstore/authority.ts'
import { generatePair } from '#cli/emulators/sigstore/keys.ts'
import { EMAIL, type OidcIssuer, RUNNER_TOKEN, startIssuer } from '#test/fakes/oidc.ts'
import {
  type SigningServices,
  signingConfigOf,
  startSigningServices,
  TIMESTAMP,
} from '#test/fakes/signing-services.ts'
import { folder, newImage, run, useWorld, write, writeKey } from './world.ts'

export let issuer: OidcIssuer
export let services: SigningServices
export let config: object
export let identity: string
export const CONFIG = '--signing-config ~/services.json'
export const KEY = '--key ~/release.key'

/** Starts an issuer and the signing services for the tests of a file. */
export function useSigstore(): void {
  useWorld()
  beforeAll(async () => {
    issuer = await startIssuer()
    services = await startSigningServices(issuer)
    const { url, sigstore } = services
    const logs = [
      [url, 1],
      [url, 2],
    ] as const
    config = signingConfigOf({
      fulcio: url,
      oidc: issuer.url,
      logs,
      timestamp: `${url}${TIMESTAMP}`,
    })
    write('services.json', config)
    write('root.json', sigstore.trustedRoot())
    write('other-root.json', new LocalSigstore(sigstore.signedAt).trustedRoot())
    writeKey('edwards', generatePair('Ed25519'))
    identity = `--certificate-identity ${EMAIL} --certificate-oidc-issuer ${issuer.url} --trusted-root ~/root.json`
  })
  afterEach(() => {
    for (const server of [issuer, services]) {
      server.errors.clear()
      server.calls.length = 0
    }
  })
  afterAll(() => Promise.all([issuer.close(), services.close()]))
}

export const withToken = (claims?: object) => ({ env: { SIGSTORE_ID_TOKEN: issuer.token(claims) } })
export const sign = async (flags: string, io: Partial<Io> = withToken()) =>
  run(`sign ${await newImage()} ${flags.replaceAll('URL', services.url)}`, io)
export const refused = (message: string) => ({
  code: 2,
  out: '',
  err: expect.stringContaining(message),
})

export const actions = (token = RUNNER_TOKEN) => ({
  env: {
    ACTIONS_ID_TOKEN_REQUEST_URL: `${issuer.url}/actions?api-version=2.0`,
    ACTIONS_ID_TOKEN_REQUEST_TOKEN: token,
  },
})

/** A user who opens the address that is printed, after `meddle` has seen or changed it. */
export function browser(meddle: (url: URL) => unknown = () => undefined) {
  const screen = { text: '' }
  const open = async (url: URL) => {
    await meddle(url)
    await fetch(url)
  }
  const err = (text: string) => {
    screen.text += text
    const [address] = /http\S+code_challenge\S+/.exec(text) ?? []
    if (address) void open(new URL(address))
  }
  return { screen, io: { err, ask: async () => '', env: { BROWSER: `${folder}/none` } } }
}
