import { readFileSync } from 'node:fs'
import type { BrowserContextOptions } from 'playwright-core'
import { expect, test } from 'vitest'
import type { PolicyEvent } from '#shared/events/event.ts'
import { eventWith } from '#test/fakes/sink.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { countersign, MARKUP, tabTo, visit } from './browser.ts'
import { findingsOf, groupsOf, tableOf as rows, textsOf, tilesOf as totals } from './findings.ts'
import { legibilityOf, SCREENS } from './legibility.ts'

const at = (minute: number) => new Date(Date.UTC(2026, 10, 30, 10, minute)).toISOString()
const images = (...names: string[]) => names.map((image) => ({ image, verifiedBy: [] }))
const denied = { status: 'fail', action: 'deny', verdict: 'deny' } as const
const audited = { policy: 'sbom', status: 'fail', action: 'audit', message: 'no SBOM' } as const
const decision = (uid: string, ms: number, registry: number, ...names: string[]) => ({
  event: 'decision',
  cluster: 'prod',
  phase: 'mutate',
  uid,
  images: images(...names),
  calls: { registry },
  ms,
})

const LOG = [
  eventWith({ uid: 'passes', time: at(0) }),
  eventWith({ uid: 'audited', time: at(1) }),
  eventWith({ uid: 'audited', time: at(1), ...audited }),
  // Delivered twice.
  eventWith({ uid: 'audited', time: at(1), ...audited }),
  // Deny would change nothing for these two.
  eventWith({ uid: 'denied', time: at(59), ...audited, verdict: 'deny' }),
  eventWith({ uid: 'denied', time: at(59), ...denied }),
  eventWith({ uid: 'failed open', time: at(2), status: 'warn', action: 'warn' }),
  eventWith({ uid: 'no better before', time: at(2), ...denied, verdict: 'allow' }),
  eventWith({
    uid: 'outage',
    time: at(59),
    ...denied,
    status: 'error',
    cluster: 'dev',
    images: images('b.example/bin:1'),
  }),
  eventWith({ uid: 'dry', ...denied, dryRun: true }),
  eventWith({ uid: 'mutated', ...audited, phase: 'mutate' }),
  ...[10, 20, 30].map((ms) => decision(`a${ms}`, ms, 2, 'a.example/api:1', 'a.example/bin:1')),
  decision('slow', 4000, 2, 'b.example/bin:1'),
  decision('cached', 9000, 0, 'a.example/api:1'),
  decision('mixed', 9000, 2, 'a.example/api:1', 'b.example/bin:1'),
]

function open(records: readonly unknown[], more = '', options?: BrowserContextOptions) {
  const log = records.map((each) => `${typeof each === 'string' ? each : JSON.stringify(each)}\n`)
  const ran = countersign(`report log --html page.html${more}`, { log: log.join('') })
  expect([ran.status, ran.stdout]).toEqual([0, ''])
  return visit(ran.urlOf('page.html'), options)
}

testVariants([
  ['in order', LOG],
  ['backwards', LOG.toReversed()],
])('every review of a log %s counts once, without a script', async (_, log) => {
  const page = await open(log, '', { javaScriptEnabled: false })
  expect(await totals(page)).toEqual(['1', '1', '3', '1'])
  expect(await rows(page, 'policy')).toEqual(['signed 1 1 2 2', 'sbom 0 0 2 0'])
  expect(await rows(page, 'cluster')).toEqual(['prod 1 0 3 1', 'dev 0 1 0 0'])
  expect(await page.locator('#audit').innerText()).toContain('1 more review would')
  expect((await findingsOf(page)).toSorted()).toEqual([
    'denied Deployment shop/web prod · 1 review signed registry.example.com/web:1',
    'denied by an error Deployment shop/web dev · 1 review signed b.example/bin:1',
    'only reported Deployment shop/web prod · 1 review sbom registry.example.com/web:1',
    'only reported Deployment shop/web prod · 2 reviews signed registry.example.com/web:1',
    'would be denied Deployment shop/web prod · Audit · 1 review sbom registry.example.com/web:1',
  ])
  expect(await rows(page, 'registries')).toEqual([
    'b.example 1 4,000 ms 4,000 ms 4,000 ms',
    'a.example 3 20 ms 30 ms 30 ms',
  ])
  expect(await page.locator('#registries').innerText()).toMatch(/whole reviews.*Left out: 1 review/)
})

test('a denial has its workload, digest and reason, and not the signed sidecar', async () => {
  const digest = `sha256:${'0123456789abcdef'.repeat(4)}`
  const image = `app:1@${digest}`
  const event = eventWith({
    ...denied,
    message: 'must be signed',
    images: [...images(image), { image: 'sidecar:1', verifiedBy: ['release'] }],
    reasons: [{ image, attestor: 'release', reason: 'not by this key' }],
  })
  const page = await open([event, { ...event, uid: 'again', time: at(5) }])
  await page.locator('.row summary').click()
  expect(await findingsOf(page)).toEqual([
    `denied Deployment shop/web prod · 2 reviews signed app:1@sha256:0123456789ab must be signed attestor release: not by this key Image: ${image} Last seen 2026-11-30 10:05 UTC`,
  ])
  const searches = {
    [digest]: 1,
    [`${image}:`]: 1,
    '@sha256:0123456789ab…': 1,
    [digest.replace(/f$/, '0')]: 0,
  }
  for (const [words, count] of Object.entries(searches)) {
    await page.getByRole('searchbox').fill(words)
    expect(await page.getByRole('status').innerText(), words).toBe(`${count} of 1 findings`)
  }
})

test('findings are grouped, filtered and searched', async () => {
  const page = await open(LOG)
  expect(await groupsOf(page)).toEqual([
    'prod 1 denied 1 would be denied 2 only reported',
    'dev 1 denied by an error',
  ])
  await page.getByLabel('By image').check()
  await page.getByLabel('only reported').uncheck()
  expect(await groupsOf(page)).toEqual([
    'registry.example.com/web:1 1 denied 1 would be denied',
    'b.example/bin:1 1 denied by an error',
  ])
  await page.getByRole('searchbox').fill('no sbom')
  expect(await groupsOf(page)).toEqual(['registry.example.com/web:1 1 would be denied'])
})

test('a place that fails two policies is filed under each', FULL_ONLY, async () => {
  const sample = new URL('../compat/0.10.0/data/in/inventory.ndjson', import.meta.url)
  const page = await open([readFileSync(sample, 'utf8')], ' --inventory')
  const policy = page.getByLabel('Filter by policy')
  expect((await policy.locator('option').allTextContents()).join(' ')).not.toContain(',')
  await policy.selectOption('unknown-signers')
  expect(await findingsOf(page)).toHaveLength(4)
  await policy.selectOption('block-bb44b30e6714')
  await page.getByLabel('By policy', { exact: true }).check()
  expect(await groupsOf(page)).toEqual([
    'block-bb44b30e6714 1 failing',
    'unknown-signers 1 failing',
  ])
})

test('bars are as high as their counts', FULL_ONLY, async () => {
  const bars = (await open(LOG)).locator('.bars').first().getByRole('img')
  expect(await bars.count()).toBe(60)
  expect(await bars.last().getAttribute('title')).toBe(
    '2026-11-30 10:59\nDenied: 1\nDenied by an error: 1',
  )
  const height = async (index: number) => (await bars.nth(index).locator('i').boundingBox())?.height
  expect([await height(0), await height(2)]).toEqual([64, 128])
})

test(
  'without decision lines, registries are timed by live checks, and the page says so',
  FULL_ONLY,
  async () => {
    const checks = { sealed: 0, cached: 0, live: 1 }
    const page = await open([eventWith({ uid: 'live', checks, ms: 250 }), eventWith()])
    expect(await rows(page, 'registries')).toEqual(['registry.example.com 1 250 ms 250 ms 250 ms'])
    expect(await page.locator('#registries').innerText()).toContain(
      'verified an image without a cache',
    )
  },
)

testVariants([
  [' --cluster dev', ['0', '1', '0', '0']],
  [' --since 2026-11-30T10:30:00Z', ['1', '1', '0', '0']],
  [' --admitted', ['0', '0', '3', '1']],
  [' --policy sbom', ['0', '0', '2', '0']],
])('%s narrows the page', async (option, expected) => {
  expect(await totals(await open(LOG, option))).toEqual(expected)
})

test('a cut log without reviews is not shown as a quiet day', async () => {
  const page = await open(['{"level":"warn","event":"pol'])
  expect(await page.locator('main').innerText()).toMatch(
    /^Incomplete.*log:1: .* truncated.*No reviews/s,
  )
})

testVariants(SCREENS)(
  'markup is legible text in $colorScheme at $viewport.width px',
  async (screen) => {
    const tainted: Partial<PolicyEvent> = {
      ...audited,
      cluster: MARKUP,
      policy: MARKUP,
      message: `${MARKUP}\u202e${'x'.repeat(900)}`,
      images: images(MARKUP),
      reasons: [{ image: MARKUP, attestor: MARKUP, reason: MARKUP + 'x'.repeat(900) }],
      resource: { ...eventWith().resource, name: MARKUP },
    }
    const refused = eventWith({ ...tainted, ...denied, uid: 'refused' })
    const page = await open([...LOG, eventWith(tainted), refused, '{"cut'], '', screen)
    expect(await legibilityOf(page)).toEqual({ scheme: screen.colorScheme, faint: [], cutOff: [] })
    for (const id of ['groups', 'audit', 'policy', 'cluster']) {
      expect(await page.locator(`#${id}`).innerText()).toContain(MARKUP)
    }
    expect(await page.locator('marquee').count()).toBe(0)
    expect(await page.content()).not.toContain('\u202e')
  },
)

test(
  'of 20,000 workloads over years a few are drawn, and all are searched',
  FULL_ONLY,
  async () => {
    const many = Array.from({ length: 20_000 }, (_, index) =>
      eventWith({
        ...audited,
        uid: `${index}`,
        time: at(index * 100),
        images: images(`a.example/api:${index}`),
        resource: { ...eventWith().resource, name: `web-${index}` },
      }),
    )
    const page = await open(many)
    expect(await totals(page)).toEqual(['0', '0', '20,000', '0'])
    expect(await findingsOf(page)).toHaveLength(50)
    await page.keyboard.type('/api:12345')
    expect(await textsOf(page.locator('[data-cell=workload]'))).toEqual([
      'Deployment shop/web-12345',
    ])
  },
)

test('of 150 clusters a few are listed, and the keyboard shows more', FULL_ONLY, async () => {
  const many = Array.from({ length: 150 }, (_, index) => eventWith({ cluster: `c${index}` }))
  const page = await open(many)
  expect(await rows(page, 'cluster')).toHaveLength(8)
  await tabTo(page.getByLabel('Show 100 rows'))
  await page.keyboard.press('Space')
  expect(await rows(page, 'cluster')).toHaveLength(100)
  expect(await page.locator('#cluster').innerText()).toContain('50 more are not listed')
})

test('the page of what ran starts with the unverified images, and is legible on a phone', async () => {
  const sample = new URL('../cli/commands/report-inventory-v1.ndjson', import.meta.url)
  const log = readFileSync(sample, 'utf8').replaceAll('"shop"', JSON.stringify(MARKUP))
  const page = await open([log], ' --inventory', { viewport: { width: 390, height: 800 } })
  expect(await totals(page)).toEqual(['0', '1', '1', '1'])
  expect(await textsOf(page.locator('#unverified .badge'))).toEqual(['excluded', 'exempt'])
  for (const id of ['unverified', 'groups'])
    expect(await page.locator(`#${id}`).innerText()).toContain(MARKUP)
  expect(await legibilityOf(page)).toMatchObject({ faint: [], cutOff: [] })
})
