import { expect, onTestFinished, test } from 'vitest'
import { SYNC_RULES } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { DRY_RUN_SAYS } from '#test/sentences/sync.ts'
import { startNeighbours } from '../neighbours.ts'
import { pod } from '../objects.ts'
import { fleet, install } from './setup.ts'

/** Where a sync tries its Pod when something else in the cluster refuses it. */
export function testRefusedPods(): void {
  test(
    'a Pod that another rule refuses first is no answer, and the next namespace is tried',
    FULL_ONLY,
    async () => {
      const { api, send, verdicts } = fleet.one
      const limits = '/api/v1/namespaces/default/limitranges'
      const spec = { limits: [{ type: 'Pod', min: { cpu: '1' } }] }
      await api('POST', limits, { metadata: { name: 'strict' }, spec })
      onTestFinished(async () => void (await send('DELETE', `${limits}/strict`)))
      await expect.poll(async () => (await verdicts()).signed).toContain('minimum cpu')
      await install()
      const only = { key: 'kubernetes.io/metadata.name', operator: 'In', values: ['default'] }
      fleet.write({ webhooks: { namespaceSelector: { matchExpressions: [only] } } })
      expect((await fleet.sync()).error).toMatch(
        DRY_RUN_SAYS.refusedEarlier('validate', 'minimum cpu'),
      )
    },
  )

  test(
    'beside a verifier that refuses the Pod, a namespace that it skips is tried, and then an image that runs',
    FULL_ONLY,
    async () => {
      const { api, send } = fleet.one
      const running = fleet.images.signed.tag
      const leaveOut = (values: string[]) => ({
        matchExpressions: [{ key: 'kubernetes.io/metadata.name', operator: 'NotIn', values }],
      })
      const names = ['a', 'b', 'c', 'd', 'e', 'f', 'verifier']
      for (const name of names) await api('POST', '/api/v1/namespaces', { metadata: { name } })
      onTestFinished(async () => {
        for (const name of names) await send('DELETE', `/api/v1/namespaces/${name}`)
      })
      const neighbours = await startNeighbours(fleet.workspace, fleet.tls, api)
      await neighbours.denyPods(
        leaveOut(['verifier']),
        ({ spec }) => !spec.containers![0]!.image.startsWith(running),
      )
      await install()
      const status = await fleet.project.shell('countersign status --cluster one -o json')
      expect(JSON.parse(status.stdout).clusters[0].dryRun).toBe('answered')

      // As `clusters add` proposes it.
      fleet.write({ webhooks: { namespaceSelector: leaveOut(['verifier']) } })
      expect(await fleet.sync()).toMatchObject({
        error: expect.stringMatching(DRY_RUN_SAYS.letItPass('neighbour-0.example.com')),
        rollback: 'done',
      })
      const created = JSON.parse(await api('POST', '/api/v1/namespaces/f/pods', pod(running)))
      const path = `/api/v1/namespaces/f/pods/${created.metadata.name}`
      onTestFinished(async () => void (await send('DELETE', `${path}?gracePeriodSeconds=0`)))
      await api('PATCH', `${path}/status`, { status: { phase: 'Running' } })
      const role = '/apis/rbac.authorization.k8s.io/v1/clusterroles/sync'
      const listPods = { apiGroups: [''], resources: ['pods'], verbs: ['list'] }
      await api('PATCH', role, { rules: [...SYNC_RULES, listPods] })
      onTestFinished(async () => void (await api('PATCH', role, { rules: SYNC_RULES })))
      await install()
    },
  )

  test(
    'the Pod may pass in any one namespace, although no selector of the verifier shows which',
    FULL_ONLY,
    async () => {
      const { api, send } = fleet.one
      const names = Array.from({ length: 30 }, (_, at) => `team-${at + 10}`)
      for (const name of names) await api('POST', '/api/v1/namespaces', { metadata: { name } })
      onTestFinished(async () => {
        for (const name of names) await send('DELETE', `/api/v1/namespaces/${name}`)
      })
      let open = ''
      const neighbours = await startNeighbours(fleet.workspace, fleet.tls, api)
      await neighbours.denyPods({}, ({ metadata }) => metadata.namespace !== open)
      fleet.write()
      expect((await fleet.sync()).error).toMatch(DRY_RUN_SAYS.letItPassInDefault)

      open = 'team-37'
      await install()
      const status = await fleet.project.shell('countersign status --cluster one -o json')
      expect(JSON.parse(status.stdout).clusters[0].dryRun).toBe('answered')

      open = 'default'
      const tried = new Set<string>()
      fleet.write({ webhooks: { forceIgnore: true } })
      const synced = await fleet.sync({}, ({ method, path }) => {
        if (method === 'POST' && path.includes('/pods')) tried.add(path.split('/')[4]!)
      })
      expect([synced.tested, ...tried]).toEqual([true, 'default'])
    },
  )
}
