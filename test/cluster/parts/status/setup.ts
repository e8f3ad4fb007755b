import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, beforeEach, expect } from 'vitest'
import type { ClusterStatus, StatusReport } from '#shared/tools/fleet/status/report.ts'
import { guardBreakGlass } from '../rbac.ts'
import { ADMISSION, type Files, type Fleet, startFleet, TOKENS } from '../sync.ts'
import { succeeded, Workspace } from '../workspace.ts'

export const VALIDATING = `${ADMISSION}/validatingwebhookconfigurations/validate.countersign.dev`
export const RUNNING = '/api/v1/namespaces/default/pods'
export const ANY_TOKEN = new RegExp(Object.values(TOKENS).join('|'))
export const OPEN = { webhooks: { forceIgnore: true } }

/** This machine does not trust the certificate, and the login of a sync may not list Pods or workloads. */
const USUAL_NOTES = ['certificate', 'policy-not-tried', 'gitops-unread']

export const GUIDE = readFileSync(
  new URL('../../../../docs/guides/status.md', import.meta.url),
  'utf8',
)

/** Names, versions, hashes and dates differ from the guide's, and so do the widths of the columns. */
export const VARYING = /\b(one|two|prod-\w+)\b|\d+\.\d+\.\S+|[0-9a-f]{12}|\d{4}-\d\d-\d\d| +/g

export let fleet: Fleet

export const shell = (line: string) => fleet.project.shell(line)
export const replace = (path: string, field: string, value: unknown) =>
  fleet.one.send('PATCH', path, [{ op: 'add', path: field, value }], 'application/json-patch+json')
export const listProblems = ({ problems }: ClusterStatus) =>
  problems
    .filter(({ type }) => !USUAL_NOTES.includes(type))
    .map(({ level, type }) => `${level} ${type}`)

export async function status(flags = '--cluster one', { asProcess = false } = {}) {
  const line = `status -o json ${flags}`
  const { code, stdout, stderr } = await (asProcess
    ? shell(`countersign ${line}`)
    : fleet.project.run(line))
  expect(stdout + stderr).not.toMatch(ANY_TOKEN)
  const report: StatusReport = JSON.parse(stdout)
  expect(report.exitCode).toBe(code)
  return { code, ...report.clusters[0]!, clusters: report.clusters }
}

export async function install(files: Files = {}): Promise<void> {
  fleet.write(files)
  expect(await fleet.sync()).toMatchObject({ tested: true })
}

export async function deploy(files: Files = {}): Promise<void> {
  fleet.write(files)
  await fleet.project.deploy()
}

/** Starts and syncs the two clusters, and gives the first new webhooks before each test. */
export function useFleet(): void {
  const workspace = new Workspace()
  beforeAll(async () => {
    fleet = await startFleet(workspace)
    for (const { api } of [fleet.one, fleet.two]) await guardBreakGlass(api)
    await deploy()
    succeeded(await fleet.project.run('sync --token-dir tokens'))
  })
  afterAll(() => workspace.close())
  beforeEach(async () => {
    await fleet.one.clear()
    await install()
  })
}
