import { createHash } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import { catchAll, toReply } from '#cli/emulators/apiserver/server.ts'
import { toChainRequest } from '#cli/http/submission.ts'
import { MARK_ANNOTATION, readMark } from '#shared/admission/digest-mark.ts'
import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { loadChain } from '#shared/tools/apiserver/server/load.ts'
import {
  DIGEST_MAP,
  FALLBACK_KEY,
  formatMapRules,
  type MappedTag,
} from '#shared/tools/webhook/digest-map/format.ts'
import { createMapPolicy } from '#shared/tools/webhook/digest-map/policy.ts'
import { readFormerMapPolicy } from '#test/fakes/digest-map.ts'
import { toSpec } from '#test/fakes/workloads.ts'
import { ownedPod } from '../verified-list/requests.ts'

const hash = (text: string) => createHash('sha256').update(text).digest('hex')

/** The workloads of the large cluster. Each has an image of its own, and a sidecar. */
const listOwners = (namespaces: number) =>
  Array.from({ length: 2000 }, (_, at) => ({
    namespace: `team-${at % namespaces}`,
    owner: hash(`${at}`).slice(0, 36),
    tags: [`registry.test/shop/app-${at}:1.0`, 'registry.test/platform/proxy:1.0'],
  }))

type Owner = ReturnType<typeof listOwners>[number]

const toLines = ({ tags, ...owner }: Owner): MappedTag[] =>
  tags.map((tag) => ({ ...owner, tag, digest: `sha256:${hash(tag)}` }))

/** Returns a function that gives the mean CEL cost of these owners' Pods, and their marks. */
async function open(policy: object, tags: readonly MappedTag[]) {
  const role = { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'ClusterRole' }
  const objects: JsonObject[] = [
    ...JSON.parse(JSON.stringify([policy, createMapPolicy({}, {}).binding])),
    { ...role, metadata: { name: DIGEST_MAP }, rules: formatMapRules(tags) },
    catchAll('mutate', [{ name: 'mutate.example.com', url: 'https://mutate.example.com' }]),
  ]
  const loaded = await loadChain({ objects: objects.map((object) => ({ object })), minor: 37 })
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.errors))
  const { chain } = loaded
  return async (owners: readonly Owner[], isUp: boolean) => {
    const answer = (pod: JsonObject) =>
      isUp ? withMetadata(pod, { annotations: { [MARK_ANNOTATION]: 'not-needed' } }) : pod
    const marks = new Set<string | undefined>()
    let cost = 0
    for (const { namespace, owner: uid, tags } of owners) {
      const owner = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'a', uid, controller: true }
      const pod = ownedPod(toSpec(tags), { namespace, ownerReferences: [owner] })
      const { steps, object } = await chain.admit(
        toChainRequest({ operation: 'CREATE', object: pod }, chain.cluster.catalog),
        { answer: async (call) => toReply(answer, call), startedAt: 0, random: () => 0.5 },
      )
      for (const each of steps.flatMap(({ expressions = [] }) => expressions)) cost += each.cost
      marks.add(readMark(object)?.state)
    }
    return { cost: Math.round(cost / owners.length), marks: [...marks] }
  }
}

describe.each([500, 1])('with 2,000 workloads in %i namespaces', async (namespaces) => {
  const owners = listOwners(namespaces)
  const lines = owners.flatMap(toLines)
  const byTag = new Map(lines.map((line) => [`${line.namespace} ${line.tag}`, line]))
  const fallbacks = [...byTag.values()].map((line) => ({ ...line, owner: FALLBACK_KEY }))
  const former = await open(readFormerMapPolicy(), lines)
  const current = await open(createMapPolicy({}, {}).policy, [...lines, ...fallbacks])
  const sample = owners.filter((_, at) => at % 199 === 0)
  const uncovered = (it: Owner) => ({ ...it, tags: [...it.tags, 'other.test/a:1'] })
  const unseen = (it: Owner) => ({ ...it, owner: hash(it.owner).slice(0, 36) })

  test.each<[string, Owner[], boolean, string]>([
    ['while all is up', sample, true, 'not-needed'],
    ['in an outage', sample, false, 'used'],
    ['in an outage, with a tag that no policy covers', sample.map(uncovered), false, 'used'],
  ])('a Pod that 0.7.0 has marked costs no more %s', async (_, some, isUp, mark) => {
    const [before, now] = [await former(some, isUp), await current(some, isUp)]
    expect([before.marks, now.marks]).toEqual([[mark], [mark]])
    expect(now.cost).toBeLessThanOrEqual(before.cost)
  })

  test("a new owner's Pod costs at most twice what a known one's did", async () => {
    const now = await current(sample.map(unseen), false)
    expect(now.marks).toEqual(['used'])
    expect(now.cost).toBeLessThanOrEqual(2 * (await former(sample, false)).cost)
  })
})
