import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import type { Diagnosis } from '#cli/common/webhooks/diagnosis.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { workload } from '../objects.ts'
import { succeeded } from '../workspace.ts'
import { ANY_TOKEN, fleet, replace, shell, VALIDATING } from './setup.ts'

/** What `doctor` and `audit` make of the webhooks that `status` reads. */
export function testOtherCommands(): void {
  test('doctor takes the token from the webhooks, and sends it only to the configured endpoint', async () => {
    const { stdout } = await shell('countersign doctor --cluster one --calls 1 -o json')
    expect(JSON.parse(stdout).checks).toContainEqual(
      expect.objectContaining({ check: 'auth', status: 'ok' }),
    )
    expect(stdout).not.toMatch(ANY_TOKEN)
    const elsewhere = await shell(
      `countersign doctor --cluster one --endpoint ${fleet.functions.url}`,
    )
    expect(elsewhere).toMatchObject({ code: 2, stderr: expect.stringContaining('--token-file') })
  })

  test('doctor checks the coverage of the webhooks that it has read', FULL_ONLY, async () => {
    const doctor = async () => {
      const { code, stdout } = await shell('countersign doctor --cluster one --calls 1 -o json')
      const checks: Diagnosis[] = JSON.parse(stdout).checks
      return { code, ...checks.find(({ check }) => check === 'coverage') }
    }
    expect(await doctor()).toMatchObject({ code: 0, status: 'ok' })
    await replace(VALIDATING, '/webhooks/0/objectSelector', { matchLabels: { a: 'b' } })
    const found = expect.stringContaining('objectSelector')
    expect(await doctor()).toMatchObject({ code: 1, status: 'fail', found })
  })

  test(
    'the audit says that a cluster has no webhooks, and its page starts with the status',
    FULL_ONLY,
    async () => {
      const { clusters, users, contexts, ...rest } = JSON.parse(
        readFileSync(`${fleet.workspace.folder}/.kube/config`, 'utf8'),
      )
      const admins = users.map(({ name, user }: { name: string; user: { token: string } }) => ({
        name,
        user: { token: user.token },
      }))
      fleet.workspace.write('admin.json', { ...rest, clusters, contexts, users: admins })
      await fleet.one.clear()
      const { stdout } = await shell(
        'countersign audit --kubeconfig admin.json --html audit.html -o json',
      )
      expect(JSON.parse(stdout).clusters).toMatchObject([
        { name: 'one', webhooks: 'missing' },
        { name: 'two', webhooks: 'present', coverage: { images: expect.any(Number) } },
      ])
      const idle = { ...workload('CronJob', fleet.images.unsigned.tag), metadata: { name: 'idle' } }
      succeeded(await fleet.one.kubectl('create -f -', idle))
      // The files deny already, but nothing in this cluster does.
      const whatIf = await shell(
        'countersign audit --kubeconfig admin.json --cluster one --policies policies -o json',
      )
      const { workloads } = (JSON.parse(whatIf.stdout) as AuditReport).clusters[0]!
      const failing = workloads.filter(({ findings }) => findings.some(({ isNew }) => isNew))
      expect([whatIf.code, failing.map(({ name }) => name)]).toEqual([1, ['idle']])
      const page = readFileSync(`${fleet.workspace.folder}/audit.html`, 'utf8')
      expect(page).toMatch(
        /<main class="report">\s*<section class="card" id="status">.*?>one<.*?>missing<.*?>two<.*?>protected</s,
      )
    },
  )
}
