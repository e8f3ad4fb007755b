import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, expect } from 'vitest'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { countersign } from '#test/cli/harness.ts'
import { storedNamespace, writeAuditProject, writePolicies } from '#test/fakes/running.ts'
import { createWorld, type PushedImage, policyText } from '#test/fakes/world.ts'

type Policies = readonly (string | object)[]

export interface Setup {
  /** Defaults to one policy, `signed`. */
  policies?: Policies
  /** Those of `--policies`. */
  proposed?: Policies
  cluster?: object
  registries?: object
  /** Other members of the config. */
  config?: object
}

const toTexts = (policies: Policies) =>
  policies.map((each) => (typeof each === 'string' ? each : JSON.stringify(each)))

/** The image and `imageID` of a container that runs it. */
export const runs = ({ tagged, reference, digest }: PushedImage) =>
  [tagged, `${reference}@${digest}`] as const

/** The config of tests whose exceptions have conditions of every kind, or none. */
export const WIDE_EXCEPTIONS = { exceptions: { clusterWide: ['shop'] } }

/** A registry with two images, and the functions that audit a dump. Each config starts from `base`. */
export async function startAudits(base: object = {}) {
  const world = await createWorld()
  const folder = await mkdtemp(path.join(tmpdir(), 'audit-'))
  afterAll(async () => {
    await world.close()
    await rm(folder, { recursive: true })
  })

  async function run(objects: readonly object[], setup: Setup, ...args: string[]) {
    const { policies = [policyText(world.keys)], proposed, cluster, registries } = setup
    const clusters = [{ name: 'prod', ...cluster }]
    const config = await writeAuditProject(
      folder,
      world.registry.host,
      toTexts(policies),
      clusters,
      registries,
      { ...base, ...setup.config },
    )
    const [dump, next] = [path.join(folder, 'dump.json'), path.join(folder, 'next')]
    const items = [storedNamespace('shop'), ...objects]
    await writeFile(dump, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
    if (proposed) await writePolicies(next, toTexts(proposed))
    const whatIf = proposed ? ['--policies', next] : []
    return countersign(['audit', '--config', config, '-f', dump, ...whatIf, ...args])
  }

  /** `found` has a line for each finding, and then the exit code. */
  async function audit(objects: readonly object[], setup: Setup = {}) {
    const { code, out, err } = await run(objects, setup, '-o', 'json')
    expect(out, err).not.toBe('')
    const report: AuditReport = JSON.parse(out)
    const workloads = report.clusters.flatMap((cluster) => cluster.workloads)
    const lines = workloads.flatMap(({ name, findings }) =>
      findings.map(({ type, isNew }) => `${name} ${type}${isNew ? ' new' : ''}`),
    )
    return { report, workloads, found: [...lines, code] }
  }

  const signed = await world.push('signed', ['release'])
  return { world, signed, unsigned: await world.push('unsigned', []), run, audit }
}
