import { readFileSync } from 'node:fs'
import path from 'node:path'
import { vi } from 'vitest'
import { createDevCertificates, type DevCertificates } from '#cli/emulators/tls.ts'
import {
  type ControlPlane,
  createKubectl,
  IMAGE_VOLUME_FLAGS,
  parseAudit,
  startControlPlane,
} from './control-plane.ts'
import { deleteKeys, type Revisions, readRevisions } from './etcd.ts'
import { findLeftovers } from './leftovers.ts'
import { Workspace } from './workspace.ts'

// Starting a control plane takes longer than the tests of many a file. So a file hands its own on to the
// next file of the same process, but only if etcd shows that it is as it was at its start.

/** An idle control plane uses CPU too, so it ends unless the very next file takes it. */
const KEEP_MS = 10_000

/** A cleanup that takes longer has met something that it does not know. */
const CLEAN = { timeout: 20_000, interval: 50 }

/**
 * A write in the audit log whose object has an effect for a while even after it is deleted. The
 * break-glass policies have none on an administrator.
 */
const LINGERING =
  /"resource":"(customresourcedefinitions|(mutating|validating)admissionpolicies)"(?!,"name":"countersign-break-glass)/

interface Shared {
  workspace: Workspace
  tls: DevCertificates
  plane: ControlPlane
  /** The API server's process, the content of etcd and the audit log, before any test. */
  first: { pid: number; revisions: Revisions; audit: Buffer }
}

let kept: { shared: Shared; timer: NodeJS.Timeout } | undefined

export interface Borrowed {
  /** The API server's certificate. */
  tls: DevCertificates
  plane: ControlPlane
  /** Call this once nothing of the file runs any more. */
  giveBack(): Promise<void>
}

/** A control plane with the usual flags, which nothing tells from a new one. The workspace gets its kubeconfig and certificate. */
export async function borrowControlPlane(workspace: Workspace): Promise<Borrowed> {
  const shared = (await takeKept()) ?? (await start())
  const { tls, plane, first } = shared
  const since = readAudit(shared).length
  for (const name of ['.kube/config', 'tls.pem', 'tls.key'])
    workspace.write(name, read(shared, name).toString())
  return {
    tls,
    plane: {
      ...plane,
      kubectl: createKubectl(workspace),
      audit: () => parseAudit(Buffer.concat([first.audit, readAudit(shared).subarray(since)])),
    },
    async giveBack() {
      if (!(await clean(shared))) return shared.workspace.close()
      await dropKept()
      kept = { shared, timer: setTimeout(dropKept, KEEP_MS).unref() }
    },
  }
}

async function start(): Promise<Shared> {
  const workspace = new Workspace()
  try {
    const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
    const plane = await startControlPlane(workspace, tls, IMAGE_VOLUME_FLAGS)
    const revisions = await readRevisions(plane.etcd)
    const first = { pid: plane.pid(), revisions, audit: readAudit({ workspace }) }
    return { workspace, tls, plane, first }
  } catch (error) {
    await workspace.close()
    throw error
  }
}

function removeKept(): Shared | undefined {
  const shared = kept?.shared
  clearTimeout(kept?.timer)
  kept = undefined
  return shared
}

async function dropKept(): Promise<void> {
  await removeKept()?.workspace.close()
}

/** A controller's last write may have landed after the first cleanup, so this cleans again. */
async function takeKept(): Promise<Shared | undefined> {
  const shared = removeKept()
  if (shared === undefined || (await clean(shared))) return shared
  await shared.workspace.close()
  return undefined
}

/** Deletes what a file has left. Returns false unless the cluster is then as it was at its start. */
async function clean(shared: Shared): Promise<boolean> {
  const { plane, first } = shared
  // After a restart, the controllers may be waiting to connect again.
  if (plane.pid() !== first.pid) return false
  if (LINGERING.test(readAudit(shared).toString())) return false
  let isClean = false
  async function eraseOnce(): Promise<boolean> {
    const { erasable, lasting } = findLeftovers(first.revisions, await readRevisions(plane.etcd))
    if (lasting.length > 0) return true
    // No controller can replace an object once its namespace is gone.
    const namespaces = erasable.filter((key) => key.startsWith('namespaces/'))
    await deleteKeys(plane.etcd, namespaces)
    for (const key of namespaces) await waitUntilGone(plane, key)
    await deleteKeys(plane.etcd, erasable)
    isClean = erasable.length === 0
    return isClean
  }
  await vi.waitUntil(eraseOnce, CLEAN).catch(() => undefined)
  return isClean
}

/** Admission knows the namespaces from a cache. */
async function waitUntilGone({ send }: ControlPlane, namespace: string): Promise<void> {
  const where = `/api/v1/${namespace}/configmaps?dryRun=All`
  const isRefused = async () =>
    (await send('POST', where, { metadata: { name: 'marker' } })).code === 404
  await vi.waitUntil(isRefused, CLEAN)
}

function read({ workspace }: Pick<Shared, 'workspace'>, name: string): Buffer {
  return readFileSync(path.join(workspace.folder, name))
}

/** The whole lines of the audit log. */
function readAudit(shared: Pick<Shared, 'workspace'>): Buffer {
  const log = read(shared, 'audit.log')
  return log.subarray(0, log.lastIndexOf('\n') + 1)
}
