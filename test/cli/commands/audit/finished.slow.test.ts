import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { readDeployment } from '#cli/common/deployment.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { auditClusters } from '#functions/fleet/audit.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import { stringAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { status } from '#test/fakes/report-api.ts'
import { storedNamespace, writeAuditProject } from '#test/fakes/running.ts'
import { storedRun } from '#test/fakes/workloads.ts'
import { policyText } from '#test/fakes/world.ts'
import { startAudits } from './setup.ts'

const { world, signed, unsigned } = await startAudits()
const folder = await mkdtemp(path.join(tmpdir(), 'audit-'))
afterAll(() => rm(folder, { recursive: true }))

/** Applies the selectors that the audit uses, as an API server does: a label that exists, and phases to leave out. */
function isSelected(object: JsonObject, query: URLSearchParams): boolean {
  const label = query.get('labelSelector')
  const terms = query.get('fieldSelector')?.split(',') ?? []
  return (
    (label === null || stringAt(object, 'metadata', 'labels', label) !== '') &&
    !terms.includes(`status.phase!=${stringAt(object, 'status', 'phase')}`)
  )
}

describe("a CronJob's finished Pod in an API server", () => {
  const own = [signed.tagged]
  const [cronJob = {}, job = {}, finished = {}] = storedRun('a', own, [...own, unsigned.tagged])
  const pod = withMetadata(finished, { labels: { 'job-name': 'a-1' } })

  test.each<[string, JsonObject[], number, (string | number)[], number]>([
    ['shows an injected image that fails', [cronJob, job, pod], 200, ['a fail', 1], 2],
    ['is not asked for in a cluster without a CronJob', [job, pod], 200, [0], 1],
    ['shows nothing if its list is forbidden', [cronJob, job, pod], 403, [0], 2],
    [
      'leaves the CronJobs unknown if its list fails',
      [cronJob, job, pod],
      400,
      ['cronjobs.batch unknown', 2],
      2,
    ],
  ])('%s', async (_, objects, secondCode, expected, podLists) => {
    let asked = 0
    const transport = async (address: string) => {
      const { pathname, searchParams } = new URL(address, 'https://api.test')
      if (pathname.endsWith('/pods') && ++asked === 2 && secondCode !== 200)
        return status(secondCode, 'no')
      const items = [storedNamespace('shop'), ...objects].filter(
        (each) =>
          pathname.endsWith(`/${stringAt(each, 'kind').toLowerCase()}s`) &&
          isSelected(each, searchParams),
      )
      return Response.json({ items })
    }
    const policies = [policyText(world.keys)]
    const config = await writeAuditProject(folder, world.registry.host, policies, [
      { name: 'prod' },
    ])
    const { deployment } = await readDeployment(config)
    const { signal } = new AbortController()
    const connect = async () => new KubeClient(transport, signal)
    const targets = deployment.config.clusters.map((cluster) => ({ cluster, connect }))
    const platform = { env: {}, log: () => undefined, hash: nodeHash, maxBodyBytes: 1 }
    const { clusters, exitCode } = await auditClusters(deployment, targets, { platform, signal })

    const found = clusters.flatMap(({ workloads, unlisted = [] }) => [
      ...workloads.flatMap(({ name, findings }) => findings.map(({ type }) => `${name} ${type}`)),
      ...unlisted.map(({ resource, type }) => `${resource} ${type}`),
    ])
    expect([...found, exitCode]).toEqual(expected)
    expect(asked).toBe(podLists)
  })
})
