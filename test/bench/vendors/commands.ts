import { readFileSync } from 'node:fs'
import path from 'node:path'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { startApiServer } from '#test/cluster/parts/control-plane.ts'
import { freePort } from '#test/cluster/parts/ports.ts'
import { SERVER_VERSION } from '#test/cluster/parts/version.ts'
import { succeeded, Workspace } from '#test/cluster/parts/workspace.ts'
import { startLambdaAccount } from '#test/fakes/lambda/account.ts'
import { buildInProcess } from '#test/fakes/lambda/build.ts'
import { renderVendorPolicies } from '#test/fakes/vendor-policies.ts'
import { createWorld, type World } from '#test/fakes/world.ts'
import { measureCommand } from '../command.ts'
import { trustSecondKey } from '../deploy.ts'
import { CLUSTER, connectCommands, startFunctions } from '../large/cluster.ts'
import { createDefaultDeny } from '../large/default-deny.ts'
import { getSize } from '../large/documents.ts'
import { getCommandEnv, writeProject } from '../large/project.ts'
import { createWorkloads, fillCluster, type Workload } from '../large/workloads.ts'
import { printRow, type Verdict } from '../peers/report.ts'
import { nameCount } from './compare.ts'
import type { VendorOptions } from './options.ts'

/** Ten times the vendors may take twelve times the CPU. */
const MAX_GROWTH = 1.2

/** One screen, for stdout and stderr together. A long line takes several rows. */
const SCREEN = { rows: 50, columns: 120 }

/** 40 workloads with 200 Pods, so that the vendors' policies are most of the work. */
const SIZE = getSize(0.02)

/** Each command, and what its output has to say, or its figures would mean nothing. */
const COMMANDS = [
  ['lint', ['lint'], 'no errors, 0 warnings'],
  ['build', ['build', '--target=terraform', '--config=aws.yaml', '--out=built'], 'lambda'],
  ['sync', ['sync'], `${SIZE.workloads} entries`],
  ['refresh', ['sync', '--refresh-only'], `${SIZE.workloads} entries`],
  ['status', ['status', '--timeout=30m'], '1 protected'],
  ['audit', ['audit'], `${SIZE.workloads} workloads in 1 cluster: 0 failing`],
  [
    'deploy',
    ['deploy', '--target=terraform', '--', '-auto-approve'],
    `Compared ${SIZE.workloads} workloads`,
  ],
] as const

interface Figures {
  name: string
  cpu: number
  rows: number
}

/** Measures how the commands' CPU and output grow from the fewest vendors to the most. */
export async function measureCommands({ counts }: VendorOptions): Promise<Verdict[]> {
  // A single count is compared with itself, which leaves the length of the summaries to check.
  const [few = 0, many = few] = [counts[1], counts.at(-1)]
  const world = await createWorld()
  try {
    const workloads = await createWorkloads(world, SIZE)
    const smaller = await measureProject(world, workloads, few)
    const larger = many === few ? smaller : await measureProject(world, workloads, many)
    console.log("\nThe commands' seconds of CPU, and the rows that they print")
    printRow('', [nameCount(few), 'rows', nameCount(many), 'rows'])
    const maxRatio = (many / few) * MAX_GROWTH
    return larger.flatMap(({ name, cpu, rows }, at) => {
      const before = smaller[at]!
      printRow(name, [before.cpu.toFixed(1), `${before.rows}`, cpu.toFixed(1), `${rows}`])
      const ratio = cpu / before.cpu
      const about = `${name}, ${nameCount(many)}`
      return [
        {
          text: `${about}: ${ratio.toFixed(2)} times the CPU of ${nameCount(few)}, at most ${maxRatio.toFixed(1)}`,
          isMet: ratio > 0 && ratio <= maxRatio,
        },
        { text: `${about}: ${rows} rows, at most ${SCREEN.rows}`, isMet: rows <= SCREEN.rows },
      ]
    })
  } finally {
    await world.close()
  }
}

async function measureProject(
  world: World,
  workloads: readonly Workload[],
  vendors: number,
): Promise<Figures[]> {
  const workspace = new Workspace()
  try {
    const { env, startRotation } = await startProject(workspace, world, workloads, vendors)
    const figures: Figures[] = []
    for (const [name, args, expected] of COMMANDS) {
      if (name === 'deploy') await startRotation()
      const result = await measureCommand(workspace, args, env)
      const output = succeeded(result).stdout + result.stderr
      if (!output.includes(expected))
        throw new Error(`${name} did not say "${expected}": ${output}`)
      figures.push({ name, cpu: result.cpu, rows: countRows(output) })
    }
    return figures
  } finally {
    await workspace.close()
  }
}

function countRows(output: string): number {
  return output
    .trimEnd()
    .split('\n')
    .reduce((sum, { length }) => sum + Math.max(1, Math.ceil(length / SCREEN.columns)), 0)
}

/** Starts a real API server with the workloads, `serve` for its webhooks, and an AWS account. */
async function startProject(
  workspace: Workspace,
  world: World,
  workloads: readonly Workload[],
  vendors: number,
) {
  const [tls, port] = [await createDevCertificates({ hosts: ['127.0.0.1'] }), await freePort()]
  const registry = world.registry.host
  const config = writeProject(workspace, {
    documents: [createDefaultDeny()],
    registry,
    port,
    clusters: [CLUSTER],
    cluster: {
      kubernetes: SERVER_VERSION,
      webhooks: { caFile: workspace.write('ca.pem', tls.ca) },
    },
    settings: { pin: 'pods' },
  })
  // A build for Lambda refuses an endpoint with a port.
  workspace.write('aws.yaml', readFileSync(config, 'utf8').replace(`:${port}"`, '"'))
  const write = (name: string, text: string) => workspace.write(`policies/${name}`, text)
  const own = renderPolicy({
    publicKey: world.keys.release,
    action: 'Deny',
    images: [`${registry}/*`],
  })
  write('signed.yaml', own)
  for (const { name, text } of renderVendorPolicies(vendors)) write(name, text)

  const [plane] = await Promise.all([
    startApiServer(workspace, tls, []),
    startFunctions(workspace, tls, port),
  ])
  await fillCluster(plane.api, workloads)
  await connectCommands(workspace, plane.api, tls)
  // The tools of this account run in this process, so that a deployment consists of its check.
  const SEAL = btoa('s'.repeat(32))
  const account = await startLambdaAccount(() => buildInProcess(config, { SEAL }))
  workspace.onClose(account.close)
  account.install(path.join(workspace.folder, 'bin'))
  return {
    env: { ...getCommandEnv(workspace), ...account.env },
    /** The serving version then trusts a second key, which the files lack, so every workload is compared. */
    async startRotation(): Promise<void> {
      write('signed.yaml', trustSecondKey(own, world.keys.other))
      await account.tools.build(workspace.folder)
      account.tools.apply(workspace.folder)
      write('signed.yaml', own)
    },
  }
}
