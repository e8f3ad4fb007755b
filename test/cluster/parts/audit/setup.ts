import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, vi } from 'vitest'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import type { Namespace } from '../namespace.ts'
import type { Image } from '../registry.ts'
import { ns, stage } from '../suite.ts'
import type { Workspace } from '../workspace.ts'

export const read = ({ folder }: Workspace, name: string) =>
  readFileSync(path.join(folder, name), 'utf8')
export const idOf = ({ pinned }: Image) => pinned.replace(':1@', '@')

/** Gives the namespace's pending Pods this `imageID`, as a kubelet would. */
export async function start(namespace: Namespace, count: number, imageID: string): Promise<void> {
  await vi.waitFor(async () => expect(await namespace.list('Pod')).toHaveLength(count), 60_000)
  const status = { name: 'app', image: 'other:1', imageID, ready: true, restartCount: 0 }
  await namespace.runPods({ phase: 'Running', containerStatuses: [status] })
}

/** Only a line that does more than to run the command gets a shell. */
export async function audit(line: string) {
  const [, plain] = /^countersign (audit[\w ./-]*)$/.exec(line) ?? []
  const { project } = stage
  const { code, stdout, stderr } = await (plain === undefined
    ? project.shell(`${line} -o json`)
    : project.run(`${plain} -o json`))
  expect(stdout, stderr).not.toBe('')
  const report: AuditReport = JSON.parse(stdout)
  const found = report.clusters.map(({ workloads }) =>
    workloads.flatMap(({ kind, name, findings }) =>
      findings.map(({ type, pods }) => `${kind} ${name} ${type} ${pods.length}`),
    ),
  )
  return { code, report, found }
}

export async function deleteWorkloads(): Promise<void> {
  await ns.kubectl('delete deploy,sts,ds,rc,rs,cronjobs,jobs,pods --all --force')
  await vi.waitFor(async () => expect(await ns.list('Pod')).toEqual([]), 60_000)
}
