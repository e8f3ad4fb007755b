import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, onTestFinished } from 'vitest'
import { parse } from 'yaml'
import type { Io } from '#cli/common/io.ts'
import type { JsonObject } from '#shared/json.ts'
import { countersign } from '#test/cli/harness.ts'
import { startLambdaAccount } from '#test/fakes/lambda/account.ts'
import {
  type FakeBuild,
  KINDS,
  type LambdaCall,
  type LambdaFault,
} from '#test/fakes/lambda/service.ts'
import { runningPod } from '#test/fakes/running.ts'
import { createWorld, type PushedImage, policyText, type World } from '#test/fakes/world.ts'
import { createProject } from './setup.ts'

// The tools and Lambda are fakes, and the functions are real. The suite `cluster` has OpenTofu.

export type Target = 'aws' | 'terraform'

/** The files of a build. With the key `other`, it denies the Pod that runs. */
export interface Files {
  key?: 'release' | 'other'
  rights?: string[]
  /** Further policies. */
  more?: object[]
  config?: object
  cluster?: object
  /** The version of Countersign that the functions claim to be. */
  claims?: string
  /** Runs whenever the published build is invoked. */
  onInvoke?: () => void
}

let world: World
let image: PushedImage

/** Each test file calls this once. */
export function useRegistry(): void {
  beforeAll(async () => {
    world = await createWorld()
    image = await world.push('shop/signed', ['release'])
  })
  afterAll(() => world.close())
}

/** An empty account, and a cluster in which a signed image runs. */
export async function openAccount(target: Target) {
  /** By folder: what a build makes of its files. */
  const builds = new Map<string, FakeBuild>()
  const account = await startLambdaAccount(async (folder) => builds.get(folder)!)
  onTestFinished(account.close)

  async function checkOut() {
    const project = await createProject(world, [runningPod('web', [[image.pinned, image.pinned]])])
    const { folder, configFile } = project
    account.install(path.join(folder, 'bin'))
    return {
      folder,
      write: project.write,
      async edit(id: string, { key = 'release', rights = [], onInvoke, ...files }: Files = {}) {
        const policies = [policyText(world.keys, { attestors: [key] }), ...(files.more ?? [])]
        const { version } = await project.release(id, { policies, ...files })
        const invoke: FakeBuild['invoke'] = async (_, { countersign: question, cluster, pod }) => {
          onInvoke?.()
          if (question === 'trusted') return (await version.describe())[0]
          return version.send({ name: `${cluster}` }, pod as JsonObject)
        }
        builds.set(folder, { id, rights, invoke })
      },
      async deploy(args: readonly string[] = [], io: Partial<Io> = {}) {
        const isAsked = target === 'aws' || args.includes('-auto-approve=false')
        const approval = isAsked ? [] : ['-auto-approve']
        const line = ['deploy', `--config=${configFile}`, `--target=${target}`, '--']
        const env = { ...project.env, ...account.env, ...io.env }
        const { code, out, err } = await countersign([...line, ...approval, ...args], {
          ...io,
          env,
        })
        return { code, serving: listServing(), said: err + out }
      },
      build: () => account.tools.build(folder),
      /** Runs the tool without `countersign deploy`. Returns whether it has succeeded. */
      applyPlainly(): boolean {
        try {
          account.tools[target === 'aws' ? 'deployStack' : 'apply'](folder)
          return true
        } catch {
          return false
        }
      },
      readEndpoint: async () => parse(await readFile(configFile, 'utf8')).endpoint,
    }
  }

  /** The builds that get the calls of mutate and of validate. */
  const listServing = () => KINDS.map((kind) => account.lambda.getServing(kind)?.id).join(' ')

  /** Lets Lambda answer the first `times` calls that match with this error. */
  function failCalls(match: Partial<LambdaCall>, fault: LambdaFault, times = Infinity): void {
    let count = 0
    account.lambda.beforeCall = (call) => {
      const isMatch = Object.entries(match).every(([key, value]) => Object(call)[key] === value)
      return isMatch && count++ < times ? fault : undefined
    }
  }

  const listCommands = () => account.toolCalls.map(({ command }) => command)
  const listRights = () => account.tools.statements.map(({ Action }) => Action)
  return { account, checkOut, listServing, failCalls, listCommands, listRights }
}

/** An account in which the build `old` serves as version 1, and a checkout with the files of `new`. */
export async function openDeployed(target: Target, files: Files = {}, old: Files = {}) {
  const opened = await openAccount(target)
  const project = await opened.checkOut()
  await project.edit('old', old)
  await project.build()
  project.applyPlainly()
  await project.edit('new', files)
  return { ...opened, project, lambda: opened.account.lambda }
}
