import { beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { functionUrl } from '#cli/common/local/function-url.ts'
import { createDevCertificates, type DevCertificates } from '#cli/emulators/tls.ts'
import { startNodeServer } from '#functions/runtimes/node.ts'
import { POD, webhooks } from '#test/shared/tools/apiserver/input/manifests.ts'
import { scratch } from './scratch.ts'

let tls: DevCertificates
beforeAll(async () => {
  tls = await createDevCertificates({ hosts: ['127.0.0.1', 'injector.mesh.svc'] })
})

const LABEL = btoa('[{"op":"add","path":"/metadata/labels","value":{"seen":"here"}}]')

/** A webhook on loopback that adds a label, configured by its URL unless `fields` differ. */
async function serving(fields: object = {}, response: object = {}, status = 200) {
  const dryRuns: boolean[] = []
  const app = functionUrl(async (event) => {
    const { request, ...review } = JSON.parse(event.body!)
    dryRuns.push(request.dryRun)
    const correct = { uid: request.uid, allowed: true, patch: LABEL, patchType: 'JSONPatch' }
    const body = JSON.stringify({ ...review, response: { ...correct, ...response } })
    const headers = { 'content-type': 'application/json' }
    return { statusCode: status, headers, body, isBase64Encoded: false }
  })
  const server = await startNodeServer({ app, tls, host: '127.0.0.1' })
  onTestFinished(() => server.close())
  const url = `https://127.0.0.1:${server.port}`
  const hooks = [
    webhooks('Mutating', {
      name: 'a.example.com',
      clientConfig: { url, caBundle: btoa(tls.ca) },
      ...fields,
    }),
  ]
  const { simulate } = scratch({ pod: [POD], hooks, ca: tls.ca })
  return { url, dryRuns, server, simulate: (flags: string) => simulate(`-f @pod @hooks ${flags}`) }
}

describe('a webhook with a URL', () => {
  test.each([
    ['None', '', [false], 0, 'seen: here'],
    ['NoneOnDryRun', '', [true], 0, 'a.example.com was sent dryRun: true'],
    ['None', '--offline', [], 2, '--offline forbids calling its URL'],
    ['None', '--answer *=deny', [], 1, 'scripted'],
  ])(
    'with sideEffects %s and %j gets dryRun %j',
    async (sideEffects, flags, expected, code, text) => {
      const { simulate, dryRuns } = await serving({ sideEffects })
      const ran = await simulate(flags)
      expect([ran.code, dryRuns, ran.said]).toEqual([code, expected, expect.stringContaining(text)])
    },
  )

  test.each([
    ['a patch', { warnings: ['careful'] }, 200, 0],
    ['a denial', { allowed: false, status: { code: 403, message: 'no' } }, 200, 1],
    ['a forgotten verdict', { allowed: undefined }, 200, 1],
    ['a forgotten patchType', { patchType: undefined }, 200, 1],
    ['an HTTP error', {}, 503, 1],
  ])('replays %s from its recording', async (_, response, httpStatus, exitCode) => {
    const { simulate } = await serving({}, response, httpStatus)
    const resultOf = async (flags: string) => {
      const { code, out } = await simulate(`${flags} -o json`)
      const { status, warnings, object } = JSON.parse(out).requests[0]
      return { code, status, warnings, labels: object.metadata.labels }
    }
    const live = await resultOf('--record @answers')
    expect(await resultOf('--answers @answers --offline')).toEqual({ ...live, code: exitCode })
  })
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
