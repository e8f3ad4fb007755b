import { describe, expect, onTestFinished, test } from 'vitest'
import { FULL_ONLY } from '#test/runner/full.ts'
import type { ControlPlane } from './parts/control-plane.ts'
import { findLeftovers } from './parts/leftovers.ts'
import { workload } from './parts/objects.ts'
import { MISSING } from './parts/programs.ts'
import { installReportCrd } from './parts/reports.ts'
import { borrowControlPlane } from './parts/shared-plane.ts'
import { Workspace } from './parts/workspace.ts'

const FIRST = { 'namespaces/default': '1', 'minions/node': '2', 'clusterroles/view': '3' }

describe('what a file has left in etcd', () => {
  const find = (now: Record<string, string>) =>
    findLeftovers(new Map(Object.entries(FIRST)), new Map(Object.entries(now)))

  test.each([
    ['a namespace', 'namespaces/shop'],
    ['an object in a new namespace', 'secrets/shop/regcred'],
    ['a Pod in a namespace of Kubernetes', 'pods/default/web'],
    ['a webhook configuration', 'validatingwebhookconfigurations/validate.countersign.dev'],
  ])('is erased if it is %s', (_, key) => {
    expect(find({ ...FIRST, [key]: '9' })).toEqual({ erasable: [key], lasting: [] })
  })

  test.each([
    ['a changed role of Kubernetes', 'clusterroles/view'],
    ['a second node', 'minions/a'],
    ['an account in a namespace of Kubernetes', 'serviceaccounts/default/auditor'],
    ['a CRD', 'apiextensions.k8s.io/customresourcedefinitions/rollouts.argoproj.io'],
  ])('lasts if it is %s', (_, key) => {
    expect(find({ ...FIRST, [key]: '9' })).toEqual({ erasable: [], lasting: [key] })
  })

  test('lasts if it is the lack of something', () => {
    expect(find({}).lasting).toEqual(Object.keys(FIRST))
  })
})

describe.skipIf(MISSING.length > 0)('the next file', () => {
  /** Does `work` as a file would. Returns the id of the API server's process. */
  async function asFile(work: (plane: ControlPlane) => Promise<unknown>): Promise<number> {
    const workspace = new Workspace()
    onTestFinished(() => workspace.close())
    const { plane, giveBack } = await borrowControlPlane(workspace)
    await work(plane).finally(giveBack)
    return plane.pid()
  }

  test('finds no workload of the last one, also with a finalizer, and none in the audit log', async () => {
    await asFile(async ({ api }) => {
      const held = { finalizers: ['example.com/hold'] }
      await api('POST', '/api/v1/namespaces', { metadata: { name: 'shop', ...held } })
      const deployment = workload('Deployment', 'app:1', held)
      await api('POST', '/apis/apps/v1/namespaces/shop/deployments', deployment)
      await expect.poll(() => api('GET', '/api/v1/pods')).toContain('app:1')
    })
    await asFile(async ({ api, send, audit }) => {
      expect((await send('GET', '/api/v1/namespaces/shop')).code).toBe(404)
      for (const list of ['/api/v1/pods', '/apis/apps/v1/deployments'])
        expect(JSON.parse(await api('GET', list)).items).toEqual([])
      expect(audit().filter(({ objectRef }) => objectRef?.resource === 'deployments')).toEqual([])
    })
  })

  // If this fails on a new version, that version writes something by itself which `leftovers.ts` has to name.
  test('gets the same control plane after a namespace', FULL_ONLY, async () => {
    const first = await asFile(({ api }) =>
      api('POST', '/api/v1/namespaces', { metadata: { name: 'shop' } }),
    )
    expect(await asFile(async () => undefined)).toBe(first)
  })

  test('gets a new control plane after a CRD', FULL_ONLY, async () => {
    const first = await asFile((plane) => installReportCrd(plane, 'openreports'))
    const second = await asFile(async ({ api }) => {
      expect(await api('GET', '/apis')).not.toContain('openreports')
    })
    expect(second).not.toBe(first)
  })
})
