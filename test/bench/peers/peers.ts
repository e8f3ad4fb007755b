import { createDevCertificates } from '#cli/emulators/tls.ts'
import { startApiServer } from '#test/cluster/parts/control-plane.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { MachineSpeed } from '../machine-speed.ts'
import { compareAudit } from './audit.ts'
import { MOST_CONTAINERS } from './cases.ts'
import { compareCel } from './cel-go.ts'
import type { Attempt, Contender, Ground } from './contender.ts'
import { startCountersign } from './countersign.ts'
import { startImages } from './images.ts'
import { compareLambda } from './lambda/compare.ts'
import { compareRestricted } from './lambda/restricted.ts'
import { runCase, warmUp } from './load.ts'
import { type PeerOptions, peerOptions, USAGE } from './options.ts'
import { startBareNode, startCosignWebhook, startFloor, startRatify } from './others.ts'
import { install, prove } from './pods.ts'
import { peakMb } from './proc.ts'
import { nodeProgram, ownProgram } from './programs.ts'
import { beside, printCase, printRow, printVerdicts, verdictsOf } from './report.ts'
import { compareScan } from './scan.ts'

const CLUSTER_PROGRAMS = ['etcd', 'kube-apiserver', 'cosign', 'docker-registry']

/** `npm run bench -- --peers`. Returns the exit code: 1 when a target is missed or a part did not run, 2 for bad arguments or a run that does not count. */
export async function benchPeers(args: string[]): Promise<number> {
  let options: PeerOptions
  try {
    options = peerOptions(args)
  } catch (thrown) {
    console.error(`${(thrown as Error).message}\n${USAGE}`)
    return 2
  }
  return MachineSpeed.watch((speed) => compareAll(options, speed))
}

async function compareAll(options: PeerOptions, speed: MachineSpeed): Promise<number> {
  const failed: string[] = []
  const attempt: Attempt = async (name, work) => {
    try {
      return await work()
    } catch (thrown) {
      console.error(`${name}: ${(thrown as Error).message}`)
      failed.push(name)
      return undefined
    }
  }
  const { hasCel, hasAudit, hasScan, hasLambda, cases, scale, library } = options
  if (library !== undefined)
    return (await attempt('restricted', () => compareRestricted(options, library, speed))) ? 0 : 1
  const met = [
    // First, while this process has no garbage of the load to collect.
    !hasCel || (await attempt('cel-go', () => compareCel(ownProgram('cel-go'), scale))),
    !hasAudit || (await attempt('audit', () => compareAudit(scale))),
    !hasScan || (await attempt('scan', () => compareScan(scale))),
    !hasLambda || (await attempt('lambda', () => compareLambda(options, attempt, speed))),
    cases.length === 0 || (await attempt('admission', () => admission(options, attempt, speed))),
  ]
  if (failed.length > 0) console.log(`\nNOT MEASURED: ${failed.join(', ')}`)
  return failed.length === 0 && met.every(Boolean) ? 0 : 1
}

async function admission(
  { cases, nodes, scale }: PeerOptions,
  attempt: Attempt,
  speed: MachineSpeed,
): Promise<boolean> {
  if (process.platform !== 'linux') throw new Error('CPU and memory are read from /proc of Linux')
  const missing = CLUSTER_PROGRAMS.filter(isMissing)
  if (missing.length > 0)
    throw new Error(`not in KUBEBUILDER_ASSETS or on the PATH: ${missing.join(', ')}`)
  const workspace = new Workspace()
  try {
    const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
    const images = await startImages(workspace)
    const contenders = await startContenders({ workspace, tls, images }, nodes, attempt)
    const { api } = await startApiServer(workspace, tls, [])
    const known = await images.signed(MOST_CONTAINERS)
    const unsigned = await images.unsigned()
    for (const contender of contenders) {
      await install(api, contender, known[0]!)
      await prove(api, contender, known[0]!, unsigned)
    }
    console.log(INTRODUCTION)
    const field = { api, images, contenders, known, scale }
    await warmUp(field, cases)
    await speed.sample('after the warm-up')
    const met: boolean[] = []
    for (const shape of cases) {
      const samples = await runCase(field, shape)
      await speed.sample(`after ${shape.name}`)
      printCase(shape, samples)
      met.push(printVerdicts(verdictsOf(shape.kind, samples)))
    }
    printMemory(contenders)
    return met.every(Boolean)
  } finally {
    await workspace.close()
  }
}

const INTRODUCTION = `
Every contender but the no-op has admitted and pinned a signed image, and denied an unsigned one.
Latency is that of creating a Pod, mutate and validate included; ratios are to Ratify. Ratify's CPU
and memory are its own, but its latency includes an adapter where an installation has Gatekeeper.`

async function startContenders(ground: Ground, nodes: readonly string[], attempt: Attempt) {
  const started: (Contender | undefined)[] = []
  const files = new Set<string>()
  for (const name of nodes) {
    const node = await attempt(`Node ${name}`, () => nodeProgram(name))
    if (node === undefined || files.has(node.file)) continue
    files.add(node.file)
    started.push(await attempt(`Countersign on ${node.file}`, () => startCountersign(ground, node)))
  }
  if (!started.some(Boolean)) throw new Error('Countersign did not start on any Node')
  started.push(
    await attempt('Ratify', () => startRatify(ground)),
    await attempt('Go webhook on cosign', () => startCosignWebhook(ground)),
    await attempt('Bare webhook in Node', () => startBareNode(ground)),
    await attempt('No-op webhook', () => startFloor(ground)),
  )
  return started.filter((contender) => contender !== undefined)
}

function printMemory(contenders: readonly Contender[]): void {
  const ratify = contenders.find(({ role }) => role === 'ratify')
  console.log('\nPeak resident memory over the whole run, MB')
  for (const { name, pid } of contenders)
    printRow(name, [beside(peakMb(pid), ratify && peakMb(ratify.pid), 0)])
}
