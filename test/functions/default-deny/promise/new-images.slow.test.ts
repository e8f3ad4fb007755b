import { expect, test } from 'vitest'
import type { Submission } from '#cli/http/submission.ts'
import { trustingFetch } from '#functions/adapters/network-node.ts'
import { objectAt, objectsAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { FetchPort } from '#shared/ports.ts'
import { getImage, listImages } from '#shared/tools/pod-images.ts'
import { toSpec } from '#test/fakes/workloads.ts'
import type { Random } from '#test/generator/random.ts'
import { scale } from '#test/runner/random.ts'
import {
  createChain,
  DOWN,
  drawCluster,
  dropOpenWebhooks,
} from '#test/shared/tools/fleet/verified-list/invariant-cluster.ts'
import { toNewPod } from '#test/shared/tools/fleet/verified-list/invariant-draw.ts'
import { NAMESPACES, startServices } from './cluster.ts'
import { type Case, drawCases, drawImage } from './draw-cases.ts'
import { drawProject } from './draw-project.ts'
import { getPlace, isSigner, listVouching, needsSigner } from './oracle.ts'
import { deletePolicy, describeProject, type Project, renderDocuments } from './project.ts'
import { createTally } from './tally.ts'

const { supply, env, api, login } = await startServices()
const fetchFromApi = await trustingFetch(api.ca)
const OPERATOR = { apiVersion: 'example.com/v1', kind: 'Db', name: 'a', uid: 'a', controller: true }
/** Without these, the API server adds a token to an updated Pod, and then refuses the change. */
const STORED = { serviceAccountName: 'default', automountServiceAccountToken: false }

const create = (object: JsonObject): Submission => ({ operation: 'CREATE', object })

function drawName(random: Random): string {
  const { tagged, pinned } = drawImage(random, supply)
  return random.chance(0.75) ? pinned : tagged
}

function drawPodSpec(random: Random): JsonObject {
  const image = () => drawName(random)
  return {
    ...toSpec([image()]),
    ...(random.chance(0.15) && { initContainers: [{ name: 'init', image: image() }] }),
    ...(random.chance(0.15) && { volumes: [{ name: 'data', image: { reference: image() } }] }),
  }
}

/** Makes a cluster with the verified list, a Pod for each stated verdict, and some drawn Pods. */
function drawListing({ random, project: { defaults, hasApiLogin }, manifests }: Case) {
  const cluster = drawCluster(
    random,
    { world: supply.world, signed: [], unsigned: [] },
    {
      mayAudit: false,
      config: { staleWebhooks: 'evaluate', ...(defaults && { defaults }) },
      members: hasApiLogin ? { api: login } : {},
      draw: drawPodSpec,
    },
  )
  const send: FetchPort = (url, init) => (url.startsWith(api.url) ? fetchFromApi : fetch)(url, init)
  Object.assign(cluster.platform, { env, fetch: send })
  cluster.namespaces.splice(0, Infinity, ...NAMESPACES)
  const stated = manifests
    .filter(({ verdict }) => verdict !== undefined)
    .map(({ object, images }, at) => {
      const { namespace, isStrict } = getPlace(object)
      const spec = toSpec(images.map(({ pinned }) => pinned))
      return toNewPod(`stated-${at}`, spec, namespace, isStrict ? { tier: 'strict' } : {})
    })
  cluster.pods.splice(stated.length > 0 ? 1 : 6, Infinity, ...stated)
  return cluster
}

/** Gives the project, and what was deployed, synced and refreshed before it. The cases take turns. */
function drawHistory({ random, project }: Case, at: number): [Project, earlier?: Project] {
  const signer = project.policies.find(isSigner)
  if (at % 6 === 1 && signer) return [deletePolicy(project, signer), project]
  if (at % 3 !== 1) return [project]
  const { policies, exceptions } = drawProject(random, supply, project.defaults)
  return [project, { ...project, policies, exceptions }]
}

/** The ways in which a Pod that the refresh has seen can bring another image into the cluster. */
function listChanges(pod: JsonObject, image: string): Submission[] {
  const extra = { name: 'extra', image }
  const [first] = objectsAt(pod, 'spec', 'containers')
  const change = (spec: JsonObject) => ({ ...pod, spec: { ...objectAt(pod, 'spec'), ...spec } })
  const update = (spec: JsonObject): Submission => ({
    operation: 'UPDATE',
    oldObject: change(STORED),
    object: change({ ...STORED, ...spec }),
  })
  const tagged = change(toSpec([supply.find(image).tagged]))
  return [
    create(change({ containers: [first!, extra] })),
    create(withMetadata(pod, { labels: {} })),
    create(withMetadata(pod, { labels: {}, ownerReferences: undefined })),
    // Nothing pins this tag if an exception skips its signer's policy.
    create(withMetadata(tagged, { ownerReferences: [OPERATOR] })),
    update({ containers: [{ ...first, image }] }),
    { ...update({ ephemeralContainers: [extra] }), subResource: 'ephemeralcontainers' },
  ]
}

/** Each Pod is created again, and changed in one way. The first case tries every way with a signed image. */
function drawRequests(random: Random, pods: readonly JsonObject[], at: number): Submission[] {
  return [
    ...pods.flatMap((pod) => [create(pod), random.pick(listChanges(pod, drawName(random)))]),
    ...(at === 0 ? listChanges(pods[1]!, supply.named('shop/api').pinned) : []),
  ]
}

function listAllImages(pod: JsonObject): string[] {
  return [...listImages(pod), ...objectsAt(pod, 'spec', 'ephemeralContainers').map(getImage)]
}

function listNewImages({ oldObject }: Submission, admitted: JsonObject): string[] {
  const old = oldObject ? listAllImages(oldObject) : []
  return listAllImages(admitted).filter((each) => !old.includes(each))
}

test("each new image is verified by a signer's policy or exempt, with the functions up and down", {
  timeout: scale(300_000),
}, async () => {
  const tally = createTally([
    'verified',
    'denied',
    'updated',
    'debugged',
    'through a stale webhook',
    'listed',
    'listed for a signer in another webhook',
    'a Pod that leaves the object selector of its signer',
    'a Pod of a deleted signer',
  ])
  for (const [at, drawn] of drawCases(supply, 18, 2).entries()) {
    const { random } = drawn
    const [project, earlier] = drawHistory(drawn, at)
    const cluster = drawListing(drawn)
    const synced = earlier && (await cluster.deploy(renderDocuments(earlier, supply)))
    const deployed = await cluster.deploy(renderDocuments(project, supply))
    const { webhooks } = synced ?? deployed
    const chain = await createChain([...NAMESPACES, ...webhooks, ...cluster.list])
    const asking = await createChain([...NAMESPACES, ...dropOpenWebhooks(deployed.plain)])
    const history = [earlier, project].flatMap((each) => (each ? describeProject(each) : []))

    for (const submission of drawRequests(random, cluster.pods, at)) {
      const about = `${drawn.name}: ${JSON.stringify(submission)} under ${history.join(', then ')}`
      const place = getPlace(submission.object!)
      for (const functions of [deployed.answer, DOWN]) {
        const isDown = functions === DOWN
        const { verdict, object, status } = await cluster.play(chain, submission, functions)
        if (verdict !== 'admitted') {
          tally.add({
            denied: status.message.includes('Policy default-deny failed'),
            ...(isDown && listOutageCases(submission, project, earlier)),
          })
          continue
        }
        for (const name of listNewImages(submission, object!)) {
          const image = supply.find(name)
          if (!needsSigner(project, image, place)) continue
          const vouching = listVouching(project, image, place, earlier ? 'stale' : 'possibly')
          expect.soft([vouching.length > 0, name], about).toEqual([true, image.pinned])
          tally.add({
            verified: true,
            updated: submission.oldObject !== undefined && !submission.subResource,
            debugged: submission.subResource !== undefined,
            'through a stale webhook': !isDown && earlier !== undefined,
            listed: isDown,
            'listed for a signer in another webhook':
              isDown && vouching.every(({ quirk }) => quirk),
          })
        }
        // The refresh has listed nothing that the functions deny.
        if (isDown && !earlier) {
          const asked = await cluster.play(asking, submission, deployed.answer)
          expect.soft(asked.status.message, about).toBe('')
        }
      }
    }
  }
  tally.expectAllReached()
})

/** Says whether a refused Pod is one that a careless refresh would have listed. */
function listOutageCases({ object, oldObject }: Submission, project: Project, earlier?: Project) {
  const place = getPlace(object!)
  const names = listAllImages(object!)
  const image = supply.find(names[0]!)
  const isListable =
    oldObject === undefined &&
    objectsAt(object, 'metadata', 'ownerReferences').length > 0 &&
    names.join() === image.pinned &&
    needsSigner(project, image, place)
  const listSigners = (of: Project, at = place) => listVouching(of, image, at, 'possibly')
  if (!isListable || listSigners(project).length > 0) return {}
  return {
    'a Pod that leaves the object selector of its signer':
      !earlier &&
      listSigners(project, { ...place, isStrict: true }).some(
        ({ scope }) => scope === 'strict by selector',
      ),
    'a Pod of a deleted signer': earlier && listSigners(earlier).length > 0,
  }
}
