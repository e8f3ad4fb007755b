import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { fleetManifests, fleetPolicies } from '#test/shared/tools/scan/fleet.ts'
import { yamlOf } from '#test/shared/tools/scan/scanned.ts'
import { median } from './measure.ts'

const TARGET = { manifests: 2000, policies: 46, megabytes: 300 }
/** The CPU of a small scan, as a multiple of that of a Node process that does nothing. */
const MAX_SMALL_SCAN_RATIO = 15
/** Four times the input may take this many times as long: linear, and a little for noise. */
const MAX_GROWTH = 4.5
const ROUNDS = 3
const CASES = process.env.COUNTERSIGN_CASES

const REPORT_USAGE = `data:text/javascript,import { writeSync } from 'node:fs';
  process.on('exit', () => writeSync(3, JSON.stringify(process.resourceUsage())))`

interface ScanLoad {
  name: string
  manifests: object[]
  policies: object[]
}

type Usage = Record<'cpu' | 'wall' | 'megabytes', number>

/** Times the whole command, from its start to the end of its text report. False if a target is missed. */
export function printScan(): boolean {
  const { manifests, policies } = TARGET
  const generated = (objects: number, rules: number): ScanLoad => ({
    name: `${objects} manifests × ${rules} policies`,
    manifests: fleetManifests(objects),
    policies: fleetPolicies(rules),
  })
  const [base, small] = [generated(manifests, policies), generated(10, 12)]
  const grown = [generated(4 * manifests, policies), generated(manifests, 4 * policies)]
  const usages = usagesOf([base, ...published(), ...grown, small])
  let isMet = true
  console.log('\nScan, the whole command')
  for (const [load, { cpu, wall, megabytes }] of usages) {
    const ratio = cpu / (usages.get(base)?.cpu ?? Number.NaN)
    const isWithin = grown.includes(load) ? ratio <= MAX_GROWTH : megabytes <= TARGET.megabytes
    const figures = `${cpu.toFixed(2)} s CPU  ×${ratio.toFixed(2)}  ${wall.toFixed(2)} s  ${megabytes.toFixed(0)} MB`
    console.log(`  ${load.name.padEnd(46)} ${figures}${isWithin ? '' : '  missed'}`)
    isMet &&= isWithin
  }
  const ratio = (usages.get(small)?.cpu ?? Number.NaN) / measureEmptyNode()
  const isQuick = ratio <= MAX_SMALL_SCAN_RATIO
  console.log(
    `  ${isQuick ? 'met' : 'missed'}: ${small.name} take ×${ratio.toFixed(1)} the CPU of an empty Node process, at most ${MAX_SMALL_SCAN_RATIO}`,
  )
  return isMet && isQuick
}

/** Seconds of CPU. Such a short run varies much, so this is the median of many. */
function measureEmptyNode(): number {
  return median(Array.from({ length: 5 * ROUNDS }, () => runNode(['-e', ''], '.', 0).cpu))
}

/** Kubescape's library and its test objects, where `COUNTERSIGN_CASES` names the public suites. */
function published(): ScanLoad[] {
  if (CASES === undefined) return []
  const { cases, policies, params } = JSON.parse(readFileSync(`${CASES}/vap/library.json`, 'utf8'))
  const manifests = Array.from({ length: TARGET.manifests }, (_, index) => {
    const { object } = cases[index % cases.length]
    return { ...object, metadata: { ...object.metadata, name: `object-${index}` } }
  })
  const all = [...Object.values(policies), params['default-control-configuration']]
  return [{ name: `${manifests.length} manifests × Kubescape's library`, manifests, policies: all }]
}

/** The medians of interleaved rounds. */
function usagesOf(loads: readonly ScanLoad[]): Map<ScanLoad, Usage> {
  const root = mkdtempSync(join(tmpdir(), 'countersign-bench-'))
  try {
    const all = loads.map((load, index) => ({
      load,
      folder: written(load, join(root, `${index}`)),
      runs: [] as Usage[],
    }))
    for (let round = 0; round < ROUNDS; round++)
      for (const { folder, runs } of all) runs.push(scanIn(folder))
    return new Map(
      all.map(({ load, runs }) => {
        const of = (key: keyof Usage) => median(runs.map((run) => run[key]))
        return [load, { cpu: of('cpu'), wall: of('wall'), megabytes: of('megabytes') }]
      }),
    )
  } finally {
    rmSync(root, { recursive: true })
  }
}

/** Seconds of CPU that each of these commands takes for the large scan: medians of alternating runs. */
export function measureLargeScan(programs: readonly string[]): number[] {
  const root = mkdtempSync(join(tmpdir(), 'countersign-bench-'))
  try {
    const load = {
      manifests: fleetManifests(TARGET.manifests),
      policies: fleetPolicies(TARGET.policies),
    }
    const folder = written({ name: '', ...load }, root)
    const rounds = Array.from({ length: ROUNDS }, () =>
      programs.map((each) => scanIn(folder, each).cpu),
    )
    return programs.map((_, index) => median(rounds.map((round) => round[index] ?? 0)))
  } finally {
    rmSync(root, { recursive: true })
  }
}

function written({ manifests, policies }: ScanLoad, folder: string): string {
  mkdirSync(join(folder, 'apps'), { recursive: true })
  writeFileSync(join(folder, 'policies.yaml'), yamlOf(...policies))
  for (const [index, each] of manifests.entries())
    writeFileSync(join(folder, 'apps', `${index}.yaml`), yamlOf(each))
  return folder
}

function scanIn(cwd: string, program = resolve('dist/cli/countersign.mjs')): Usage {
  return runNode([program, 'scan', 'apps', '-p', 'policies.yaml'], cwd, 1)
}

function runNode(line: readonly string[], cwd: string, exitCode: number): Usage {
  const args = ['--import', REPORT_USAGE, ...line]
  const started = performance.now()
  const { status, stderr, output } = spawnSync(process.execPath, args, {
    cwd,
    // Variables such as NODE_EXTRA_CA_CERTS can triple the time that Node itself takes to start.
    env: {},
    stdio: ['ignore', 'ignore', 'pipe', 'pipe'],
  })
  const wall = (performance.now() - started) / 1000
  // Node ends with 1 on a crash too.
  if (status !== exitCode || /\n +at /.test(`${stderr}`))
    throw new Error(`${line.join(' ')} ended with ${status}: ${stderr}`)
  const { userCPUTime, systemCPUTime, maxRSS } = JSON.parse(`${output[3]}`)
  return { cpu: (userCPUTime + systemCPUTime) / 1e6, wall, megabytes: maxRSS / 1024 }
}
