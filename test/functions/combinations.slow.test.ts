import { afterAll, beforeAll, expect, test } from 'vitest'
import { createChain } from '#cli/emulators/apiserver/server.ts'
import { toChainRequest } from '#cli/http/submission.ts'
import { objectAt, objectsAt, stringAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { listControllerRequests } from '#shared/tools/apiserver/input/controllers.ts'
import type { ChainRequest, ChainResult } from '#shared/tools/apiserver/types.ts'
import { type KubeObject, workload } from '#test/cluster/parts/objects.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, type World } from '#test/fakes/world.ts'
import { Random } from '#test/generator/random.ts'
import { listSeeds } from '#test/runner/random.ts'
import { drawProject, type Project } from './combinations/project.ts'
import { installDocuments } from './in-chain/installation.ts'

const KINDS = ['Pod', 'Deployment', 'StatefulSet', 'DaemonSet', 'Job', 'CronJob'] as const
const OWNER = { apiVersion: 'db.test/v1', kind: 'Database', name: 'a', uid: 'a', controller: true }

let world: World
/** The pinned references of all signed images. */
const signed = new Set<string>()

useHeldTimers()
beforeAll(async () => {
  world = await createWorld()
  for (const path of ['origin', 'cache']) {
    await world.push(`${path}/unsigned`, [])
    for (const name of ['signed', 'proxy'])
      signed.add((await world.push(`${path}/${name}`, ['release'])).pinned)
  }
})
afterAll(() => world.close())

async function startCluster({ onMissing, pin }: Project, documents: object[], random: Random) {
  const { mutating, validating, answer } = await installDocuments(world, documents, onMissing, {
    pin,
  })
  const chain = await createChain([mutating, validating])
  const ports = { answer, startedAt: world.clock.now, random: () => random.next() }
  /** The answer to a request, and to those that controllers then make. */
  async function follow(request: ChainRequest): Promise<ChainResult[]> {
    const result = await chain.admit(request, ports)
    if (result.verdict !== 'admitted' || result.object === null) return [result]
    const [next] = listControllerRequests(
      { object: result.object },
      { ...ports, cluster: chain.cluster },
    )
    return next ? [result, ...(await follow(next.request))] : [result]
  }
  const { catalog } = chain.cluster
  return {
    create: (object: JsonObject) =>
      follow(toChainRequest({ operation: 'CREATE', object }, catalog)),
    update: (object: JsonObject, oldObject: JsonObject, fieldManager = 'gitops') => {
      const request = toChainRequest({ operation: 'UPDATE', object, oldObject }, catalog)
      return chain.admit({ ...request, options: { fieldManager } }, ports)
    },
  }
}

const listDenials = (results: ChainResult[]) =>
  results.flatMap(({ verdict, status }) => (verdict === 'admitted' ? [] : status.message))

test.each(listSeeds(40, 6))('policies of all kinds hold together (seed %i)', async (seed) => {
  const random = new Random(seed)
  const project = drawProject(random, world)
  const { policies, exceptions, isSound } = project
  const cluster = await startCluster(project, [...policies, ...exceptions], random)
  const plain = exceptions.length > 0 ? await startCluster(project, policies, random) : undefined

  for (const kind of KINDS) {
    const [name, namespace] = [random.pick(['signed', 'unsigned']), random.pick(['shop', 'tools'])]
    const metadata = { namespace, ...(random.chance(0.5) && { ownerReferences: [OWNER] }) }
    const written: KubeObject = workload(
      kind,
      `${world.registry.host}/origin/${name}:1.0`,
      metadata,
    )
    const manifest = JSON.parse(JSON.stringify(written))
    const results = await cluster.create(manifest)
    const denials = listDenials(results)
    const about = `${project.description} ${kind} ${name} ${JSON.stringify(metadata)}: ${denials}`
    const isOutOfReach = namespace === 'shop' || exceptions.length === 0

    expect(denials.join(), `a default is required in vain: ${about}`).not.toContain('needs-default')
    if (name === 'signed' && isSound)
      expect(denials, `a signed image is denied: ${about}`).toEqual([])
    if (plain && isOutOfReach) {
      const verdicts = (all: ChainResult[]) => all.map(({ verdict }) => verdict)
      expect(verdicts(results), `an exception changes a verdict: ${about}`).toEqual(
        verdicts(await plain.create(manifest)),
      )
    }

    const pod = denials.length === 0 ? results.at(-1)?.object : undefined
    if (pod && isOutOfReach) {
      const images = objectsAt(pod, 'spec', 'containers').map((each) => stringAt(each, 'image'))
      expect(
        images.filter((each) => !signed.has(each)),
        `an unverified image runs: ${about}`,
      ).toEqual([])
    }

    const [first] = results
    // The API server refuses the manifest of a Pod or Job, which lacks what it has added itself.
    if (first?.verdict !== 'admitted' || !first.object || kind === 'Pod' || kind === 'Job') continue
    const stored = first.object
    const again = await cluster.update(withMetadata(manifest, objectAt(stored, 'metadata')), stored)
    expect([again.status.message, again.object], `applying again changes it: ${about}`).toEqual([
      '',
      stored,
    ])

    if (name !== 'signed' || !isSound || project.pin !== 'pods') continue
    // An exception can make mutate pin the template, and the edit would then change nothing.
    if (JSON.stringify(stored.spec).includes([...signed][0]!)) continue
    const withDigest = JSON.parse(JSON.stringify(workload(kind, [...signed][0]!, metadata)))
    const edit = withMetadata(withDigest, objectAt(stored, 'metadata'))
    const edited = (await cluster.update(edit, stored, 'kubectl-set')).object!
    expect(edited.spec, `an edit by hand is lost: ${about}`).not.toEqual(stored.spec)
    const healed = await cluster.update(
      withMetadata(manifest, objectAt(edited, 'metadata')),
      edited,
    )
    expect(healed.object?.spec, `an edit by hand outlasts an apply: ${about}`).toEqual(stored.spec)
  }
})
