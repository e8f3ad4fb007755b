import { createDevCertificates } from '#functions/local/tls.ts'
import type { JsonObject } from '#shared/json.ts'
import type { Api } from './api.ts'
import { startControlPlane } from './control-plane.ts'
import type { Workspace } from './workspace.ts'

/** What an API server publishes about one version of a group. */
export interface ApiDocuments {
  discovery: {
    groupVersion: string
    resources: { name: string; kind: string; namespaced: boolean; verbs: string[] }[]
  }
  openapi: JsonObject
}

/** An API server with the default APIs and MutatingAdmissionPolicy. */
export async function startReferenceServer(workspace: Workspace): Promise<Api> {
  const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
  const { api } = await startControlPlane(workspace, tls, [
    '--feature-gates=MutatingAdmissionPolicy=true',
    '--runtime-config=admissionregistration.k8s.io/v1beta1,admissionregistration.k8s.io/v1alpha1',
  ])
  return api
}

/** In the server's order of preference. */
export async function readApiDocuments(api: Api): Promise<ApiDocuments[]> {
  const get = async (path: string) => JSON.parse(await api('GET', path))
  const groups: { versions: { groupVersion: string }[] }[] = (await get('/apis')).groups
  const named = groups.flatMap(({ versions }) => versions.map((one) => `/apis/${one.groupVersion}`))
  return Promise.all(
    ['/api/v1', ...named].map(async (path) => ({
      discovery: await get(path),
      openapi: await get(`/openapi/v3${path}`),
    })),
  )
}
