// @module-tag full
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { localSigner, type Signer } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import type { OutageForecast, WorkloadGroup } from '#shared/tools/fleet/audit/outage-report.ts'
import { createMap, formatMapDeletion, MAP_KINDS } from '#shared/tools/fleet/rbac/digest-map.ts'
import { createList } from '#shared/tools/fleet/rbac/verified-list.ts'
import { DIGEST_MAP_MINOR } from '#shared/tools/webhook/digest-map/format.ts'
import { Random } from '#test/generator/random.ts'
import { listSeeds } from '#test/runner/random.ts'
import { type DrawnCluster, type DrawnWorkload, drawCluster } from './parts/forecast/draw.ts'
import { openWorkloads } from './parts/forecast/workloads.ts'
import { waitForRbac } from './parts/rbac.ts'
import type { Image } from './parts/registry.ts'
import { describeCluster, ns, stage } from './parts/suite.ts'
import { SERVER_MINOR } from './parts/version.ts'
import { succeeded } from './parts/workspace.ts'

// Draws clusters, and compares what `audit` and `status` foretell with what the API server does with
// each workload's next Pod while the functions, the registry and the key service are down.

const mayMap = SERVER_MINOR >= DIGEST_MAP_MINOR

let signer: Signer
let builds = 0

async function push(repository: string, isSigned: boolean): Promise<Image> {
  const { host } = stage.registry
  const target = { url: `http://${host}`, repository }
  const descriptor = await pushImage(target, { text: `build ${builds++}`, tag: '1' })
  const reference = `${host}/${repository}`
  if (isSigned) await signImage(target, { descriptor, reference }, [signer], 'tag')
  return { tag: `${reference}:1`, pinned: `${reference}:1@${descriptor.digest}` }
}

/** Runs a command that may find fault with the cluster, but has to come to its end. */
async function run(line: string) {
  const { stdout, stderr } = await stage.project.run(`${line} -o json`)
  expect(stdout, stderr).not.toBe('')
  const [cluster] = JSON.parse(stdout).clusters
  expect([cluster.error, ...(cluster.errors ?? [])], line).toEqual([undefined])
  return cluster
}

async function release({ policies, hasMap }: DrawnCluster): Promise<void> {
  const { project, plane } = stage
  const cluster = { context: 'test', replacements: hasMap ? { tags: true } : {} }
  project.write({ policies, cluster })
  const objects = [createList('prod-eu'), hasMap ? createMap({ name: 'prod-eu' }) : {}]
  const items = objects.flatMap((each) => Object.values(each))
  if (mayMap) succeeded(await plane.kubectl(formatMapDeletion(MAP_KINDS, '').trim()))
  succeeded(await plane.kubectl('apply -f -', { apiVersion: 'v1', kind: 'List', items }))
  await project.deploy()
  await run('sync')
  await stage.neighbours.inForce()
}

/** The outages, each with new functions, since those that run remember what they were told. */
async function tryOutages<T>(work: () => Promise<T>): Promise<Record<string, T>> {
  const { functions, project, registry, kms } = stage
  const ofFunctions = await functions.while({ mutate: 'down', validate: 'down' }, work)
  await project.deploy()
  const ofRegistry = await registry.while('down', work)
  await project.deploy()
  kms.fail({ kind: 'down' })
  const ofKeys = await work().finally(() => kms.fail(undefined))
  return { functions: ofFunctions, registry: ofRegistry, 'key service': ofKeys }
}

function listReasons(groups: readonly WorkloadGroup[] = [], { name }: DrawnWorkload): string[] {
  return groups
    .filter(({ workloads }) => workloads.some((it) => it.namespace === ns.name && it.name === name))
    .map(({ reason }) => reason)
}

/**
 * True if the cluster does not show what would be sent, so that the audit promises nothing: the
 * sidecar of a workload without Pods, which container of an operator's Pod is a sidecar, or whether
 * admission has added a digest that a Pod has.
 */
function isUnknowable({ kind, image, sidecar = '' }: DrawnWorkload, reason: string): boolean {
  if (reason === 'unknown-injector') return true
  if (reason === 'not-mapped' && kind === 'Database' && sidecar !== '') return true
  const foreign = [sidecar, ...(kind === 'Database' ? [image] : [])]
  if (reason === 'exception') return foreign.some((each) => each.endsWith(':1'))
  return foreign.some((each) => each.includes(':1@'))
}

describeCluster('the forecast of an outage', () => {
  const seen = { back: 0, lost: 0 }

  beforeAll(async () => {
    const { kms, workspace } = stage
    const key = await kms.createKey({
      alias: 'alias/shop',
      spec: 'ECC_NIST_P256',
      usage: 'SIGN_VERIFY',
    })
    if (key.material.kind !== 'pair') throw new Error('the key cannot sign')
    signer = localSigner(key.material.privateKey)
    stage.project.write({ policies: [] })
    const token = readFileSync(path.join(workspace.folder, 'cluster.token'), 'utf8')
    workspace.write('tokens/prod-eu.token', token)
  })

  afterEach(() => ns.kubectl('delete deploy,sts,rs,pods --all --wait=false'))

  afterAll(() => expect(Math.min(seen.back, seen.lost)).toBeGreaterThan(2))

  test.each(listSeeds(8, 2))('is what the API server does in cluster %i', async (seed) => {
    const pushOwn = (name: string, isSigned: boolean) => push(`${seed}/shop/${name}`, isSigned)
    const images = {
      web: await pushOwn('web', true),
      api: await pushOwn('api', true),
      proxy: await pushOwn('proxy', true),
      legacy: await pushOwn('legacy', false),
      vendor: await push(`${seed}/vendor/agent`, false),
    }
    const denied = (await pushOwn('denied', false)).tag
    const kmsKey = stage.kmsKey('release').replace(/release$/, 'shop')
    const drawn = drawCluster(new Random(seed), images, { kmsKey, mayMap })
    const { workloads } = drawn
    const shop = await openWorkloads(ns)
    const withAge = (...ages: string[]) => workloads.filter(({ age }) => ages.includes(age))
    await release(drawn)
    await shop.createUnchecked(withAge('older', 'admitted', 'idle'), denied)
    await Promise.all(withAge('admitted').map(shop.replacePod))
    await run('sync --refresh-only')
    await waitForRbac(stage.plane.api)

    const { workloads: all, comeBack }: OutageForecast = (await run('audit')).replacements
    const { forecast, state } = (await run('status')).replacements
    expect(forecast, state).toMatchObject({ workloads: all, comeBack, time: expect.any(String) })

    await shop.createUnchecked(withAge('late'), denied)
    if (drawn.movesTag) await pushOwn('api', true)
    const { blocked }: OutageForecast = (await run('audit')).replacements
    const refusals = await tryOutages(() => Promise.all(workloads.map(shop.tryPod)))
    for (const [at, each] of workloads.entries()) {
      const reasons = listReasons(blocked, each)
      const refused = Object.entries(refusals).flatMap(([outage, messages]) =>
        messages[at] ? `${outage}: ${messages[at]}` : [],
      )
      const about = `${JSON.stringify(each)}, for which the audit has [${reasons}]`
      // The audit takes any call of a denying policy for a refusal, although one that fails open
      // can admit an exempt tag in every outage.
      const isCalledInVain = (reason: string) =>
        reason === 'not-listed' && drawn.failsOpen && each.image === images.legacy.tag
      seen[reasons.length === 0 ? 'back' : 'lost']++
      if (reasons.length === 0) expect.soft(refused, about).toEqual([])
      else if (!reasons.every((reason) => isUnknowable(each, reason) || isCalledInVain(reason)))
        expect.soft(refused, about).not.toEqual([])
    }
    // Each exception has the text of its image's tag.
    const misadvised = blocked.filter(({ fix }) => fix.includes("the image's exact text"))
    expect(JSON.stringify(misadvised)).not.toMatch(/:1["@,]/)
  })
})
