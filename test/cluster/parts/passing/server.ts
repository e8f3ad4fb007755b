import { vi } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { IMAGE_VOLUME_FLAGS, startApiServer } from '../control-plane.ts'
import { startNeighbours } from '../neighbours.ts'
import type { Workspace } from '../workspace.ts'
import { NAMESPACE } from './samples.ts'

export type Server = Awaited<ReturnType<typeof startServer>>

/** An API server without controllers, with a namespace in which Pods can be created. */
export async function startServer(workspace: Workspace) {
  const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
  const plane = await startApiServer(workspace, tls, IMAGE_VOLUME_FLAGS)
  await vi.waitFor(() => plane.api('GET', '/api/v1/namespaces/default'), 60_000)
  await plane.api('POST', '/api/v1/namespaces', { metadata: { name: NAMESPACE } })
  const accounts = `/api/v1/namespaces/${NAMESPACE}/serviceaccounts`
  await plane.api('POST', accounts, { metadata: { name: 'default' } })
  return { tls, plane, neighbours: await startNeighbours(workspace, tls, plane.api) }
}
