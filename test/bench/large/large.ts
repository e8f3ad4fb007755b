import { parseArgs } from 'node:util'
import { MachineSpeed } from '../machine-speed.ts'
import { printVerdicts } from '../peers/report.ts'
import { measureCluster } from './cluster.ts'
import { measureDefaultDeny } from './default-deny.ts'
import { measureDigestMap } from './digest-map.ts'
import { measureEqualClusters } from './equal-clusters.ts'
import { checkDefaultDeny, checkFleet, checkGrowth, checkMap, type Figures } from './report.ts'

const CASES = ['cluster', 'fleet', 'map', 'deny']

/** A smaller cluster would have no ValidatingPolicy for Pods. */
const MIN_SCALE = 0.02

const USAGE = `Usage: npm run bench -- --large [--cluster-policies DIR] [--scale N]… [--case NAME]…
  --cluster-policies  a checkout of Kyverno's policy library (default: policies of our own)
  --scale   1 is the large cluster, and 0.1 the usual size (default: both)
  --case    cluster for a real API server, fleet for status of equal clusters, map for the
            digest map's policy, or deny for a default-deny policy (default: all)
COUNTERSIGN_CLI names another build of the command to measure.`

type Options = ReturnType<typeof parseOptions>

/** Returns the exit code: 1 if a target is missed, and 2 for bad arguments or a run that does not count. */
export async function benchLarge(args: string[]): Promise<number> {
  let options: Options
  try {
    options = parseOptions(args)
  } catch (thrown) {
    console.error(`${thrown instanceof Error ? thrown.message : thrown}\n${USAGE}`)
    return 2
  }
  return MachineSpeed.watch((speed) => measureAll(options, speed))
}

async function measureAll(
  { scales, cases, library }: Options,
  speed: MachineSpeed,
): Promise<number> {
  // That case alone runs without a real API server.
  if (cases.some((name) => name !== 'fleet')) await speed.sample('at the start')
  const results: boolean[] = []
  let smaller: Figures | undefined
  const measure = async (scale: number, ofPolicies = scale) => {
    const figures = await measureCluster({ scale, ofPolicies, library, speed })
    results.push(printVerdicts(figures.failures.map((text) => ({ text, isMet: false }))))
    return figures
  }
  for (const scale of cases.includes('cluster') ? scales : []) {
    const between = smaller && (await measure(smaller.scale, scale))
    const figures = await measure(scale)
    if (smaller && between) {
      console.log(`\nGrowth from scale ${smaller.scale} to ${scale}`)
      results.push(printVerdicts(checkGrowth(smaller, between, figures)))
    }
    smaller = figures
  }
  for (const scale of cases.includes('fleet') ? scales : []) {
    console.log(`\nStatus with the policies and exceptions of scale ${scale}`)
    results.push(printVerdicts([checkFleet(await measureEqualClusters(scale, library))]))
  }
  for (const scale of cases.includes('map') ? scales : []) {
    console.log(`\nThe API server's CPU for a Pod, with the digest map of scale ${scale}`)
    results.push(printVerdicts((await measureDigestMap(scale)).map(checkMap)))
    await speed.sample(`after the digest map of scale ${scale}`)
  }
  for (const scale of cases.includes('deny') ? scales : []) {
    console.log(`\nThe commands' CPU with a default-deny policy, at scale ${scale}`)
    results.push(printVerdicts((await measureDefaultDeny(scale, library)).map(checkDefaultDeny)))
    await speed.sample(`after default deny at scale ${scale}`)
  }
  return results.every(Boolean) ? 0 : 1
}

function parseOptions(args: string[]) {
  const { values } = parseArgs({
    args,
    options: {
      large: { type: 'boolean' },
      'cluster-policies': { type: 'string' },
      scale: { type: 'string', multiple: true, default: ['0.1', '1'] },
      case: { type: 'string', multiple: true, default: CASES },
    },
  })
  const unknown = values.case.find((name) => !CASES.includes(name))
  if (unknown !== undefined) throw new Error(`There is no case ${unknown}`)
  const scales = values.scale.map(Number).sort((a, b) => a - b)
  if (!scales.every((scale) => Number.isFinite(scale) && scale >= MIN_SCALE))
    throw new Error(`--scale takes a number of at least ${MIN_SCALE}`)
  return { scales, cases: values.case, library: values['cluster-policies'] }
}
