import { isDeepStrictEqual } from 'node:util'
import { IS_FULL } from '#test/runner/full.ts'
import type { KubeObject } from '../../objects.ts'
import type { Stage } from '../../stage.ts'
import type { Result } from '../../workspace.ts'
import { locate, renderManifest, type Workload } from '../workloads.ts'
import { byEditingFiles, type Tool } from './tool.ts'

/** A sync costs 25 requests with their reviews. Most steps take longer than either pause, so the tool syncs in the middle of them. */
const SYNC_MS = IS_FULL ? 3000 : 15_000

/** Applies the last commit on the server, again and again, and takes fields from other managers as Flux and Argo CD do. */
export function startGitOps({ plane, workspace }: Stage, workloads: readonly Workload[]): Tool {
  let commit: { where: string; manifest: KubeObject }[] = []
  let running: Promise<unknown> = Promise.resolve()

  const send = (where: string, manifest: KubeObject, query = '') =>
    plane.send(
      'PATCH',
      `${where}?fieldManager=gitops&force=true${query}`,
      manifest,
      'application/apply-patch+yaml',
    )

  async function syncNow(): Promise<Result> {
    const result = { code: 0, stdout: '', stderr: '' }
    for (const { where, manifest } of commit) {
      const { code, text, warnings } = await send(where, manifest)
      result.stderr += warnings.map((warning) => `Warning: ${warning}\n`).join('')
      if (code < 300) continue
      result.code = 1
      result.stderr += `${JSON.parse(text).message}\n`
    }
    return result
  }

  /** Waits for the sync that is under way, so that an older commit never lands after a newer one. */
  function sync(): Promise<Result> {
    const next = running.then(syncNow)
    running = next.catch(() => undefined)
    return next
  }

  function apply(): Promise<Result> {
    commit = workloads.map((each) => ({ where: locate(each), manifest: renderManifest(each) }))
    return sync()
  }

  /** Compares the stored object with the result of a dry run, as a server-side diff does. */
  async function findDrift(where: string, manifest: KubeObject): Promise<string> {
    const texts = [await plane.api('GET', where), (await send(where, manifest, '&dryRun=All')).text]
    const [stored, applied] = texts.map((text) => {
      const { metadata, spec }: KubeObject = JSON.parse(text)
      return { spec, labels: metadata.labels, annotations: metadata.annotations }
    })
    if (isDeepStrictEqual(stored, applied)) return ''
    return `${where} is ${JSON.stringify(stored)}, and would become ${JSON.stringify(applied)}\n`
  }

  // The pause starts when a sync has ended, so that syncs do not pile up in an outage.
  const timer = setTimeout(async () => {
    await sync().catch(() => undefined)
    timer.refresh()
  }, SYNC_MS)
  workspace.onClose(async () => clearTimeout(timer))
  return {
    apply,
    async applyAgain() {
      const { code, stderr } = await sync()
      if (code !== 0) throw new Error(stderr)
      // The emulator has one instance of each function, so a burst would make other tools' reviews time out.
      let drift = ''
      for (const { where, manifest } of commit) drift += await findDrift(where, manifest)
      return drift
    },
    ...byEditingFiles(apply),
  }
}
