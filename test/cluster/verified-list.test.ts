import { beforeAll, describe, expect, test } from 'vitest'
import { createDryRunPod } from '#shared/tools/fleet/inspect/dry-run/pod.ts'
import { DIGEST_MAP_MINOR } from '#shared/tools/webhook/digest-map/format.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { whileAsking } from './parts/load.ts'
import { describeCluster, stage } from './parts/suite.ts'
import { testChanges } from './parts/verified-list/changes.ts'
import { testConditions } from './parts/verified-list/conditions.ts'
import { testExceptedSigner } from './parts/verified-list/exceptions.ts'
import { noticeOtherGrant } from './parts/verified-list/grant.ts'
import { follow } from './parts/verified-list/guide.ts'
import { testKeyless } from './parts/verified-list/keyless.ts'
import { listRewrittenName } from './parts/verified-list/native.ts'
import { bare, INJECT, owned } from './parts/verified-list/objects.ts'
import { testOutages } from './parts/verified-list/outages.ts'
import { listRecentScan } from './parts/verified-list/scans.ts'
import { testSharing } from './parts/verified-list/sharing.ts'
import { DOWN, ON, openShop, shop } from './parts/verified-list/shop.ts'
import { deployWorkloads, pushed } from './parts/verified-list/workloads.ts'
import { SERVER_MINOR } from './parts/version.ts'

const REVOKE = 'Revoke the verified list'
const BOTH = ['mutate', 'validate']

/** Takes the steps while Pods are asked for, and expects no wrong verdict and no write to a workload or Pod. */
async function withoutHarm(...steps: (() => Promise<unknown>)[]): Promise<void> {
  const { web, sidecar, unsigned } = pushed
  const before = await shop.ns.versions()
  await whileAsking([...steps, stage.neighbours.inForce], async () => {
    const injected = owned(web.pinned, { annotations: { [INJECT]: sidecar.tag } })
    const wrong: string[] = []
    for (const pod of [owned(web.pinned), bare(web.tag), injected]) {
      const answer = await shop.tryPod(pod)
      if (answer !== 'admitted') wrong.push(answer)
    }
    const answer = await shop.tryPod(owned(unsigned.pinned))
    return answer.includes('signed-images failed') ? wrong : [...wrong, `unsigned: ${answer}`]
  })
  expect(await shop.ns.versions()).toEqual(before)
}

/** `digest-map.test.ts` has the list with the map. This is the list of a cluster that cannot have one. */
async function leaveOutMap(): Promise<void> {
  if (SERVER_MINOR >= DIGEST_MAP_MINOR) await follow('Turn it off', { index: 1 })
  shop.write({ cluster: ON })
}

// These tell one story, in their order.
describeCluster("replacement Pods, under init's policy and all built-in libraries", () => {
  beforeAll(async () => {
    await openShop()
    await deployWorkloads()
  })

  test('turning it on, with requests flowing, denies no good Pod and restarts nothing', async () => {
    expect(await shop.findNeeded(owned(pushed.web.pinned))).toEqual(BOTH)
    await withoutHarm(
      () => follow('Turn it on', { hasMap: SERVER_MINOR >= DIGEST_MAP_MINOR }),
      leaveOutMap,
      () => stage.project.deploy(),
      () => follow('Turn it on', { index: 2 }),
    )
    expect(await shop.findNeeded(owned(pushed.web.pinned))).toEqual([])
  })

  test("the libraries let sync's Pod pass only as a dry run", async () => {
    const probe = createDryRunPod('shop', {}, [pushed.web.pinned])
    expect((await stage.plane.kubectl('create --dry-run=server -f -', probe)).code).toBe(0)
    expect((await stage.plane.kubectl('create -f -', probe)).stderr).toContain('good-practices')
  })

  test('a login without a right on webhooks refreshes, and cannot give itself more', async () => {
    await follow('Refresh on a schedule')
    await follow('Refresh on a schedule', { index: 1 })
    await shop.useLeastRights('countersign-refresh')
    const rule = { apiGroups: [''], resources: ['secrets'], verbs: ['get'] }
    const role = JSON.parse(await shop.kubectl('get clusterrole countersign-verified -o json'))
    for (const [line, input] of [
      ['get validatingwebhookconfigurations', ''],
      ['create clusterrolebinding other --clusterrole=countersign-verified --user=a', ''],
      ['replace --validate=false -f -', { ...role, rules: [rule] }],
    ] as const) {
      const { stderr } = await stage.plane.kubectl(
        `--kubeconfig=out/refresh.kubeconfig --context=prod-eu ${line}`,
        input,
      )
      expect(stderr).toContain('forbidden')
    }
  })

  test('status, audit and simulate say what the guide shows', async () => {
    await follow('See what would come back')
    await follow('See what would come back', { index: 1, exitCode: 1 })
    await follow('Rehearse an outage')
  })

  if (SERVER_MINOR >= 36)
    test(
      'a refresh lists the image that a MutatingAdmissionPolicy gives a CronJob',
      FULL_ONLY,
      () => shop.withRules((rules) => rules, listRewrittenName),
    )

  test('status and audit notice a grant that answers before the list', FULL_ONLY, noticeOtherGrant)

  describe('in an outage', testOutages)

  describe('the API server', testConditions)

  test('the emergency step works during an outage, and only the setup undoes it', async () => {
    const pod = owned(pushed.web.pinned)
    await stage.functions.while(DOWN, async () => {
      await follow(REVOKE)
      expect(await shop.tryPod(pod)).toContain('failed calling webhook')
    })
    await stage.project.countersign('sync')
    await follow(REVOKE, { index: 1, exitCode: 2 })
    expect(await shop.findNeeded(pod)).toEqual(BOTH)
    await follow(REVOKE, { index: 2 })
    expect(await shop.findNeeded(pod)).toEqual([])
  })

  describe('a refresh', FULL_ONLY, () => {
    testChanges()
    testKeyless()
  })

  describe("under copies of init's policy", FULL_ONLY, testSharing)

  test(
    'a recent scan comes back in an outage, and one that is almost too old does not',
    FULL_ONLY,
    listRecentScan,
  )

  describe(
    "under default deny and an exception to the signer's policy",
    FULL_ONLY,
    testExceptedSigner,
  )

  test('turning it off, with requests flowing, denies no good Pod and restarts nothing', async () => {
    await shop.ns.atRest()
    shop.write()
    await withoutHarm(() => follow('Turn it off'))
    expect(await shop.findNeeded(owned(pushed.web.pinned))).toEqual(BOTH)
    expect(await shop.kubectl('get mutatingwebhookconfigurations')).not.toContain('zzz.')
  })
})
