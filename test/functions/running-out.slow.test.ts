import { readFileSync } from 'node:fs'
import { afterAll, beforeEach, expect, test } from 'vitest'
import { parse } from 'yaml'
import { createTestClients } from '#cli/common/local/clients.ts'
import { attest } from '#cli/emulators/publish/sign.ts'
import { objectAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { ANY_REACH } from '#shared/policy/types.ts'
import { createKyvernoJudge } from '#shared/tools/scan/kyverno/judge.ts'
import { patternOf, readPage } from '#test/docs/pages.ts'
import { SCAN, scanOf } from '#test/fakes/scans.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { deploymentWith } from '#test/fakes/workloads.ts'
import { createWorld, podWith, START } from '#test/fakes/world.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { scanned, yamlOf } from '#test/shared/tools/scan/scanned.ts'
import { exception, type Settings, start } from './default-deny/setup.ts'

const world = await createWorld()
useHeldTimers((ms) => ms > 1000)
beforeEach(() => world.reset())
afterAll(() => world.close())

const HOUR_MS = 3_600_000
const inHours = (hours: number) => new Date(START + hours * HOUR_MS).toISOString()

const RECIPE = parse(readFileSync('examples/pipeline/policies/scanned.yaml', 'utf8'))
RECIPE.spec.matchImageReferences = [{ glob: `${world.registry.host}/*` }]
RECIPE.spec.attestors[0].cosign.key.data = world.keys.other
const withSpec = (spec: object) => ({ ...RECIPE, spec: { ...RECIPE.spec, ...spec } })

const DATE = 'timestamp(extractPayload(i, attestations.scan).predicate.metadata.scanFinishedOn)'
const IS_RECENT = `time.now() - ${DATE} < duration('168h')`
function requiring(check: string) {
  const own = { expression: `variables.images.all(i, ${check})`, message: 'too old' }
  return withSpec({ validations: [RECIPE.spec.validations[0], own] })
}

async function pushScanned(hours: number) {
  const image = await world.push(`scanned-${hours}`, [])
  const predicate = scanOf(START - hours * HOUR_MS)
  const attested = { predicateType: SCAN, predicate, layout: 'tag' } as const
  await attest(image.target, image, world.signers.other, attested)
  return image.tagged
}
const [daily, late, ageing, last] = [
  await pushScanned(25),
  await pushScanned(83),
  await pushScanned(100),
  await pushScanned(167),
]

/** The verb and the hours that each warning leaves, such as `will 68`. */
function summarize(texts: readonly string[]): string[] {
  return texts.map((text) => {
    const [, verb, time = ''] = /(\w+) fail policy scanned from (\S+),/.exec(text) ?? []
    return verb ? `${verb} ${(Date.parse(time) - START) / HOUR_MS}` : text
  })
}

async function apply(object: JsonObject, documents: object[] = [RECIPE], settings?: Settings) {
  const { denial, warnings } = await (await start(world, documents, settings)).admit(object)
  expect(denial).toBeUndefined()
  return warnings
}

async function scan(object: JsonObject, documents: object[]) {
  const now = () => START
  const plainHttp = [world.registry.host]
  const { live } = await createTestClients({ fetch, env: {}, plainHttp, offline: false, now })
  const services = { live, deadline: () => new AbortController().signal }
  const settings = { load: { exceptions: ANY_REACH }, now: START, services }
  const { exitCode, notices } = await scanned(
    yamlOf(object),
    documents,
    { isStrict: true },
    { now: START, kyverno: (given) => createKyvernoJudge(given, settings) },
  )
  expect(exitCode).toBe(0)
  return notices.map(({ message }) => message).filter((each) => each.includes('time passes'))
}

const NEEDS_SIGNATURE = `${IS_RECENT} ? true : verifyImageSignatures(i, [attestors.scanner]) > 0`

testVariants<[string, string[], object[], string[]]>(
  [
    ['a scan in its last hour', [last], [RECIPE], ['will 1']],
    ['no daily scan', [daily], [RECIPE], []],
    ['no scan with more than half of its time left', [late], [RECIPE], []],
    ['the oldest of several scans', [daily, ageing, last], [RECIPE], ['will 1']],
    [
      'no scan of an exempt image',
      [ageing, last],
      [RECIPE, exception(['scanned'], { images: [last], expiresAt: inHours(900) })],
      ['will 68'],
    ],
    ['no date that changes nothing', [last], [requiring(`${IS_RECENT} || i != ''`)], []],
    ['a verdict that would need the registry', [last], [requiring(NEEDS_SIGNATURE)], ['may 1']],
    ['a policy on trial', [last], [withSpec({ validationActions: ['Audit'] })], ['will 1']],
  ],
  oneIn(4),
)('applying and scanning a workload tell of %s', async (_, images, documents, expected) => {
  const object = deploymentWith(images)
  const told = [await apply(object, documents), await scan(object, documents)]
  expect(told.map(summarize)).toEqual([expected, expected])
})

testVariants<[string, Settings]>(
  [
    ['pin: pods', {}],
    ['pin: workloads', { cluster: { pin: 'workloads' } }],
    ['audit mode', { cluster: { mode: 'audit' } }],
  ],
  oneIn(3),
)('under %s, the warning costs no request to the registry', async (_, settings) => {
  async function count(image: string) {
    world.reset()
    const warnings = await apply(deploymentWith([image]), [RECIPE], settings)
    return [summarize(warnings), world.registry.requests.length]
  }
  const [, requests] = await count(daily)
  expect(await count(last)).toEqual([['will 1'], requests])
})

test("nobody is warned of a Pod or a controller's workload", FULL_ONLY, async () => {
  const owner = { apiVersion: 'example.com/v1', kind: 'App', name: 'a', uid: '1', controller: true }
  const owned = withMetadata(deploymentWith([last]), { ownerReferences: [owner] })
  expect([await apply(podWith([last])), await apply(owned)]).toEqual([[], []])
})

test('a restart of a workload is warned too', FULL_ONLY, async () => {
  const { admit } = await start(world, [RECIPE])
  const oldObject = (await admit(deploymentWith([last]))).object!
  const spec = objectAt(oldObject, 'spec')
  const template = withMetadata(objectAt(spec, 'template'), { annotations: { restarted: 'now' } })
  const restarted = { ...oldObject, spec: { ...spec, template } }
  const { warnings } = await admit(restarted, { operation: 'UPDATE', oldObject })
  expect(summarize(warnings)).toEqual(['will 1'])
})

test('the warning is as the guide shows it', FULL_ONLY, async () => {
  const [, shown] = /Warning: (.* will fail .*)/.exec(readPage('docs/guides/application-teams.md'))!
  expect((await apply(deploymentWith([last]))).join()).toMatch(patternOf(`…${shown}…`))
})
