import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, vi } from 'vitest'
import { MARK_ANNOTATION } from '#shared/admission/digest-mark.ts'
import { IMAGE_VOLUMES } from '#shared/policy/analysis/image-volumes.ts'
import {
  DIGEST_MAP,
  formatMapRules,
  type MappedTag,
  parseMap,
} from '#shared/tools/webhook/digest-map/format.ts'
import { apiSender } from './api.ts'
import {
  imagesOf,
  type KubeObject,
  type Metadata,
  ownedBy,
  type Spec,
  workload,
} from './objects.ts'
import { CLI } from './programs.ts'
import { RBAC, waitForRbac } from './rbac.ts'
import type { Image } from './registry.ts'
import { stage } from './suite.ts'
import { follow } from './verified-list/guide.ts'
import { INJECT } from './verified-list/objects.ts'
import { succeeded } from './workspace.ts'

export const MAP_ROLE = `${RBAC}/clusterroles/${DIGEST_MAP}`

/** No policy covers it, and nobody ever asks its registry. */
export const UNCOVERED = 'uncovered.test/proxy:1'

const WAIT = { timeout: 60_000, interval: 100 }

/** What became of a Pod: its images and its mark, or the API server's message. */
export type Fate = { images: string[]; mark: string | undefined } | { refusal: string }

export type MappedShop = Awaited<ReturnType<typeof openMappedShop>>

/**
 * Runs a Deployment of each image's tag, turns the digest map on as the guide says, and refreshes
 * with a login that may do nothing else. An injector adds `sidecar` to the Pods of `web`.
 */
export async function openMappedShop(running: Record<string, Image>, sidecar: Image) {
  const { plane, project, workspace, neighbours, tls } = stage
  const read = (name: string) => readFileSync(path.join(workspace.folder, name), 'utf8')
  const kubectl = async (line: string, input?: string) =>
    succeeded(await plane.kubectl(line, input)).stdout
  await kubectl('config rename-context test prod-eu')
  const ns = await stage.namespace('shop')
  await neighbours.mutatePods(ns.name, ({ metadata, spec }) => {
    const image = metadata.annotations?.[INJECT]
    return image === undefined || spec.containers?.some(({ name }) => name === 'sidecar')
      ? []
      : [{ op: 'add', path: '/spec/containers/-', value: { name: 'sidecar', image } }]
  })
  const policy = stage.policy('signed', {
    images: [{ name: 'volumes', expression: IMAGE_VOLUMES }],
  })
  project.write({ policies: [policy], cluster: { pin: 'pods' } })
  workspace.write('tokens/prod-eu.token', read('cluster.token'))
  await project.deploy()
  await project.countersign('sync')
  await neighbours.inForce()
  for (const [name, { tag }] of Object.entries(running)) {
    const deployment = workload('Deployment', tag, { name })
    const { metadata } = deployment.spec.template!
    if (name === 'web') Object.assign(metadata!, { annotations: { [INJECT]: sidecar.tag } })
    await plane.api('POST', ns.pathOf('Deployment'), deployment)
  }
  await vi.waitFor(
    async () => expect(await ns.list('Pod')).toHaveLength(Object.keys(running).length),
    WAIT,
  )
  await follow('Turn it on', { hasMap: true })
  await project.deploy()
  await follow('Turn it on', { index: 2, hasMap: true })
  await neighbours.inForce()
  const sets = await ns.list('ReplicaSet')
  const findSet = (name: string) => sets.find(({ metadata }) => metadata.name?.startsWith(name))!

  const rbac = 'rbac --cluster prod-eu --for replacements --name countersign-refresh'
  await kubectl('apply -f -', (await project.countersign(rbac)).stdout)
  await waitForRbac(plane.api)
  const token = (await kubectl('-n countersign-system create token countersign-refresh')).trim()
  const admin = JSON.parse(await kubectl('config view --raw -o json'))
  workspace.write('refresh.kubeconfig', { ...admin, users: [{ name: 'test', user: { token } }] })

  /** The Pod that a Deployment's ReplicaSet would send, with these changes. */
  function nextPod(name: string, metadata: Metadata = {}, spec: Spec = {}): KubeObject {
    const set = findSet(name)
    const owned = ownedBy({ ...set, apiVersion: 'apps/v1', kind: 'ReplicaSet' })
    const template = set.spec.template!
    return {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { ...template.metadata, name, ...owned, ...metadata },
      spec: { ...template.spec, ...spec },
    }
  }

  /** Creates a Pod as a dry run. */
  async function tryPod(pod: KubeObject, namespace = ns.name): Promise<Fate> {
    const where = `/api/v1/namespaces/${namespace}/pods?dryRun=All`
    const { code, text } = await plane.send('POST', where, pod)
    const answer = JSON.parse(text)
    if (code !== 201) return { refusal: answer.message }
    return { images: imagesOf(answer), mark: answer.metadata.annotations?.[MARK_ANNOTATION] }
  }

  async function refresh(): Promise<void> {
    const env = { KUBECONFIG: 'refresh.kubeconfig' }
    succeeded(await workspace.run(process.execPath, [CLI, 'sync', '--refresh-only'], { env }))
    await waitForRbac(plane.api)
  }

  const readMap = async () => parseMap(JSON.parse(await plane.api('GET', MAP_ROLE)))

  /** The policy reads the map from the same cache as the authorizer. */
  async function writeMap(tags: readonly MappedTag[]): Promise<void> {
    await plane.api('PATCH', MAP_ROLE, { rules: formatMapRules(tags) })
    await waitForRbac(plane.api)
  }

  /** What `work` gives while the map has these tags. */
  async function withMap<T>(tags: readonly MappedTag[], work: () => Promise<T>): Promise<T> {
    const before = await readMap()
    await writeMap(tags)
    return work().finally(() => writeMap(before))
  }

  await refresh()
  return {
    ns,
    nextPod,
    tryPod,
    refresh,
    readMap,
    withMap,
    sendAsRefresh: apiSender(admin.clusters[0].cluster.server, tls.ca, token),

    /** What `work` gives while the map has this digest for a tag of this Deployment. */
    async withEntry<T>(name: string, pinned: string, work: () => Promise<T>): Promise<T> {
      const [tag = '', digest = ''] = pinned.split('@')
      const owner = findSet(name).metadata.uid!
      const others = (await readMap()).filter((each) => each.owner !== owner || each.tag !== tag)
      return withMap([...others, { namespace: ns.name, owner, tag, digest }], work)
    },
  }
}

/** Deletes the signature that cosign has put under the image's `.sig` tag. */
export async function deleteSignature({ pinned }: Image): Promise<void> {
  const [, host, repository, hex] = /^([^/]+)\/(.+):1@sha256:(.+)$/.exec(pinned)!
  const manifests = `http://${host}/v2/${repository}/manifests`
  const headers = { accept: 'application/vnd.oci.image.manifest.v1+json' }
  const found = await fetch(`${manifests}/sha256-${hex}.sig`, { method: 'HEAD', headers })
  const digest = found.headers.get('docker-content-digest')
  expect((await fetch(`${manifests}/${digest}`, { method: 'DELETE' })).status).toBe(202)
}
