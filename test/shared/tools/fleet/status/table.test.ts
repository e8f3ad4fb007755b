import { expect, test } from 'vitest'
import { renderStatus } from '#cli/commands/audit/html/status.ts'
import { fail, note, unknown } from '#shared/tools/fleet/inspect/problems.ts'
import {
  getStatusLabel,
  listStatusCells,
  listStatusColumns,
  summarizeStatus,
} from '#shared/tools/fleet/status/table.ts'
import { cluster } from './table-setup.ts'

const OTHER = fail('other-policies', '')

test.each([
  ['denies', cluster('denies', note('exception-ends', '')), 'protected'],
  ['audits', cluster('audits'), 'audit-only'],
  ['covers no image', cluster('covers-nothing'), 'covers-nothing'],
  ['denies by other policies', cluster('denies', OTHER), 'differs'],
  ['audits by other policies', cluster('audits', OTHER), 'not-protected'],
  ['has other policies that were not seen to deny', cluster('unknown', OTHER), 'not-protected'],
  [
    'differs and has an open namespace',
    cluster('denies', OTHER, fail('break-glass', '')),
    'not-protected',
  ],
  [
    'differs and was not tested in full',
    cluster('denies', OTHER, unknown('not-tested', '')),
    'not-protected',
  ],
  ['could not be read', cluster('unknown', unknown('cluster-unread', '')), 'unknown'],
])('the table has its own word for a cluster that %s', (_, found, label) => {
  expect(getStatusLabel(found)).toBe(label)
})

test.each([
  [undefined, '-'],
  [{ images: 5, denying: 3, partly: 0, auditing: 0, isSample: false }, '3 of 5'],
  [{ images: 5, denying: 3, partly: 1, auditing: 0, isSample: true }, '3 of 5 sampled (1 partly)'],
  [{ images: 7, denying: 0, partly: 0, auditing: 5, isSample: false }, '5 of 7 on trial'],
  [{ images: 7, denying: 0, partly: 0, auditing: 0, isSample: false }, '0 of 7'],
  [{ images: 7, denying: 3, partly: 0, auditing: 2, isSample: false }, '3 of 7 (2 on trial)'],
  [
    { images: 7, denying: 0, partly: 1, auditing: 2, isSample: false },
    '0 of 7 (1 partly, 2 on trial)',
  ],
])('the coverage %j is shown as %s', (coverage, cell) => {
  const found = { ...cluster('denies'), ...(coverage && { coverage }) }
  expect(listStatusCells(found)[listStatusColumns([found]).indexOf('Images covered')]).toBe(cell)
})

test('the summary counts only a cluster that denies as protected', () => {
  const all = [
    cluster('denies'),
    cluster('denies', OTHER),
    cluster('audits'),
    cluster('covers-nothing'),
  ]
  expect(summarizeStatus(all)).toBe(
    '4 clusters: 1 protected and up to date, 1 enforcing but different from your files, 1 only auditing, 1 with no image covered, 0 not protected, 0 unknown',
  )
})

test("the audit's page puts a cluster that covers nothing first, and says why", () => {
  const open = cluster('covers-nothing', note('unused-selector', 'no Pod has the label'))
  const page = renderStatus({ exitCode: 0, time: '', clusters: [cluster('denies'), open] })
  expect(JSON.stringify(page)).toMatch(/>covers-nothing<.*>protected<.*prod: no Pod has the label/)
})
