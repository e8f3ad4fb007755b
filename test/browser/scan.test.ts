import type { BrowserContextOptions, Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { formatBaseline } from '#shared/tools/scan/suppressions/baseline.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import {
  mixed,
  multiplied,
  NO_PRIVILEGE,
  PRIVILEGED,
  pod,
  rendered,
  type Sample,
  sample,
  tainted,
} from '#test/shared/tools/scan/reports/samples.ts'
import { countersign, MARKUP, savedPage, tabTo, visit } from './browser.ts'
import { textsOf } from './findings.ts'
import { legibilityOf, SCREENS } from './legibility.ts'

const unrated = await mixed()
const policies = unrated.report.policies.map((policy) =>
  policy.name === 'no-privilege' ? { ...policy, severity: 'critical' } : policy,
)
const everything = { ...unrated, report: { ...unrated.report, policies } }
const open = async (scan: Sample, options?: BrowserContextOptions) =>
  visit(savedPage(await rendered('html', scan)), options)
const groups = (page: Page) => page.locator('#groups summary b').allInnerTexts()
const rows = (page: Page) => page.locator('.row').count()

test('the verdict, the errors and the findings need no script', async () => {
  const page = await open(everything, { javaScriptEnabled: false })
  await page.locator('.cause > summary').first().click()
  expect(await page.locator('main').innerText()).toMatch(
    /^Incomplete.*must not be privileged.*shop\/web\.yaml:9:9.*broken\.yaml.*give --user/s,
  )
  expect(await page.getByRole('searchbox').isVisible()).toBe(false)
})

test('the keyboard groups, filters and searches', async () => {
  const page = await open(everything)
  expect(await groups(page)).toEqual(['no-privilege (C-0057)', 'by-user', 'no-latest'])
  await tabTo(page.getByLabel('By policy'))
  await page.keyboard.press('ArrowRight')
  expect(await groups(page)).toEqual(['shop/web.yaml', 'lab/gpu.yaml'])
  await page.keyboard.press('ArrowRight')
  expect([await groups(page), await rows(page)]).toEqual([['shop', 'lab'], 7])
  await tabTo(page.getByLabel('waived'))
  await page.keyboard.press('Space')
  expect(await rows(page)).toBe(8)
  await page.keyboard.type('/c-0057 lab/gpu.yaml:10\n')
  expect(await page.locator('.row').innerText()).toContain('needs the GPU')
  expect(await page.locator('mark').innerText()).toBe('privileged: true')
  await page.keyboard.type(' nowhere')
  expect(await page.getByRole('status').innerText()).toBe('0 of 12 results')
  const search = async (words: string) => {
    await page.getByRole('searchbox').fill(words)
    return textsOf(page.locator('[data-cell=place]'))
  }
  expect(await search('critical')).toEqual(['shop/web.yaml:9:9', 'lab/gpu.yaml:10:9'])
  expect(await textsOf(page.locator('[data-cell=severity]'))).toEqual(['critical', 'critical'])
  // Line 17 has a finding in column 7, and neither 1 nor 7 is its line.
  expect(await search('web.yaml:17')).toEqual(['shop/web.yaml:17:7'])
  expect(await search('web.yaml:7')).toEqual(['shop/web.yaml:7:7'])
  expect(await search('web.yaml:1')).toEqual([])
  expect(await search('shop/web.yaml:9:9: Pod')).toEqual(['shop/web.yaml:9:9'])
})

test('each of two failing images is shown and found at its own line', FULL_ONLY, async () => {
  const deployment = `apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
        - name: api
          image: registry.example.com/api:dev
        - name: sidecar
          image: registry.example.com/api@sha256:69c457a118dd57ef4285ea666143a227e13e32f01b6dd3ef9424485a34132d34
`
  const line = 'scan web.yaml --registry images -o html=scan.html'
  const page = await visit(countersign(line, { 'web.yaml': deployment }, 'key').urlOf('scan.html'))
  await page.locator('.cause > summary').click()
  expect(await textsOf(page.locator('.cause li'))).toEqual([
    expect.stringMatching(/api:dev 1 place .*web\.yaml:11:11: Deployment default\/web$/),
    expect.stringMatching(/api@sha256:\w+ 1 place .*web\.yaml:13:11: Deployment default\/web$/),
  ])
  await page.getByRole('searchbox').fill('web.yaml:13')
  expect(await page.locator('.row').innerText()).toContain('containers[1].image at web.yaml:13:11')
})

test(
  'a scan that passes by its baseline says so, and lists what is waived',
  FULL_ONLY,
  async () => {
    const text = `${pod('web', PRIVILEGED)}---\n${pod('cart')}`
    const { report } = await sample(text, [NO_PRIVILEGE])
    const baseline = { name: 'baseline.json', text: formatBaseline(report) }
    const page = await open(await sample(text, [NO_PRIVILEGE], { baseline }))
    expect(await page.locator('.verdict').innerText()).toContain(
      'The scan passes only because the baseline waives 1 finding.',
    )
    expect(await textsOf(page.locator('.row header'))).toEqual(['waived Pod shop/web app.yaml:9:9'])
  },
)

testVariants(SCREENS)(
  'markup is legible text in $colorScheme at $viewport.width px',
  async (screen) => {
    const page = await open(tainted(everything, MARKUP), screen)
    for (const box of await page.getByRole('checkbox').all()) await box.check()
    await page.locator('.cause > summary').first().click()
    expect(await legibilityOf(page)).toEqual({ scheme: screen.colorScheme, faint: [], cutOff: [] })
    expect(await page.locator('.row').first().innerText()).toContain(MARKUP)
    expect(await page.locator('marquee').count()).toBe(0)
  },
)

test('of 32,000 findings a few are drawn at a time, and all are searched', FULL_ONLY, async () => {
  const page = await open(multiplied(everything, 4000))
  expect(await rows(page)).toBe(0)
  await page.locator('#groups summary').first().press('Enter')
  await page.getByRole('button', { name: 'Show more (3,950 left)' }).press('Enter')
  expect(await rows(page)).toBe(100)
  expect(await page.locator(':focus b').innerText()).toBe('Pod shop/web-50')
  await page.getByRole('searchbox').fill('web-3999')
  expect(await rows(page)).toBe(3)
})
