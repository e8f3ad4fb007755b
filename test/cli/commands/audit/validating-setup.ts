import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, expect } from 'vitest'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { countersign } from '#test/cli/harness.ts'
import {
  type PodOptions,
  runningPod,
  storedMetadata,
  storedNamespace,
  writeAuditProject,
} from '#test/fakes/running.ts'
import { requireTeam } from '#test/fakes/validating.ts'

export let folder: string

export function useAuditFolder() {
  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'audit-'))
  })
  afterAll(() => rm(folder, { recursive: true }))
}

export const TEAM = { labels: { team: 'a' } }

export const ROLES = 'clusterroles.rbac.authorization.k8s.io'

export const toTexts = (policies: readonly object[]) => policies.map((each) => JSON.stringify(each))

export const writeProject = (policies: readonly object[]) =>
  writeAuditProject(folder, 'registry.test', toTexts(policies))

export const stored = (
  apiVersion: string,
  kind: string,
  name: string,
  options?: PodOptions,
  more = {},
) => ({
  apiVersion,
  kind,
  metadata: storedMetadata(name, options),
  ...more,
})

export const service = (name: string, options?: PodOptions) =>
  stored('v1', 'Service', name, options)

export const role = stored('rbac.authorization.k8s.io/v1', 'ClusterRole', 'admin', {
  namespace: '',
})

export const pod = (name: string, options?: PodOptions) =>
  runningPod(name, [['app:latest', `app@sha256:${'1'.repeat(64)}`]], options)

export async function run(
  policies: readonly object[],
  objects: readonly object[],
  ...args: string[]
) {
  const dump = path.join(folder, 'dump.json')
  const items = [storedNamespace('shop'), ...objects]
  await writeFile(dump, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
  return countersign(['audit', '--config', await writeProject(policies), '-f', dump, ...args])
}

/** A line for each finding and each resource that was not listed, then the exit code. */
export function summarize({ clusters, exitCode }: AuditReport): (string | number)[] {
  const lines = clusters.flatMap(({ workloads, unlisted = [] }) => [
    ...workloads.flatMap(({ kind, name, findings }) =>
      findings.map(({ type, isNew }) => `${kind} ${name} ${type}${isNew ? ' new' : ''}`),
    ),
    ...unlisted.map(({ resource, type }) => `${resource} ${type}`),
  ])
  return [...lines, exitCode]
}

export async function audit(...args: Parameters<typeof run>): Promise<AuditReport> {
  const { out, err } = await run(...(args.concat('-o', 'json') as typeof args))
  expect(out, err).not.toBe('')
  return JSON.parse(out)
}

export const services = (options = {}) => requireTeam('team', ['services'], options)
