import { expect, onTestFinished, test } from 'vitest'
import { packageVersion } from '#cli/common/package.ts'
import { createList } from '#shared/tools/fleet/rbac/verified-list.ts'
import { hashOf } from '#test/fakes/review.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { SYNC_SAYS } from '#test/sentences/sync.ts'
import { TOKENS } from '../sync.ts'
import { command, fleet } from './setup.ts'

/** When a sync writes the verified list. */
export function testVerifiedList(): void {
  test(
    'a verified list is written only when it changes, never created, and removed',
    FULL_ONLY,
    async () => {
      const { one, images } = fleet
      const rbac = '/apis/rbac.authorization.k8s.io/v1'
      const role = `${rbac}/clusterroles/countersign-verified`
      const read = async () => JSON.parse(await one.api('GET', role))
      const items = Object.values(createList('one'))
      const setUp = () => one.kubectl('apply -f -', { apiVersion: 'v1', kind: 'List', items })
      const image = images.signed.pinned
      await one.kubectl(`create deployment listed --image=${image}`)
      // Only a login that may create roles could create this one by an update.
      await one.kubectl('create clusterrolebinding admin --clusterrole=cluster-admin --user=sync')
      onTestFinished(
        async () => void (await one.kubectl('delete deployment/listed clusterrolebinding/admin')),
      )
      const tokens = [TOKENS.one, TOKENS.rotated].map(hashOf)
      fleet.write({ one: { tokens, replacements: { validHours: 24 } } })
      await setUp()

      const entry = {
        name: 'default 1=other:1 0= 0=',
        workloads: [],
        verdict: { status: 'pass' },
      } as const
      const { replacements } = await fleet.sync({
        token: TOKENS.rotated,
        refresher: {
          version: packageVersion(),
          now: Date.now,
          async verify(lists) {
            await one.send('DELETE', role)
            return {
              entries: lists.map(({ hash }) => ({ hash, ...entry })),
              isComplete: true,
              gaps: [],
            }
          },
        },
      })
      expect(replacements?.errors).toEqual([expect.stringContaining(SYNC_SAYS.listMissing)])
      expect((await one.send('GET', role)).code).toBe(404)

      await setUp()
      await one.api('PATCH', role, { aggregationRule: { clusterRoleSelectors: [{}] } })
      const first = await command('--refresh-only -o json')
      const warnings = expect.arrayContaining([expect.stringContaining('aggregationRule')])
      expect([first.code, JSON.parse(first.stdout).clusters[0]]).toMatchObject([
        0,
        {
          cluster: 'one',
          status: 'synced',
          replacements: { entries: 1, until: expect.any(String), warnings },
        },
      ])
      const stored = await read()
      expect(stored.aggregationRule).toBeUndefined()
      expect(stored.rules).toMatchObject([{ resourceNames: [`default 1=${image} 0= 0=`] }])
      const [second] = JSON.parse((await command('--refresh-only -o json')).stdout).clusters
      // Only a new hour is a reason to write.
      const isSameHour = first.stdout.includes(second.replacements.until)
      expect((await read()).metadata.resourceVersion === stored.metadata.resourceVersion).toBe(
        isSameHour,
      )

      const [removal] = JSON.parse(
        (await command('--cluster one --remove -o json')).stdout,
      ).clusters
      expect([removal.status, ...removal.changes.slice(-2)]).toEqual([
        'synced',
        { action: 'delete', kind: 'ClusterRoleBinding', name: 'countersign-verified' },
        { action: 'delete', kind: 'ClusterRole', name: 'countersign-verified' },
      ])
      expect((await one.send('GET', role)).code).toBe(404)
    },
  )
}
