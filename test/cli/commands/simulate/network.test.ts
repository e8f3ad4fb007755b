import { describe, expect, test } from 'vitest'
import { CALL, serving, useCertificates } from './network-setup.ts'

useCertificates()

describe('a webhook with a URL', () => {
  test.each([
    ['None', CALL, [false], 0, 'seen: here'],
    ['NoneOnDryRun', CALL, [true], 0, 'a.example.com was sent dryRun: true'],
    ['None', '', [], 2, 'only if --call-host names the host of its URL, 127.0.0.1'],
    ['None', '--call-host 127.0.0.10', [], 2, 'only if --call-host names'],
    ['None', `${CALL} --offline`, [], 2, 'cannot be used with'],
    ['None', `${CALL} --answer *=deny`, [], 1, 'scripted'],
  ])(
    'with sideEffects %s and %j gets dryRun %j',
    async (sideEffects, flags, expected, code, text) => {
      const { simulate, dryRuns } = await serving({ sideEffects })
      const ran = await simulate(flags)
      expect([ran.code, dryRuns, ran.said]).toEqual([code, expected, expect.stringContaining(text)])
    },
  )
})

describe('a Service behind a port-forward', () => {
  const service = (name: string) => ({ clientConfig: { service: { namespace: 'mesh', name } } })

  test.each([
    ['injector', '--ca @ca --answer *=deny', 0, 'seen: here'],
    ['injector', '--ca @ca --offline', 0, 'seen: here'],
    ['injector', '', 1, 'certificate signed by unknown authority'],
    ['other', '--ca @ca', 1, 'not other.mesh.svc'],
  ])('named %s, with %j, exits with %i', async (name, flags, code, text) => {
    const { simulate, url } = await serving(service(name))
    const ran = await simulate(`--forward mesh/${name}=${url} ${flags}`)
    expect([ran.code, ran.said]).toEqual([code, expect.stringContaining(text)])
  })

  test('is not taken to be down when the port-forward is', async () => {
    const { simulate, url, server } = await serving({
      ...service('injector'),
      failurePolicy: 'Ignore',
    })
    await server.close()
    const { code, said } = await simulate(`--forward mesh/injector=${url}`)
    expect([code, said]).toEqual([2, expect.stringContaining('connection refused')])
  })
})
