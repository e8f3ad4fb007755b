import path from 'node:path'
import { stringify } from 'yaml'
import type { JsonObject } from '#shared/json.ts'
import type { Workspace } from '#test/cluster/parts/workspace.ts'
import { hashOf } from '#test/fakes/review.ts'
import { getToken } from '../fleet.ts'

interface Project {
  documents: readonly JsonObject[]
  registry: string
  /** Where the functions listen. */
  port: number
  clusters: readonly string[]
  /** Further members of each cluster. */
  cluster: object
  /** Keys of the config that replace the usual ones. */
  settings?: object
}

export function writeDocuments(
  workspace: Workspace,
  folder: string,
  documents: readonly JsonObject[],
): void {
  workspace.write(`${folder}/all.yaml`, documents.map((each) => stringify(each)).join('---\n'))
}

/** Writes a project whose clusters have a verified list, and returns its config file. */
export function writeProject(workspace: Workspace, project: Project): string {
  const { documents, registry, port, clusters, cluster, settings } = project
  writeDocuments(workspace, 'policies', documents)
  for (const name of clusters) workspace.write(`tokens/${name}.token`, getToken(name))
  return workspace.write('countersign.yaml', {
    policies: 'policies',
    exceptions: { central: 'platform' },
    endpoint: `https://127.0.0.1:${port}`,
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
    registries: { allow: [registry], plainHttp: [registry] },
    clusters: clusters.map((name) => ({
      name,
      tokens: [hashOf(getToken(name))],
      replacements: {},
      ...cluster,
    })),
    ...settings,
  })
}

/** Makes a command find the `kubectl` of `writeKubectl`. */
export function getCommandEnv({ folder }: Workspace): Record<string, string> {
  return { PATH: `${path.join(folder, 'bin')}:/usr/bin:/bin` }
}
