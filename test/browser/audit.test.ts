import type { BrowserContextOptions, Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { renderPage } from '#cli/commands/audit/html/page.ts'
import type {
  AuditedWorkload,
  AuditFinding,
  AuditReport,
} from '#shared/tools/fleet/audit/report.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { MARKUP, savedPage, tabTo, visit } from './browser.ts'
import { findingsOf, groupsOf, tableOf, textsOf, tilesOf } from './findings.ts'
import { legibilityOf, SCREENS } from './legibility.ts'

const digest = (digit: string) => `sha256:${digit.repeat(64)}`
const API = { image: 'a.example/api:1', digest: digest('a') }
const PROXY = { image: `a.example/proxy@${digest('b')}`, digest: digest('b') }

function workload(
  namespace: string,
  name: string,
  ...findings: Partial<AuditFinding>[]
): AuditedWorkload {
  const pods = [`${name}-x7k`, `${name}-q2m`]
  const usual = {
    type: 'fail',
    policy: 'signed',
    message: 'must be signed',
    images: [API],
    reasons: [],
    pods,
  } as const
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    namespace,
    name,
    pods,
    images: [API],
    passed: [],
    findings: findings.map((finding) => ({ ...usual, ...finding })),
  }
}

const cluster = (name: string, ...workloads: AuditedWorkload[]) => ({
  name,
  pods: 2 * workloads.length,
  workloads,
})

const FLEET: AuditReport = {
  exitCode: 2,
  isWhatIf: true,
  time: '2026-11-30T10:00:00Z',
  clusters: [
    cluster('lab', workload('shop', 'web')),
    cluster(
      'us',
      workload('kube-system', 'dns', {
        type: 'not-covered',
        policy: undefined,
        images: [],
        isBreakGlass: true,
      }),
      workload('shop', 'api', {
        type: 'cannot-restart',
        images: [{ ...API, digest: digest('c') }],
      }),
      workload('bank', 'ledger', { type: 'unknown', images: [{ image: 'local:10' }] }),
    ),
    cluster(
      'eu',
      workload(
        'shop',
        'api',
        { reasons: [{ image: API.image, attestor: 'release', reason: 'not by this key' }] },
        { policy: 'sbom', message: 'no SBOM', images: [API, PROXY], isNew: true },
      ),
    ),
    { ...cluster('edge'), error: 'connection refused' },
  ],
  policies: [
    { key: 'signed', kind: 'ImageValidatingPolicy', validationActions: ['Deny'], severity: 'high' },
    {
      key: 'by-user',
      kind: 'ImageValidatingPolicy',
      validationActions: [],
      skipped: 'it reads the user',
    },
  ],
  exceptions: [],
  attestors: [
    { policy: 'signed', attestor: 'old', images: 3, alone: 0 },
    { policy: 'signed', attestor: 'release', images: 12, alone: 9 },
  ],
}

function open(report: AuditReport, options?: BrowserContextOptions) {
  return visit(savedPage([...renderPage(report)].join('')), options)
}
const workloads = (page: Page) => textsOf(page.locator('[data-cell=workload]'))

test('without a script, the unreadable cluster comes first, and every reason can be opened', async () => {
  const page = await open(FLEET, { javaScriptEnabled: false })
  expect(await textsOf(page.locator('main > :first-child'))).toEqual([
    'Incomplete 5 findings for 10 Pods in 3 of 4 clusters (exit code 2) edge could not be read: connection refused Policy by-user is not audited: it reads the user',
  ])
  expect(await tilesOf(page)).toEqual(['2', '1', '1', '1'])
  expect(await page.locator('#new').innerText()).toMatch(/give 1 finding .* may be more.*sbom 1/s)
  expect(await tableOf(page, 'clusters')).toEqual([
    'edge Could not be read',
    'eu 2 1 2 0 0 0',
    'us 6 3 0 1 1 1',
    'lab 2 1 0 0 0 0',
  ])
  expect(await tableOf(page, 'attestors')).toEqual(['release of signed 12 9', 'old of signed 3 0'])
  expect(await page.locator('#attestors').innerText()).toContain('more images may depend')
  expect(await findingsOf(page)).toHaveLength(5)
  await page.locator('.row summary').first().click()
  expect((await findingsOf(page))[0]).toContain('no SBOM')
  expect(await page.getByRole('searchbox').isVisible()).toBe(false)
})

test('the bar of a cluster shows the share of each state, and unchecked images are named', async () => {
  const none = {
    denying: 0,
    auditing: 0,
    onTrial: 0,
    exempt: 0,
    excluded: 0,
    unknown: 0,
    failing: 0,
  }
  const clusters = [
    { ...cluster('lab'), coverage: { ...none, images: 2, verified: 2, unchecked: 0 } },
    {
      ...cluster('eu'),
      coverage: { ...none, images: 4, verified: 3, unchecked: 1 },
      uncheckedImages: [{ repository: 'a.example/api', images: [API.image] }],
    },
  ]
  const page = await open({ ...FLEET, clusters }, { javaScriptEnabled: false })
  expect(await tableOf(page, 'images')).toEqual(['eu 4 3 verified 1 unchecked', 'lab 2 2 verified'])
  expect(await tableOf(page, 'unchecked')).toEqual(['a.example/api in eu 1'])
  const getWidth = async (at: number) =>
    (await page.locator('#images .bar span').nth(at).boundingBox())?.width ?? 0
  expect((await getWidth(0)) / (await getWidth(1))).toBeCloseTo(3, 0)
})

test('a clean fleet says so, and has nothing to search', async () => {
  const clusters = [cluster('lab', workload('shop', 'web'))]
  const page = await open({
    exitCode: 0,
    time: FLEET.time,
    clusters,
    policies: [],
    attestors: [],
    exceptions: [],
  })
  expect(await page.title()).toBe('Nothing to fix: 2 Pods in 1 cluster · countersign audit')
  expect(await page.locator('script, form, #new').count()).toBe(0)
})

test(
  'other policies that break nothing more do not hide what fails already',
  FULL_ONLY,
  async () => {
    const clusters = [cluster('lab', workload('shop', 'web', { isNew: false }))]
    const page = await open({ ...FLEET, exitCode: 0, clusters })
    expect(await page.title()).toMatch(/^Nothing newly fails/)
    expect(await groupsOf(page)).toEqual(['lab 1 fail'])
  },
)

test('the arrow keys group the findings, with the most severe group first', FULL_ONLY, async () => {
  const page = await open(FLEET)
  await tabTo(page.getByLabel('By cluster', { exact: true }))
  for (const groups of [
    ['eu 2 fail', 'us 1 unknown 1 cannot restart 1 not covered'],
    ['shop 2 fail 1 cannot restart', 'bank 1 unknown', 'kube-system 1 not covered'],
    [
      'Deployment shop/api 2 fail 1 cannot restart',
      'Deployment bank/ledger 1 unknown',
      'Deployment kube-system/dns 1 not covered',
    ],
    [
      'a.example/api:1@sha256:aaaaaaaaaaaa 2 fail',
      'a.example/proxy@sha256:bbbbbbbbbbbb 1 fail',
      'local:10 1 unknown',
      'a.example/api:1@sha256:cccccccccccc 1 cannot restart',
      '(no image) 1 not covered',
    ],
    ['signed 1 fail 1 unknown 1 cannot restart', 'sbom 1 fail', '(no policy) 1 not covered'],
  ]) {
    expect(await groupsOf(page)).toEqual(groups)
    await page.keyboard.press('ArrowRight')
  }
})

testVariants([
  ['a Pod', 'ledger-q2m', ['Deployment bank/ledger']],
  ['a whole digest', digest('c'), ['Deployment shop/api']],
  ['a reason, in any case', 'THIS key', ['Deployment shop/api']],
  ['a break-glass namespace', 'break-glass', ['Deployment kube-system/dns']],
  ['every word', 'dns ledger', []],
  ['a tag only with its repository', 'ledger:10', []],
])('the search finds %s', async (_, words, found) => {
  const page = await open(FLEET)
  await page.keyboard.type(`/${words}\n`)
  expect(await workloads(page)).toEqual(found)
  expect(await page.getByRole('status').innerText()).toBe(`${found.length} of 5 findings`)
})

test('the filters narrow together', async () => {
  const page = await open(FLEET)
  await page.getByLabel('Filter by namespace').selectOption('shop')
  expect(await groupsOf(page)).toEqual(['eu 2 fail', 'us 1 cannot restart'])
  await page.getByLabel('Filter by policy').selectOption('signed')
  await page.getByRole('checkbox', { name: 'fail' }).uncheck()
  expect(await groupsOf(page)).toEqual(['us 1 cannot restart'])
  await page.getByLabel('Filter by cluster').selectOption('eu')
  expect(await groupsOf(page)).toEqual([])
  await page.reload()
  await tabTo(page.getByLabel('Only new'))
  await page.keyboard.press('Space')
  expect(await findingsOf(page)).toEqual([
    expect.stringMatching(/^fail new Deployment shop\/api eu · 2 Pods sbom/),
  ])
})

test('one key shows the reason, the digest and the Pods', async () => {
  const page = await open(FLEET)
  const row = page.locator('.row').nth(1)
  const summary =
    'fail Deployment shop/api eu · 2 Pods · Deny · high signed a.example/api:1@sha256:aaaaaaaaaaaa'
  expect(await textsOf(row)).toEqual([summary])
  await tabTo(row.locator('summary'))
  await page.keyboard.press('Enter')
  expect(await textsOf(row)).toEqual([
    `${summary} must be signed attestor release: not by this key Image: a.example/api:1@${digest('a')} Pods: api-x7k, api-q2m`,
  ])
})

/** Appends markup, a reordering character and a long word to every text that users control. */
const HOSTILE: AuditReport = JSON.parse(JSON.stringify(FLEET), (key, value) =>
  typeof value === 'string' && key !== 'type' && key !== 'time'
    ? `${MARKUP}\u202e\n${'x'.repeat(100)}${value}`
    : value,
)

testVariants(SCREENS)(
  'markup is legible text in $colorScheme at $viewport.width px',
  async (screen) => {
    const page = await open(HOSTILE, screen)
    expect(await legibilityOf(page)).toEqual({ scheme: screen.colorScheme, faint: [], cutOff: [] })
    const cells = [
      'cluster',
      'workload',
      'policy',
      'image',
      'facts',
      'message',
      'reasons',
      'details',
    ]
    const places = ['.unread', '#new', '#clusters', '#attestors', '#groups b', 'select']
    for (const place of [...places, ...cells.map((cell) => `[data-cell=${cell}]`)]) {
      expect((await textsOf(page.locator(place))).join(), place).toContain(MARKUP)
    }
    await page.getByLabel('Filter by cluster').selectOption({ index: 1 })
    expect(await findingsOf(page)).toHaveLength(2)
    expect(await page.locator('marquee').count()).toBe(0)
    expect(await page.content()).not.toContain('\u202e')
  },
)

test('markup is text without a script too', async () => {
  const page = await open(HOSTILE, { javaScriptEnabled: false })
  expect((await findingsOf(page))[0]).toContain(MARKUP)
  expect(await page.locator('marquee').count()).toBe(0)
  expect(await page.content()).not.toContain('\u202e')
})

test(
  'of 50,000 findings in 30 clusters a few are drawn at a time, and all are searched',
  FULL_ONLY,
  async () => {
    const clusters = Array.from({ length: 30 }, (_, at) =>
      cluster(
        `cluster-${at}`,
        ...Array.from({ length: 1667 }, (_, index) =>
          workload(`team-${index % 200}`, `web-${at}-${index}`, {}),
        ),
      ),
    )
    const page = await open({ ...FLEET, clusters })
    expect(await tilesOf(page)).toEqual(['50,010', '0', '0', '0'])
    expect([(await groupsOf(page)).length, await findingsOf(page)]).toEqual([30, []])
    await page.locator('#groups summary').first().press('Enter')
    await page.getByRole('button', { name: 'Show more (1,617 left)' }).press('Enter')
    expect(await page.locator(':focus b').innerText()).toBe('Deployment team-50/web-0-50')
    await page.getByLabel('By workload').check()
    expect(await groupsOf(page)).toHaveLength(50)
    await page.getByRole('searchbox').fill('web-29-1666')
    expect(await workloads(page)).toEqual(['Deployment team-66/web-29-1666'])
  },
)
