import { expect, onTestFinished, test } from 'vitest'
import {
  MAX_LISTED_ITEMS,
  toEntryName,
  toHourVerb,
} from '#shared/tools/webhook/verified-list/names.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import type { KubeObject, Metadata } from '../objects.ts'
import { stage } from '../suite.ts'
import { HAS_IMAGE_VOLUMES } from '../version.ts'
import { bare, container, INJECT, NAMESPACE, owned } from './objects.ts'
import { RBAC, type Rule, shop } from './shop.ts'
import { pushed } from './workloads.ts'

const BOTH = ['mutate', 'validate']
const ACCOUNT = { kind: 'ServiceAccount', namespace: 'countersign-system', name: 'verified-images' }
const EARLIER = '2020-06-01T09:00:00Z'
const BACKDATE = 'example.com/backdate'

const mounting = (reference: string) => ({ volumes: [{ name: 'data', image: { reference } }] })
const expire = (rules: Rule[]) =>
  rules.map((rule) => ({ ...rule, verbs: ['pinned', toHourVerb(Date.parse(EARLIER))] }))

/** Creates an RBAC object for the length of a test. */
async function grant(collection: string, object: object): Promise<void> {
  const at = `${RBAC}/${collection}`
  await stage.plane.api('POST', at, { metadata: { name: 'grant' }, ...object })
  onTestFinished(async () => {
    await stage.plane.send('DELETE', `${at}/grant`)
    await shop.awaitRbac()
  })
  await shop.awaitRbac()
}

/** Which Pods the API server admits by itself. */
export function testConditions(): void {
  // biome-ignore format: one row per line
  test.each<[string, string[], () => KubeObject]>([
    ['a listed Pod', [], () => owned(pushed.web.pinned)],
    ['a Pod without an owner', BOTH, () => bare(pushed.web.pinned)],
    ['a Pod whose owner is no controller', BOTH, () => owned(pushed.web.pinned, { ownerReferences: [{ apiVersion: 'v1', kind: 'Secret', name: 'a', uid: 'a' }] })],
    ['a tag, which is listed once it is pinned', ['mutate'], () => owned(pushed.web.tag)],
    ['the images of two entries', BOTH, () => owned(pushed.web.pinned, {}, { initContainers: [container('init', pushed.queue.pinned)] })],
  ])('for %s, the API server calls %j', async (_, needed, pod) => {
    expect(await shop.findNeeded(pod())).toEqual(needed)
  })

  if (HAS_IMAGE_VOLUMES)
    test('a listed Pod needs both functions with an image volume', async () => {
      const pod = owned(pushed.web.pinned, {}, mounting(pushed.queue.pinned))
      expect(await shop.findNeeded(pod)).toEqual(BOTH)
    })

  test('a listed Pod needs both functions in another namespace', async () => {
    const { name: namespace } = await stage.namespace()
    expect(await shop.findNeeded(owned(pushed.web.pinned), { namespace })).toEqual(BOTH)
  })

  test('one image with a comma does not pass for the two of an entry', async () => {
    const images = [pushed.web.pinned, pushed.queue.pinned]
    const containers = images.map((image, at) => container(`app-${at}`, image))
    const resourceNames = [`${NAMESPACE} 2=${images.join(',')} 0= 0=`]
    await shop.withRules(
      (rules) => rules.map((rule) => ({ ...rule, resourceNames })),
      async () => {
        expect(await shop.findNeeded(owned('', {}, { containers }))).toEqual([])
        expect(await shop.findNeeded(owned(images.join(',')))).toEqual(BOTH)
      },
    )
  })

  test(
    "the largest Pod that can be listed fits the conditions' cost limit",
    FULL_ONLY,
    async () => {
      const image = `other.example.com/${'a'.repeat(200)}:${'1'.repeat(120)}`
      const containers = Array.from({ length: MAX_LISTED_ITEMS }, (_, at) =>
        container(`app-${at}`, image),
      )
      const resourceNames = [toEntryName(NAMESPACE, { containers })!]
      expect(await shop.findNeeded(owned('', {}, { containers }))).toEqual(BOTH)
      await shop.withRules(
        (rules) => rules.map((rule) => ({ ...rule, resourceNames })),
        async () => expect(await shop.findNeeded(owned('', {}, { containers }))).toEqual([]),
      )
    },
  )

  test("a later injector's signed tag is pinned, though the Pod was listed without it", async () => {
    const pod = owned(pushed.web.pinned, { annotations: { [INJECT]: pushed.sidecar.tag } })
    const stored = await stage.plane.api('POST', `${shop.ns.pathOf('Pod')}?dryRun=All`, pod)
    expect(JSON.parse(stored).spec.containers[1].image).toBe(pushed.sidecar.pinned)
  })

  test('an expired entry skips no validation, whoever sets the timestamp', async () => {
    await stage.neighbours.mutatePods(NAMESPACE, ({ metadata }) =>
      metadata.annotations?.[BACKDATE] === undefined
        ? []
        : [{ op: 'add', path: '/metadata/creationTimestamp', value: EARLIER }],
    )
    const sent = { creationTimestamp: EARLIER } as Metadata
    await shop.withRules(expire, async () => {
      for (const metadata of [{}, sent, { annotations: { [BACKDATE]: 'true' } }]) {
        for (const isApplied of [false, true]) {
          const pod = owned(pushed.web.pinned, metadata)
          expect(await shop.findNeeded(pod, { isApplied })).toEqual(['validate'])
        }
      }
    })
    expect(await shop.findNeeded(owned(pushed.web.pinned, sent), { isApplied: true })).toEqual([])
  })

  test.each([
    ['empty', () => []],
    ['expired', expire],
  ])('an %s list blocks nothing while the functions are up', (_, change) =>
    shop.withRules(change, async () => {
      for (const image of [pushed.web.pinned, pushed.web.tag])
        expect(await shop.tryPod(owned(image))).toBe('admitted')
    }),
  )

  test('a rule without names lasts only until the next refresh', FULL_ONLY, async () => {
    const pod = owned(pushed.unsigned.pinned)
    const [rule] = await shop.readRules()
    await shop.withRules(
      (rules) => [...rules, { ...rule!, resourceNames: [] }],
      async () => {
        expect((await shop.refresh()).warnings).toEqual([expect.stringContaining('removes')])
        expect(await shop.findNeeded(pod)).toEqual(BOTH)
      },
    )
  })

  test('cluster-admin for the account admits nothing', async () => {
    const roleRef = { kind: 'ClusterRole', name: 'cluster-admin' }
    await grant('clusterrolebindings', { roleRef, subjects: [ACCOUNT] })
    expect(await shop.findNeeded(owned(pushed.unsigned.pinned))).toEqual(BOTH)
  })

  test("a Role in the Pod's namespace admits nothing", async () => {
    const resourceNames = [`${NAMESPACE} 1=${pushed.unsigned.pinned} 0= 0=`]
    const rules = (await shop.readRules()).map((rule) => ({ ...rule, resourceNames }))
    await grant(`namespaces/${NAMESPACE}/roles`, { rules })
    await grant(`namespaces/${NAMESPACE}/rolebindings`, {
      roleRef: { kind: 'Role', name: 'grant' },
      subjects: [ACCOUNT],
    })
    const as = `--as=system:serviceaccount:${ACCOUNT.namespace}:${ACCOUNT.name}`
    await expect
      .poll(async () => (await shop.ns.kubectl(`auth can-i --list ${as}`)).stdout)
      .toContain(pushed.unsigned.pinned)
    expect(await shop.findNeeded(owned(pushed.unsigned.pinned))).toEqual(BOTH)
  })
}
