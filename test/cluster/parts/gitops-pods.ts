import { expect, vi } from 'vitest'
import { parseAllDocuments, stringify } from 'yaml'
import type { StatusReport } from '#shared/tools/fleet/status/report.ts'
import { STATUS_SAYS } from '#test/sentences/status.ts'
import { type KubeObject, ownedBy } from './objects.ts'
import { images, stage } from './suite.ts'
import { succeeded } from './workspace.ts'

export const FLUX_NAMESPACE = 'delivery'

export const FLUX_CONTROLLERS = ['kustomize-controller', 'source-controller']

const DOWN = { mutate: 'down', validate: 'down' } as const

async function list(resource: string): Promise<KubeObject[]> {
  const line = `get ${resource} --namespace ${FLUX_NAMESPACE} -o json`
  return JSON.parse(succeeded(await stage.plane.kubectl(line)).stdout).items
}

/** Installs two of Flux's controllers. One gets a tag that the policy covers, as from a mirror. */
export async function installFlux(): Promise<void> {
  const flags = `--namespace ${FLUX_NAMESPACE} --components ${FLUX_CONTROLLERS.join()}`
  const { stdout } = succeeded(await stage.project.shell(`flux install --export ${flags}`))
  const manifests = parseAllDocuments(stdout)
    .map((each) => each.toJS())
    .filter(({ kind }) => ['Namespace', 'ServiceAccount', 'Deployment'].includes(kind))
    .map((each) => stringify(each))
    .join('---\n')
    .replace(/ghcr\.io\/fluxcd\/source-controller:\S+/, images.signed.tag)
  succeeded(await stage.plane.kubectl('create -f -', manifests))
  await vi.waitFor(async () => expect(await list('pods')).toHaveLength(2), 60_000)
}

/** The controllers whose next Pod the API server refuses while the functions are down. */
export async function listRefusedControllers(): Promise<string[]> {
  const sets = await list('replicasets')
  return stage.functions.while(DOWN, async () => {
    const refused: string[] = []
    for (const set of sets) {
      const { metadata, spec } = set.spec.template!
      const pod = { metadata: { ...metadata, name: 'next', ...ownedBy(set) }, spec }
      const where = `/api/v1/namespaces/${FLUX_NAMESPACE}/pods?dryRun=All`
      const { code, text } = await stage.plane.send('POST', where, pod)
      if (code === 201) continue
      expect(text).toContain('failed calling webhook')
      refused.push(set.metadata.name?.replace(/-[^-]+$/, '') ?? '')
    }
    return refused
  })
}

/** The controllers that a text names as not coming back. */
export function listNamedControllers(text: string): string[] {
  const said = new RegExp(`${STATUS_SAYS.gitOpsBlocked('Flux', FLUX_NAMESPACE)}([\\w, -]+)`)
  return said.exec(text)?.[1]?.split(', ') ?? []
}

export async function listControllersInStatus(): Promise<string[]> {
  const report: StatusReport = JSON.parse((await stage.project.run('status -o json')).stdout)
  const problems = report.clusters.flatMap((each) => each.problems)
  expect(problems.map(({ type }) => type)).not.toContain('gitops-unread')
  return listNamedControllers(JSON.stringify(problems))
}
