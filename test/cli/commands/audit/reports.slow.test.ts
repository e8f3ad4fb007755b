import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { errorsOfReport } from '#test/cli/commands/report-schemas.ts'
import { countersign } from '#test/cli/harness.ts'
import { runningPod, writeAuditProject } from '#test/fakes/running.ts'
import { createWorld, policyText, type World } from '#test/fakes/world.ts'

let world: World
let folder: string
let config: string
let dump: string

beforeAll(async () => {
  world = await createWorld()
  folder = await mkdtemp(path.join(tmpdir(), 'audit-reports-'))
  const images = { good: await world.push('good', ['release']), bad: await world.push('bad', []) }
  const items = Object.entries(images).map(([name, { tagged, reference, digest }]) =>
    runningPod(name, [[tagged, `${reference}@${digest}`]], { owner: ['shop.test/v1', 'Db', name] }),
  )
  const policies = [policyText(world.keys)]
  config = await writeAuditProject(folder, world.registry.host, policies, [{ name: 'prod' }])
  dump = path.join(folder, 'dump.json')
  await writeFile(dump, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
})
afterAll(async () => {
  await world.close()
  await rm(folder, { recursive: true })
})

const audit = (...args: string[]) => countersign(['audit', '--config', config, ...args])

describe('the reports of an audit', () => {
  test.each(['openreports', 'policyreport'] as const)(
    '-o %s prints a valid one for each top owner',
    async (api) => {
      const { code, out } = await audit('-f', dump, '-o', api)
      const reports = parseAllDocuments(out).map((document) => document.toJS())
      expect(reports.flatMap((report) => errorsOfReport(api, report))).toEqual([])
      const rows = reports.map(({ scope, results }) => `${scope.name} ${results[0].result}`)
      expect([code, rows.sort()]).toEqual([1, ['bad fail', 'good pass']])
    },
  )

  test("have a what-if's warning about an operator as a valid result", async () => {
    const policies = path.join(folder, 'policies')
    const { out } = await audit('-f', dump, '--policies', policies, '-o', 'openreports')
    const reports = parseAllDocuments(out).map((document) => document.toJS())
    expect(reports.flatMap((report) => errorsOfReport('openreports', report))).toEqual([])
    expect(reports.find(({ scope }) => scope.name === 'good').results).toMatchObject([
      { policy: 'countersign', rule: 'operator-tag', result: 'warn' },
      { policy: 'signed', result: 'pass' },
    ])
  })

  test.each([
    ['a dump', ['-f', 'dump.json'], 'cannot be used with'],
    ['policies that are not deployed', ['--policies', 'next'], 'cannot be used with'],
    ['an unknown API', ['kyverno'], 'policyreport, openreports'],
  ])('are not written for %s', async (_, args, message) => {
    const { code, err } = await audit('--write-reports', ...args)
    expect([code, err]).toEqual([2, expect.stringContaining(message)])
  })
})
