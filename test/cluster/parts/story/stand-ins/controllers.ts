import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { get } from 'node:https'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { waitForCrds } from '../../crds.ts'
import type { KubeObject } from '../../objects.ts'
import type { Stage } from '../../stage.ts'
import { GROUP, locateKind } from '../workloads.ts'

const WATCHED = ['Pod', 'ReplicaSet', 'Rollout', 'Database'] as const
/** A pass reads only memory, so it can run this often. */
const PASS_MS = 50
/** Like a real controller, a stand-in waits before it repeats a write that was refused. */
const RETRY_MS = 500
/** A watch that starts just after its kind was defined may stay silent, so none lasts longer. */
const WATCH_SECONDS = 10

export type Watched = Record<(typeof WATCHED)[number], KubeObject[]>

/** Brings the cluster one step closer to what it should be. If it throws, it runs again later. */
export type Controller = (watched: Watched) => Promise<void>

export async function defineCustomKinds({ plane }: Stage): Promise<void> {
  for (const kind of ['Rollout', 'Database']) {
    const plural = `${kind.toLowerCase()}s`
    const schema = {
      openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
    }
    await plane.api('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
      metadata: { name: `${plural}.${GROUP}` },
      spec: {
        group: GROUP,
        scope: 'Namespaced',
        names: { kind, plural },
        versions: [{ name: 'v1', served: true, storage: true, schema }],
      },
    })
  }
  await waitForCrds(plane.api)
}

/** Runs the controllers until the workspace closes. Returns the last error of each, by its name. */
export function runControllers(
  stage: Stage,
  controllers: Record<string, Controller>,
): Map<string, string> {
  const errors = new Map<string, string>()
  const closed = new AbortController()
  stage.workspace.onClose(async () => closed.abort())
  const caches = WATCHED.map((kind) => [kind, watch(stage, kind, closed.signal)] as const)
  const read = () => Object.fromEntries(caches.map(([kind, list]) => [kind, list()])) as Watched

  async function run(name: string, controller: Controller): Promise<void> {
    while (!closed.signal.aborted) {
      try {
        await controller(read())
        errors.delete(name)
        await sleep(PASS_MS)
      } catch (error) {
        errors.set(name, String(error))
        await sleep(RETRY_MS)
      }
    }
  }
  for (const [name, controller] of Object.entries(controllers)) void run(name, controller)
  return errors
}

/** Returns the function that gives all objects of a kind. Like an informer, it lists them, watches from there, and starts anew when the watch ends. */
function watch({ workspace, tls, plane }: Stage, kind: keyof Watched, signal: AbortSignal) {
  const config = JSON.parse(readFileSync(path.join(workspace.folder, '.kube/config'), 'utf8'))
  const url = `${config.clusters[0].cluster.server}${locateKind(kind)}`
  const headers = { authorization: `Bearer ${config.users[0].user.token}` }
  let cache = new Map<string | undefined, KubeObject>()

  async function follow(): Promise<void> {
    const { metadata, items } = JSON.parse(await plane.api('GET', locateKind(kind)))
    cache = new Map(items.map((each: KubeObject) => [each.metadata.uid, each]))
    const query = `?watch=1&timeoutSeconds=${WATCH_SECONDS}&resourceVersion=${metadata.resourceVersion}`
    const request = get(url + query, { ca: tls.ca, headers, signal }).on('error', () => undefined)
    const [response] = await once(request, 'response')
    for await (const line of createInterface(response)) {
      const { type, object } = JSON.parse(line)
      if (type === 'DELETED') cache.delete(object.metadata.uid)
      else if (type === 'ADDED' || type === 'MODIFIED') cache.set(object.metadata.uid, object)
      else throw new Error(`the watch has failed: ${line}`)
    }
  }

  void (async () => {
    while (!signal.aborted) await follow().catch(() => sleep(RETRY_MS))
  })()
  return () => [...cache.values()]
}

/** Sends a controller's write. Its cache may lag, so an object that exists already or is gone is no error. */
export async function write(
  { plane }: Stage,
  method: 'POST' | 'PATCH' | 'DELETE',
  where: string,
  body: object,
): Promise<void> {
  const { code, text } = await plane.send(method, where, body)
  if (code >= 300 && code !== 404 && code !== 409) throw new Error(`${method} ${where}: ${text}`)
}

export function isOwnedBy(object: KubeObject, owner: KubeObject): boolean {
  const references = object.metadata.ownerReferences ?? []
  return references.some((each) => 'uid' in each && each.uid === owner.metadata.uid)
}
