import { beforeAll, onTestFinished } from 'vitest'
import { functionUrl } from '#cli/common/local/function-url.ts'
import { createDevCertificates, type DevCertificates } from '#cli/emulators/tls.ts'
import { startNodeServer } from '#functions/runtimes/node.ts'
import { POD, webhooks } from '#test/shared/tools/apiserver/input/manifests.ts'
import { scratch } from './scratch.ts'

let tls: DevCertificates

export function useCertificates() {
  beforeAll(async () => {
    tls = await createDevCertificates({ hosts: ['127.0.0.1', 'injector.mesh.svc'] })
  })
}

/** Lets `simulate` call the webhook of `serving`. */
export const CALL = '--call-host 127.0.0.1'

const LABEL = btoa('[{"op":"add","path":"/metadata/labels","value":{"seen":"here"}}]')

/** A webhook on loopback that adds a label, configured by its URL unless `fields` differ. */
export async function serving(fields: object = {}, response: object = {}, status = 200) {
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
