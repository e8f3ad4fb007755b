import type { BrowserContextOptions, Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import {
  mixed,
  multiplied,
  rendered,
  type Sample,
  tainted,
} from '#test/shared/tools/scan/reports/samples.ts'
import { MARKUP, savedPage, tabTo, visit } from './browser.ts'
import { legibilityOf, SCREENS } from './legibility.ts'

const everything = await mixed()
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
})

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
