import { createServer } from 'node:https'
import { vi } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally, readRequestBody } from '#cli/http/loopback.ts'
import type { GroupVersionResource } from '#shared/admission/types.ts'
import type { JsonObject } from '#shared/json.ts'
import type { Api } from './api.ts'
import type { Workspace } from './workspace.ts'

/** POSTs an object as a dry run. Gives what mutating webhooks saw, and the message of the refusal. */
export type Witness = (
  path: string,
  object: JsonObject,
) => Promise<{ seen: { resource: GroupVersionResource; object: JsonObject }[]; message: string }>

/** A webhook for each of these versions, and a last one that sees and denies every dry run. */
export async function startWitness(
  workspace: Workspace,
  api: Api,
  versions: readonly GroupVersionResource[],
): Promise<Witness> {
  const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
  const seen: Awaited<ReturnType<Witness>>['seen'] = []
  const server = createServer({ key: tls.key, cert: tls.cert }, async (incoming, outgoing) => {
    const { request, ...review } = JSON.parse((await readRequestBody(incoming)).toString('utf8'))
    seen.push(request)
    const allowed = Number.parseInt(incoming.url!.slice(1), 10) < versions.length
    outgoing.setHeader('content-type', 'application/json')
    outgoing.end(JSON.stringify({ ...review, response: { uid: request.uid, allowed } }))
  })
  workspace.onClose(() => closeServer(server))
  const port = await listenLocally(server)
  const everything = { group: '*', version: '*', resource: '*/*' }
  await api('POST', '/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations', {
    metadata: { name: 'witness' },
    webhooks: [...versions, everything].map(({ group, version, resource }, index) => ({
      name: `witness-${index}.example.com`,
      clientConfig: { url: `https://127.0.0.1:${port}/${index}`, caBundle: btoa(tls.ca) },
      rules: [
        {
          apiGroups: [group],
          apiVersions: [version],
          resources: [resource],
          operations: ['CREATE'],
        },
      ],
      matchConditions: [{ name: 'dry-run', expression: 'request.dryRun' }],
      sideEffects: 'None',
      admissionReviewVersions: ['v1'],
    })),
  })
  const witness: Witness = async (path, object) => {
    const message = await api('POST', `${path}?dryRun=All&fieldValidation=Ignore`, object).then(
      () => '',
      (error: Error) => JSON.parse(error.message.slice(error.message.indexOf('{'))).message,
    )
    return { seen: seen.splice(0), message }
  }
  const isCalled = async () => (await witness('/api/v1/namespaces', {})).seen.length > 0
  await vi.waitUntil(isCalled, { timeout: 60_000 })
  return witness
}
