import { expect, onTestFinished } from 'vitest'
import type { OutageForecast } from '#shared/tools/fleet/audit/outage-report.ts'
import { replacing } from '#test/fakes/native-policies.ts'
import { stage } from '../suite.ts'
import { hardened, owned } from './objects.ts'
import { DOWN, shop, WAIT } from './shop.ts'
import { create } from './workloads.ts'

/** A MutatingAdmissionPolicy gives another image to the Pods of a CronJob that has never run. */
export async function listRewrittenName(): Promise<void> {
  const [origin, cached] = [await shop.push('origin'), await shop.push('cached')]
  const items = replacing(origin.pinned, cached.pinned)
  await create(hardened('CronJob', origin.pinned, { name: 'origin' }, { suspend: true }))
  await shop.kubectl('create -f -', { apiVersion: 'v1', kind: 'List', items })
  onTestFinished(async () => {
    await shop.kubectl('delete mutatingadmissionpolicybindings,mutatingadmissionpolicies native')
    await shop.ns.kubectl('delete cronjob origin')
  })
  const tryPod = () =>
    shop.kubectl('create -n shop --dry-run=server -o json -f -', owned(origin.pinned))
  await expect.poll(tryPod, WAIT).toContain('/shop/cached:')
  const listReasons = async () => {
    const { stdout } = await stage.project.shell('countersign audit -o json')
    const { blocked }: OutageForecast = JSON.parse(stdout).clusters[0].replacements
    return blocked
      .filter(({ workloads }) => workloads.some(({ name }) => name === 'origin'))
      .map(({ reason }) => reason)
  }

  // The released role cannot see the policy, and so lists the name that the template has.
  expect((await shop.refresh()).code).toBe(0)
  expect(await listReasons()).toEqual(['not-listed'])

  await stage.project.countersign('sync --refresh-only')
  await shop.awaitRbac()
  expect(await listReasons()).toEqual([])
  expect(await stage.functions.while(DOWN, () => shop.tryPod(owned(origin.pinned)))).toBe(
    'admitted',
  )
}
