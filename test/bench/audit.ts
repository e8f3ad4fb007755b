import { chmodSync } from 'node:fs'
import path from 'node:path'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { writeAuditProject } from '#test/fakes/running.ts'
import { createWorld, type PushedImage, type World } from '#test/fakes/world.ts'
import { measureCommand } from './command.ts'
import { fleetPod, pushImages, startFleetApi } from './fleet.ts'
import { measure } from './measure.ts'

const TARGET = { clusters: 30, pods: 5000, digests: 500, megabytes: 500 }

/** The CPU for each Pod, as a multiple of that for reading and writing the Pod as JSON. */
const MAX_CPU_RATIO = 8

/** Twice the Pods may take this many times the CPU: linear, and a little for noise. */
const MAX_GROWTH = 2.25

/** Twice the Pods may make this many times the requests: a slow answer adds a second search. */
const MAX_REQUEST_GROWTH = 1.25

/** Stands in for `kubectl config view`, so that the benchmark needs no program but Node. */
const KUBECTL = '#!/bin/sh\ncat kubeconfig.json\n'

/** Measures the whole command on a fleet, with the policy of `init`. False if a target is missed. */
export async function printAudit(): Promise<boolean> {
  const { clusters, pods, digests } = TARGET
  const [world, workspace] = [await createWorld(), new Workspace()]
  try {
    const images = await pushImages(world, digests)
    const half = await auditFleet(world, workspace, pods / 2, images)
    const whole = await auditFleet(world, workspace, pods, images)
    console.log(`\nAudit of ${clusters} clusters with ${digests} digests, the whole command`)
    for (const { count, cpu, megabytes, requests } of [half, whole]) {
      const figures = `${cpu.toFixed(1)} s CPU  ${megabytes.toFixed(0)} MB  ${requests} registry requests`
      console.log(`  ${`${count} Pods in each`.padEnd(46)} ${figures}`)
    }
    const ratio = (whole.cpu * 1e6) / (clusters * pods) / (await measureJsonUs(images))
    console.log(
      `  a Pod takes ×${ratio.toFixed(1)} the CPU of reading and writing it as JSON, at most ${MAX_CPU_RATIO}`,
    )
    const missed = Object.entries({
      CPU: !(ratio <= MAX_CPU_RATIO),
      memory: whole.megabytes > TARGET.megabytes,
      'linear growth': whole.cpu > half.cpu * MAX_GROWTH,
      'requests independent of Pods': whole.requests > half.requests * MAX_REQUEST_GROWTH,
    }).filter(([, isMissed]) => isMissed)
    for (const [target] of missed) console.log(`  missed: ${target}`)
    return missed.length === 0
  } finally {
    await Promise.all([world.close(), workspace.close()])
  }
}

async function measureJsonUs(images: readonly PushedImage[]): Promise<number> {
  const text = JSON.stringify(fleetPod(0, images))
  const baseline = { name: 'JSON', run: () => JSON.stringify(JSON.parse(text)), runs: 5000 }
  const [row] = await measure(baseline, [])
  return row?.cpuUs ?? Number.NaN
}

async function auditFleet(
  world: World,
  workspace: Workspace,
  count: number,
  images: readonly PushedImage[],
) {
  const api = await startFleetApi(count, images)
  try {
    const clusters = Array.from({ length: TARGET.clusters }, (_, at) => ({ name: `prod-${at}` }))
    const policy = renderPolicy({ publicKey: world.keys.release })
    await writeAuditProject(workspace.folder, world.registry.host, [policy], clusters)
    workspace.write('kubeconfig.json', {
      clusters: [{ name: 'fleet', cluster: { server: api.url } }],
      contexts: [{ name: 'fleet', context: { cluster: 'fleet' } }],
    })
    chmodSync(workspace.write('bin/kubectl', KUBECTL), 0o755)
    world.reset()
    const env = { PATH: `${path.join(workspace.folder, 'bin')}:/usr/bin:/bin` }
    const { report, ...usage } = await measureAudit(workspace, [], env)
    if (report.clusters.some(({ pods }) => pods !== count)) throw new Error('Pods are missing')
    return { count, ...usage, requests: world.registry.requests.length }
  } finally {
    await api.close()
  }
}

/** Runs an audit that has to end with findings, in the workspace's project. */
export async function measureAudit(workspace: Workspace, args: readonly string[], env = {}) {
  const { code, stdout, stderr, ...usage } = await measureCommand(
    workspace,
    ['audit', '-o', 'json', ...args],
    env,
  )
  if (code !== 1) throw new Error(`audit ended with ${code}: ${stderr}${stdout.slice(0, 2000)}`)
  return { report: JSON.parse(stdout) as AuditReport, ...usage }
}
