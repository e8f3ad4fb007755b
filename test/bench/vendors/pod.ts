import type { Phase } from '#shared/admission/response.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { buildProject } from '../aws-project/project.ts'
import { startAwsServices } from '../aws-project/services.ts'
import { admitCold, findPath, type Webhooks } from '../cold-pod/admit.ts'
import { sumCpu } from '../cold-pod/instance.ts'
import type { TaggedImage } from '../peers/images.ts'
import { CLI, nodeProgram } from '../peers/programs.ts'
import type { Verdict } from '../peers/report.ts'
import { admitWarm, assertStrangerDenied, type Running } from './admit.ts'
import { type Cost, compareWithFirst, measureInTurns, nameCount, type Series } from './compare.ts'
import type { VendorOptions } from './options.ts'
import { startLambda, startServe } from './warm.ts'

export const POD_CASES = ['size', 'warm', 'serve', 'cold']

const COSTS = {
  annotations: { title: "A Pod's annotations", unit: 'bytes', maxRatio: 1.1 },
  log: { title: "A Pod's log lines", unit: 'bytes', maxRatio: 1.1 },
  warm: { title: "A warm Pod's CPU on Lambda", unit: 'ms', maxRatio: 1.25 },
  serve: { title: "A warm Pod's CPU in serve", unit: 'ms', maxRatio: 1.25 },
  cold: { title: "A cold Pod's CPU on Lambda", unit: 'ms', maxRatio: 1.3 },
  // It is to be no slower, and a twentieth is left for noise.
  beside: { title: "A cold Pod's CPU without vendors", unit: 'ms', maxRatio: 1.05 },
} satisfies Record<string, Cost>

const ROUNDS = 21
/** These come first, while V8 compiles most, and do not count. */
const WARM_UP_ROUNDS = 9
const PODS_IN_A_ROUND = 40

interface Project {
  name: string
  config: string
  webhooks: Webhooks
}

/** Measures one Pod with one of the team's own images, which is signed with a key in KMS and lies in ECR. */
export async function measurePod(options: VendorOptions): Promise<Verdict[]> {
  const { cases, counts, scale, otherCli } = options
  // The official build. That of conda-forge compiles Node's own modules at every start.
  const { file: node, version } = await nodeProgram('24')
  const workspace = new Workspace()
  try {
    const { env, push } = await startAwsServices(workspace)
    const build = async (name: string, cli: string, vendors: number): Promise<Project> => {
      const project = await buildProject(workspace, cli, name.replace(/\W+/g, '-'), { vendors })
      const configurations = await project.generateWebhooks()
      const describe = (phase: Phase) => ({
        ...{ node, env, entry: project.findEntry(phase) },
        path: findPath(configurations, phase),
      })
      const webhooks = { mutate: describe('mutate'), validate: describe('validate') }
      return { name, config: project.config, webhooks }
    }
    const projects: Project[] = []
    for (const count of counts) projects.push(await build(nameCount(count), CLI, count))
    const image = await push({ isSigned: true })
    console.log(`\nOne Pod under default deny, in both phases, with Lambda's Node ${version}`)

    const verdicts: Verdict[] = []
    const lambdas = await startAll(projects, ({ webhooks }) => startLambda(workspace, webhooks))
    if (cases.includes('size')) verdicts.push(...(await compareSizes(lambdas, image)))
    if (cases.includes('warm'))
      verdicts.push(...compareWithFirst(COSTS.warm, await measureWarm(lambdas, image, scale)))
    if (cases.includes('serve')) {
      const servers = await startAll(projects, async ({ config }) => ({
        send: await startServe(workspace, config, env),
      }))
      verdicts.push(...compareWithFirst(COSTS.serve, await measureWarm(servers, image, scale)))
    }
    if (cases.includes('cold')) {
      const other = otherCli === undefined ? [] : [await build('the other checkout', otherCli, 0)]
      const all = await measureCold([...other, ...projects], image, scale)
      verdicts.push(...compareWithFirst(COSTS.cold, all.slice(other.length)))
      if (other.length > 0) verdicts.push(...compareWithFirst(COSTS.beside, all.slice(0, 2)))
    }
    return verdicts
  } finally {
    await workspace.close()
  }
}

/** Starts the functions of each project, and proves that they deny. */
async function startAll<T extends Pick<Running, 'send'>>(
  projects: readonly Project[],
  start: (project: Project) => Promise<T>,
): Promise<(Project & T)[]> {
  const all: (Project & T)[] = []
  for (const project of projects) all.push({ ...project, ...(await start(project)) })
  for (const running of all) await assertStrangerDenied(running)
  return all
}

async function compareSizes(
  lambdas: readonly (Running & { countLogBytes(): number })[],
  image: TaggedImage,
): Promise<Verdict[]> {
  const annotations = await measureInTurns(lambdas, 1, async (lambda) =>
    Buffer.byteLength(JSON.stringify((await admitWarm(lambda, image, 1)).annotations)),
  )
  const logs = await measureInTurns(lambdas, 1, async (lambda) => {
    const before = lambda.countLogBytes()
    await admitWarm(lambda, image, 1)
    return lambda.countLogBytes() - before
  })
  return [...compareWithFirst(COSTS.annotations, annotations), ...compareWithFirst(COSTS.log, logs)]
}

async function measureWarm(
  all: readonly Running[],
  image: TaggedImage,
  scale: number,
): Promise<Series[]> {
  const measure = async (running: Running) =>
    (await admitWarm(running, image, PODS_IN_A_ROUND)).cpuMs
  await measureInTurns(all, WARM_UP_ROUNDS * scale, measure)
  return measureInTurns(all, ROUNDS * scale, measure)
}

function measureCold(projects: readonly Project[], { tag }: TaggedImage, scale: number) {
  return measureInTurns(projects, ROUNDS * scale, async ({ webhooks }) => {
    const { mutate, validate } = await admitCold(webhooks, tag)
    return sumCpu(mutate) + sumCpu(validate)
  })
}
