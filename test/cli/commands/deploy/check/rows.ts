import { afterAll, beforeAll, expect, test } from 'vitest'
import { CheckFailed, deployChecked } from '#cli/commands/deploy/check.ts'
import type { Rollout, Version } from '#cli/commands/deploy/rollout.ts'
import { Tools } from '#cli/commands/deploy/tools.ts'
import { CommandError } from '#cli/common/errors.ts'
import { readConfig } from '#cli/config/files.ts'
import { recorder } from '#test/cli/harness.ts'
import { runningPod } from '#test/fakes/running.ts'
import { createWorld, type PushedImage, policyText, type World } from '#test/fakes/world.ts'
import { createProject, type Release } from '../setup.ts'

export let world: World
let images: Record<'signed' | 'unsigned', PushedImage>

export const signed = (options: Parameters<typeof policyText>[1] = {}) =>
  policyText(world.keys, options)
export const good = (more: Partial<Release> = {}): Release => ({ policies: [signed()], ...more })

export const wrongKey = (more = {}) =>
  good({ policies: [signed({ attestors: ['other'] })], ...more })

export const REFUSED = {
  fetch: async () => Response.json({ errors: [{ code: 'DENIED' }] }, { status: 403 }),
}
export const NO_SEAL = { env: { SEAL: '' } }
export const WARNS = { config: { deployCheck: 'warn' } }

export const TOO_OLD: Partial<Version> = {
  send: async () => ({ allowed: false, message: '', warnings: '' }),
  describe: async () => [{ statusCode: 400 }],
}

interface Scenario {
  /** There is no serving version if this is null. */
  before?: Release | null
  after: Release
  serving?: Partial<Version>
  next?: Partial<Version>
  /** The cluster's login may not list Pods if this is null. */
  pods?: (keyof typeof images)[] | null
  isForced?: boolean
  /** The end of the URL of a webhook that the cluster has. Null if its login may not read webhooks. */
  route?: string | null
  /** Further labels of its configuration. */
  labels?: Record<string, string>
  obstacle?: string
  /** Without it, the lines about what the change lets in are left out of what was printed. */
  showsLetsIn?: true
  /** What the platform says once the traffic has moved. */
  servingInTheEnd?: string
  /** `stages` can check first. `reverts` can only go back, and `replaces` not even that. */
  platform?: 'stages' | 'reverts' | 'replaces'
  /** Present if calls follow the traffic late on this platform. */
  waitUntilServing?: () => Promise<void>
  on?: Partial<Record<'deploy' | 'promote', () => void>>
}

function toWebhooks({ route, labels }: Scenario): object[] | null {
  if (route === null) return null
  const metadata = {
    name: `${route?.includes('/validate/') ? 'validate' : 'mutate'}.countersign.dev`,
    labels: {
      'app.kubernetes.io/managed-by': 'countersign',
      'countersign.dev/cluster': 'prod',
      ...labels,
    },
  }
  const clientConfig = { url: `https://admission.shop.dev/v1/prod/token/${route}` }
  return route === undefined ? [] : [{ metadata, webhooks: [{ name: 'a', clientConfig }] }]
}

/** The lines with which standard output starts. */
const LETS_IN = /^(Lets in nothing new|.* this change lets in)\n( {2}.*\n)*/

/** Returns how the command would end, what was done to the platform, and all that was printed. */
export async function deploy(scenario: Scenario) {
  const { before = good(), after, pods = ['signed'], platform = 'stages', on } = scenario
  const running = pods?.map((name) =>
    runningPod(name, [[images[name].pinned, images[name].pinned]]),
  )
  const { release, folder, configFile, env } = await createProject(
    world,
    running,
    toWebhooks(scenario),
  )
  const old = before && { ...(await release('v1', before)).version, ...scenario.serving }
  const { version } = await release('v2', after)
  const { config, written } = await readConfig(configFile)
  const steps: string[] = []
  const step = (name: 'deploy' | 'promote' | 'goBack') => async () => {
    steps.push(name)
    if (name !== 'goBack') on?.[name]?.()
  }
  let isStaged = false
  const rollout: Rollout = {
    findObstacle: async () => scenario.obstacle,
    findServing: async () => old ?? undefined,
    readServing: async () => {
      const hasMoved = steps.includes(isStaged ? 'promote' : 'deploy') && !steps.includes('goBack')
      return hasMoved ? (scenario.servingInTheEnd ?? version.name) : old?.name
    },
    discard: async () => undefined,
    ...(scenario.waitUntilServing && { waitUntilServing: scenario.waitUntilServing }),
    deploy(keepsServing) {
      isStaged = keepsServing && platform === 'stages'
      return step('deploy')()
    },
    findNew: async () => ({
      ...version,
      ...scenario.next,
      ...(isStaged && { promote: step('promote') }),
      ...(platform === 'reverts' && { goBack: step('goBack') }),
    }),
  }
  const { io, ran } = recorder({ env })
  const { isForced = false } = scenario
  const job = {
    io,
    tools: new Tools(io, folder),
    configFile,
    folder,
    config,
    written,
    args: [],
    isForced,
  }
  const code = await deployChecked(job, rollout).then(
    () => 0,
    (thrown) => {
      if (thrown instanceof CheckFailed) return thrown.exitCode
      if (!(thrown instanceof CommandError)) throw thrown
      ran.err += thrown.message
      return 2
    },
  )
  const out = scenario.showsLetsIn ? ran.out : ran.out.replace(LETS_IN, '')
  return { result: [code, ...steps].join(' '), said: ran.err + out }
}

type Row = [name: string, scenario: () => Scenario, result: string, said: RegExp | string]

export function testRows(rows: Row[]): void {
  test.each(rows)('%s', async (_, scenario, result, said) => {
    expect(await deploy(scenario())).toEqual({ result, said: expect.stringMatching(said) })
  })
}

export const [PASSES, STOPS, STOPS_EARLY] = ['0 deploy promote', '1 deploy', '1']

/** Each test file calls this once. It starts a registry with a signed and an unsigned image. */
export function useImages(): void {
  beforeAll(async () => {
    world = await createWorld()
    images = {
      signed: await world.push('shop/signed', ['release']),
      unsigned: await world.push('shop/unsigned', []),
    }
  })
  afterAll(() => world.close())
}
