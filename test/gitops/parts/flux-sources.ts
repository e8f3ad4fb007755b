import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import path from 'node:path'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { succeeded } from '../../cluster/parts/workspace.ts'
import type { World } from './world.ts'

const API_VERSION = 'source.toolkit.fluxcd.io/v1'

/** Nothing reads these, because no source-controller runs. */
const SPECS = {
  GitRepository: { interval: '10m', url: 'https://git.example.com/fleet' },
  HelmChart: { interval: '10m', chart: '.', sourceRef: { kind: 'GitRepository', name: 'fleet' } },
}
const RESOURCES = { GitRepository: 'gitrepositories', HelmChart: 'helmcharts' }

export interface Source {
  kind: keyof typeof SPECS
  namespace: string
  name: string
}

/**
 * Plays Flux's source-controller. Returns a function that serves a folder of the workspace as a
 * source's next artifact. A chart's revision has to be its version.
 */
export async function startSources({ workspace, stage }: World) {
  const { api, send } = stage.plane
  const archives = new Map<string | undefined, Buffer>()
  const server = createServer(({ url }, response) => response.end(archives.get(url)))
  const port = await listenLocally(server)
  workspace.onClose(() => closeServer(server))

  return async ({ kind, namespace, name }: Source, folder: string, revision: string) => {
    // A chart's archive has one folder at its top.
    const [top, content] =
      kind === 'HelmChart' ? [path.dirname(folder), path.basename(folder)] : [folder, '.']
    succeeded(await workspace.run('tar', ['-czf', 'artifact.tgz', '-C', top, content]))
    const archive = readFileSync(path.join(workspace.folder, 'artifact.tgz'))
    const hash = createHash('sha256').update(archive).digest('hex')
    archives.set(`/${hash}.tgz`, archive)

    const collection = `/apis/${API_VERSION}/namespaces/${namespace}/${RESOURCES[kind]}`
    if ((await send('GET', `${collection}/${name}`)).code === 404) {
      const source = { apiVersion: API_VERSION, kind, metadata: { name }, spec: SPECS[kind] }
      await api('POST', collection, source)
    }
    const artifact = {
      revision,
      path: `${hash}.tgz`,
      url: `http://127.0.0.1:${port}/${hash}.tgz`,
      digest: `sha256:${hash}`,
      lastUpdateTime: new Date().toISOString(),
    }
    await api('PATCH', `${collection}/${name}/status`, {
      status: { observedGeneration: 1, artifact },
    })
  }
}
