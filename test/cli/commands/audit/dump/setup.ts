import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, beforeEach, expect } from 'vitest'
import type { Io } from '#cli/common/io.ts'
import type { JsonObject } from '#shared/json.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { countersign } from '#test/cli/harness.ts'
import { runningPod, writeAuditProject } from '#test/fakes/running.ts'
import { createWorld, type PushedImage, policyText, type World } from '#test/fakes/world.ts'
import { runs, WIDE_EXCEPTIONS } from '../setup.ts'

export let world: World
export let folder: string
export let signed: PushedImage
export let unsigned: PushedImage

export interface Setup {
  policies?: string[]
  cluster?: object
  args?: string[]
  io?: Partial<Io>
}

export async function run(input: readonly JsonObject[] | string, setup: Setup = {}) {
  const { policies = [policyText(world.keys)], cluster, args = [], io } = setup
  const clusters = [{ name: 'prod', ...cluster }]
  const config = await writeAuditProject(
    folder,
    world.registry.host,
    policies,
    clusters,
    {},
    WIDE_EXCEPTIONS,
  )
  const dump = path.join(folder, 'dump.json')
  const list = { apiVersion: 'v1', kind: 'List', items: input }
  await writeFile(dump, typeof input === 'string' ? input : JSON.stringify(list, null, 4))
  return countersign(['audit', '--config', config, '-f', dump, ...args], io)
}

/** Audits a dump. `found` has `workload type` for each finding. */
export async function audit(objects: readonly JsonObject[], setup: Setup = {}) {
  const { code, out, err } = await run(objects, {
    ...setup,
    args: ['-o', 'json', ...(setup.args ?? [])],
  })
  expect(out, err).not.toBe('')
  const report: AuditReport = JSON.parse(out)
  const workloads = report.clusters.flatMap((cluster) => cluster.workloads)
  const findings = workloads.flatMap((workload) => workload.findings)
  const found = workloads.flatMap((each) => each.findings.map(({ type }) => `${each.name} ${type}`))
  expect(report.exitCode).toBe(code)
  return { code, report, workloads, findings, found }
}

export const signedPod = (name: string, options = {}) => runningPod(name, [runs(signed)], options)
export const unsignedPod = (name: string, options = {}) =>
  runningPod(name, [runs(unsigned)], options)

export const policyWith = (spec: string) => policyText(world.keys, { spec })

/** Each test file calls this once. It starts a registry with two images, and makes a folder for the project. */
export function useDumps(): void {
  beforeAll(async () => {
    world = await createWorld()
    folder = await mkdtemp(path.join(tmpdir(), 'audit-'))
    signed = await world.push('signed', ['release'])
    unsigned = await world.push('unsigned', [])
  })
  beforeEach(() => world.reset())
  afterAll(async () => {
    await world.close()
    await rm(folder, { recursive: true })
  })
}
