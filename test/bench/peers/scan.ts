import { readFileSync } from 'node:fs'
import path from 'node:path'
import type { ScanReport } from '#shared/tools/scan/report.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { fleetManifests, fleetValidatingPolicies } from '#test/shared/tools/scan/fleet.ts'
import { yamlOf } from '#test/shared/tools/scan/scanned.ts'
import { CLI } from './programs.ts'

/** The load of a full run. It is small, because Kyverno takes minutes for a larger one. */
const MANIFESTS = 200
const POLICIES = 20

/** The limit against drift, as a share of the CPU that Kyverno takes. The aim is a twentieth. */
const MAX_SHARE = 0.2

interface Measured {
  cpu: number
  wall: number
  /** `object policy pass`, or `fail` for anything else. */
  verdicts: string[]
}

/** Checks the same files with `scan` and with `kyverno apply`. False if the target is missed. */
export async function compareScan(scale: number): Promise<boolean> {
  if (isMissing('kyverno')) throw new Error('not in KUBEBUILDER_ASSETS or on the PATH: kyverno')
  const workspace = new Workspace()
  try {
    const count = MANIFESTS * scale
    workspace.write('apps.yaml', yamlOf(...fleetManifests(count)))
    workspace.write('policies.yaml', yamlOf(...fleetValidatingPolicies(POLICIES)))
    const [ours, theirs] = [await measureScan(workspace), await measureKyverno(workspace)]

    console.log(`\nScan of ${count} Pods and Deployments with ${POLICIES} ValidatingPolicies`)
    for (const [name, each] of Object.entries({ Countersign: ours, 'Kyverno CLI': theirs })) {
      const failed = each.verdicts.filter((verdict) => verdict.endsWith(' fail')).length
      const figures = `${each.cpu.toFixed(1)} s CPU  ${each.wall.toFixed(1)} s`
      console.log(`  ${name.padEnd(14)} ${figures}  ${failed} of ${each.verdicts.length} fail`)
    }
    const known = new Set(theirs.verdicts)
    const other = ours.verdicts.find((verdict) => !known.has(verdict))
    if (other !== undefined) throw new Error(`Kyverno does not have the verdict "${other}"`)
    if (ours.verdicts.length !== count * POLICIES || known.size !== count * POLICIES)
      throw new Error('an object lacks the verdict of a policy, so the work differs')
    const share = ours.cpu / theirs.cpu
    const shares = `×${share.toFixed(3)} of Kyverno's CPU, ×${(ours.wall / theirs.wall).toFixed(3)} of its time`
    console.log(`  ${shares}${share <= MAX_SHARE ? '' : '  missed'}`)
    return share <= MAX_SHARE
  } finally {
    await workspace.close()
  }
}

async function measureScan(workspace: Workspace): Promise<Measured> {
  const scan = [process.execPath, CLI, 'scan', 'apps.yaml', '-p', 'policies.yaml', '-o', 'json']
  const { output, ...usage } = await measure(workspace, scan)
  const { objects }: ScanReport = JSON.parse(output)
  const verdicts = objects.flatMap(({ name, passed, findings }) => [
    ...passed.map((policy) => `${name} ${policy} pass`),
    ...new Set(findings.map(({ policy, verdict }) => `${name} ${policy} ${verdict}`)),
  ])
  return { ...usage, verdicts }
}

async function measureKyverno(workspace: Workspace): Promise<Measured> {
  const apply = 'apply policies.yaml --resource=apps.yaml --policy-report --output-format=json'
  const { output, ...usage } = await measure(workspace, ['kyverno', ...apply.split(' ')])
  const results: { policy: string; result: string; resources: { name: string }[] }[] = output
    .split('\n')
    .flatMap((line) => (line.startsWith('{') ? JSON.parse(line).results : []))
  const verdicts = results.map(
    ({ policy, result, resources }) =>
      `${resources[0]?.name} ${policy} ${result === 'pass' ? 'pass' : 'fail'}`,
  )
  return { ...usage, verdicts }
}

/** Runs a command under bash's `time`. Its report goes to a file, since it has many megabytes. */
async function measure(workspace: Workspace, command: readonly string[]) {
  const script = `TIMEFORMAT='%R %U %S'; time "$@" > report.json`
  const { stderr } = await workspace.run('bash', ['-c', script, 'bash', ...command], {
    env: { LC_ALL: 'C' },
  })
  const output = readFileSync(path.join(workspace.folder, 'report.json'), 'utf8')
  if (!output.includes('{')) throw new Error(`${command[0]} gave no report: ${stderr}${output}`)
  const [wall = 0, user = 0, system = 0] = (stderr.trim().split('\n').at(-1) ?? '')
    .split(' ')
    .map(Number)
  return { output, wall, cpu: user + system }
}
