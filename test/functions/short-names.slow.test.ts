import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { DRY_RUN_POD } from '#shared/admission/dry-run/pod.ts'
import { listFunctionReports } from '#shared/admission/dry-run/report.ts'
import { describeEndedTrial } from '#shared/tools/fleet/inspect/static-problems.ts'
import { examineWebhooks } from '#shared/tools/fleet/status/webhooks.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, type PushedImage, type World } from '#test/fakes/world.ts'
import {
  createRelease,
  pair,
  type Release,
  signedBy,
  startApiServer,
  startCluster,
} from './stale-webhooks-setup.ts'

useHeldTimers()

let world: World
let images: Record<'signed' | 'unsigned', PushedImage>
beforeAll(async () => {
  world = await createWorld()
  images = {
    signed: await world.push('signed', ['release']),
    unsigned: await world.push('unsigned', []),
  }
})
afterAll(() => world.close())

const SIX = ['b', 'c', 'd', 'e', 'f', 'g']

/** `auditing` are those of the policies that are on trial. */
const release = (names: string[], auditing: string[] = []) =>
  createRelease(
    world,
    names.map((name) =>
      signedBy(
        world,
        'release',
        name,
        auditing.includes(name) ? { validationActions: ['Audit'] } : {},
      ),
    ),
  )

describe('the functions, called by a short name,', () => {
  const STALE = /generated from other policies/

  // biome-ignore format: one row per line
  test.each<[string, string[], string[], RegExp]>([
    ['evaluate its policies', SIX, SIX, /^$/],
    ['evaluate all policies if one was added', ['a', ...SIX], SIX, STALE],
    ['evaluate all policies if one is not deployed yet', SIX, ['a', ...SIX], STALE],
  ])('%s', async (_, deployed, applied, warning) => {
    const create = await startCluster(world, pair(await release(deployed), await release(applied)))
    const [signed, unsigned] = [await create(images.signed.tagged), await create(images.unsigned.tagged)]
    expect([signed.verdict === 'admitted', unsigned.verdict === 'admitted']).toEqual([true, false])
    expect(signed.warnings.join()).toMatch(warning)
  })

  test('log that name in place of its policies', async () => {
    const own = await release(SIX)
    await (await startCluster(world, pair(own, own)))(images.signed.tagged)
    const asked = [expect.stringMatching(/^[0-9a-f]{16}\.p000-006\.short\.countersign\.dev$/)]
    expect(own.lines.flatMap((line) => (line.asked ? [line.asked] : []))).toEqual([asked, asked])
  })
})

test('a log line names five policies of a stored URL that has all names', async () => {
  const own = await release(SIX)
  const text = JSON.stringify(own.mutating).replace(/\/mutate\/[^"]+/, `/mutate/${SIX.join('/')}`)
  const stored = { ...own, mutating: JSON.parse(text) }
  await (await startCluster(world, pair(own, stored)))(images.signed.tagged)
  expect(own.lines.find((line) => line.asked)?.asked).toEqual([...SIX.slice(0, 5), 'and 1 more'])
})

describe('status, for the short name of a trial,', () => {
  const ALL = ['a', ...SIX]
  const listOfStatic = async (deployed: Release, applied: Release) => {
    const pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: DRY_RUN_POD, namespace: 'shop' },
      spec: { containers: [{ name: 'app', image: images.signed.tagged }] },
    }
    const { warnings } = await (await startApiServer(world, pair(deployed, applied)))(
      pod,
      undefined,
      true,
    )
    const reports = listFunctionReports(warnings.join('\n'), () => true)
    return describeEndedTrial(reports, deployed.config.clusters[0]!).map(
      ({ level, type }) => `${level} ${type}`,
    )
  }
  const isOpened = ({ deployment, validating }: Release, applied: Release) => {
    const commands = { sync: 'sync', update: 'sync', doctor: 'doctor', kubectl: 'kubectl' }
    const { problems } = examineWebhooks(
      { own: [applied.validating], all: [], others: [], listed: undefined, caBundle: undefined },
      [validating],
      { changes: [], unstated: [] },
      { deployment, cluster: deployment.config.clusters[0]!, hash: nodeHash, commands },
    )
    return problems.some(({ type }) => type === 'failing-open')
  }

  // biome-ignore format: one row per line
  test.each<[string, string[], string[], string[], boolean]>([
    ['finds nothing while it lasts', ALL, ALL, [], false],
    ['finds that it has ended', ALL, [], ['fail failing-open'], true],
    ['cannot tell of static webhooks if the name is of other policies', SIX, [], ['unknown not-tested'], true],
    ['finds nothing if no policy denies', SIX, SIX, [], false],
  ])('%s', async (_, names, auditing, ofStatic, ofStored) => {
    const [deployed, applied] = [await release(names, auditing), await release(ALL, ALL)]
    expect([await listOfStatic(deployed, applied), isOpened(deployed, applied)]).toEqual([ofStatic, ofStored])
  })
})
