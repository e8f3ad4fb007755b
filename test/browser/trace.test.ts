import type { Page } from 'playwright-core'
import { beforeAll, expect, test } from 'vitest'
import { POD, validatingPolicy, webhook } from '#cli/pages/playground/examples/parts.ts'
import { TOUR } from '#cli/pages/playground/examples/webhooks.ts'
import type { PlaygroundState } from '#cli/pages/playground/state.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { countersign, MARKUP, tabTo, visit } from './browser.ts'
import { textsOf } from './findings.ts'
import { legibilityOf, SCREENS } from './legibility.ts'

function traceOf({ object = POD, cluster = '', answers = '"*": allow' }: PlaygroundState): string {
  const line =
    'simulate -f pod.yaml --existing cluster.yaml --answers answers.yaml --offline --html trace.html'
  const ran = countersign(line, {
    'pod.yaml': object,
    'cluster.yaml': cluster,
    'answers.yaml': answers,
  })
  expect(ran.status, ran.stderr).not.toBe(2)
  return ran.urlOf('trace.html')
}

const step = (page: Page, name: string) => page.locator(`.step:has(.name:text-is("${name}"))`)

let admitted: string
let refused: string

beforeAll(() => {
  admitted = traceOf(TOUR.state)
  const expression = JSON.stringify(`${JSON.stringify(MARKUP)} != ""`)
  refused = traceOf({
    cluster: [
      webhook('Mutating', 'down', 'failurePolicy: Ignore'),
      webhook('Mutating', 'notes').replace('.com"', '.com/s3cret"'),
      webhook('Validating', 'gate'),
      validatingPolicy('check', `\n  validations: [{expression: ${expression}}]`),
    ].join('\n---\n'),
    answers: JSON.stringify({
      'down.example.com': 'down',
      'notes.example.com': {
        patch: [{ op: 'add', path: '/metadata/annotations', value: { note: MARKUP.repeat(9) } }],
        warnings: [MARKUP],
        auditAnnotations: { note: MARKUP },
      },
      'gate.example.com': { allowed: false, status: { message: MARKUP }, delaySeconds: 1 },
    }),
  })
})

test('verdict and cause come first, and need no script', async () => {
  const page = await visit(refused, { javaScriptEnabled: false })
  expect(await page.title()).toBe('Denied · CREATE Pod shop/web')
  expect(await page.locator('main > :first-child').innerText()).toMatch(
    /^Denied.*Denied by gate.example.com cluster.yaml:\d+/s,
  )
  expect(await page.locator('.step[open] .name').allInnerTexts()).toEqual(['gate.example.com'])
  expect(await textsOf(page.locator('.card > .causes li'))).toEqual([
    expect.stringMatching(/^Changed by notes.example.com cluster.yaml:\d+$/),
  ])
})

test('mutating calls follow each other, and validating ones start together', async () => {
  const page = await visit(admitted)
  expect(await page.locator('.ticks span').allInnerTexts()).toEqual(['0 ms', '200 ms', '400 ms'])
  const axis = (await page.locator('.ticks').boundingBox())!
  const msAt = (x: number) => 10 * Math.round(Math.abs((40 * (x - axis.x)) / axis.width))
  const boxes = await Promise.all(
    (await page.locator('.bar').all()).map((bar) => bar.boundingBox()),
  )
  expect(boxes.map((box) => `${msAt(box!.x)}-${msAt(box!.x + box!.width)}`)).toEqual([
    '0-40',
    '40-160',
    '160-200',
    '200-270',
    '200-380',
  ])
})

test('both rounds show their calls and skips, with the reason', async () => {
  const mesh = step(await visit(admitted), 'mesh.example.com')
  expect(await mesh.locator('.badge').allInnerTexts()).toEqual(['changed', 'skipped'])
  expect(await mesh.last().innerText()).toContain('reinvocationPolicy is Never')
})

test('the keyboard opens a step, shows its changes, and closes it', async () => {
  const page = await visit(admitted)
  const mesh = step(page, 'mesh.example.com').first()
  const added = mesh.locator('ins', { hasText: 'name: proxy' })
  await tabTo(mesh.locator('summary'))
  expect(await page.evaluate(() => getComputedStyle(document.activeElement!).outlineStyle)).toBe(
    'solid',
  )
  await page.keyboard.press('Enter')
  expect(await added.isVisible()).toBe(true)
  await page.keyboard.press('Space')
  expect(await added.isVisible()).toBe(false)
})

testVariants(SCREENS)('it is legible in $colorScheme at $viewport.width pixels', async (screen) => {
  for (const url of [admitted, refused]) {
    expect(await legibilityOf(await visit(url, screen))).toEqual({
      scheme: screen.colorScheme,
      faint: [],
      cutOff: [],
    })
  }
})

test('foreign text stays text, and the paths of webhooks stay out', async () => {
  const page = await visit(refused)
  for (const place of [
    '.message',
    '.reason',
    '.notes',
    '.expressions',
    '.changes',
    '.card > .diff',
  ]) {
    expect(await page.locator(place, { hasText: MARKUP.slice(1) }).count(), place).not.toBe(0)
  }
  expect(await page.locator('marquee, script').count()).toBe(0)
  expect(await page.content()).not.toContain('s3cret')
})

test('a rewritten image has its MutatingPolicy and its file beside it', FULL_ONLY, async () => {
  const line = 'simulate -f denied.yaml --registry images --offline --html trace.html'
  const page = await visit(countersign(line, {}, 'cache').urlOf('trace.html'))
  const policy = 'MutatingPolicy use-cache policies/use-cache.yaml:2'
  const rewrite = page.locator('.step.changed', { hasText: 'by MutatingPolicy use-cache' })
  await rewrite.locator('summary').first().click()
  for (const part of [rewrite, page.locator('.card:has(> .diff)')])
    expect(await textsOf(part)).toEqual([
      expect.stringMatching(`${policy}.*cache.example.com/api:dev`),
    ])
  expect(await textsOf(page.locator('.verdict .causes'))).toEqual([
    'Denied by ImageValidatingPolicy signed-with-key policies/policy.yaml:2',
  ])
})

test('of several requests the refused one leads, whatever its name', FULL_ONLY, async () => {
  const object = [POD, POD.replace('web', JSON.stringify(MARKUP))].join('---\n')
  const page = await visit(traceOf({ ...TOUR.state, object }))
  expect(await page.title()).toBe(`1 of 2 requests denied · CREATE Pod shop/${MARKUP}`)
  expect(await page.locator('.request[open] > summary b').allInnerTexts()).toEqual([
    `CREATE Pod shop/${MARKUP}`,
  ])
})

test('hundreds of skips are one line that opens', FULL_ONLY, async () => {
  const selector = 'objectSelector: {matchLabels: {app: other}}'
  const hooks = Array.from({ length: 400 }, (_, index) =>
    webhook('Validating', `w${index}`, selector),
  )
  const page = await visit(traceOf({ cluster: hooks.join('\n---\n') }))
  expect(await step(page, 'w399.example.com').isVisible()).toBe(false)
  await page.getByText('400 steps').click()
  expect(await step(page, 'w399.example.com').isVisible()).toBe(true)
})

test(
  'when there are too many traces for a page, the refusal keeps its own',
  FULL_ONLY,
  async () => {
    const selector = 'objectSelector: {matchLabels: {app: other}}'
    const numbers = Array.from({ length: 80 }, (_, index) => index)
    const cluster = numbers
      .map((each) => webhook('Validating', `w${each}`, selector))
      .join('\n---\n')
    const object = [...numbers, 'Bad']
      .map((each) => POD.replace('web', `web-${each}`))
      .join('---\n')
    const page = await visit(traceOf({ object, cluster }))
    expect(await page.locator('.request[open] .timeline').count()).toBe(1)
    expect(await page.locator('.request').nth(79).textContent()).toMatch(/Admitted.*page is full/s)
  },
)

test('a huge patch makes a small page that says what it leaves out', FULL_ONLY, async () => {
  const value = ['x'.repeat(500_000), ...Array.from({ length: 20_000 }, (_, index) => `a${index}`)]
  const answers = JSON.stringify({
    '*': { patch: [{ op: 'add', path: '/spec/containers/0/args', value }] },
  })
  const page = await visit(traceOf({ cluster: webhook('Mutating', 'args'), answers }))
  expect(await page.locator('.card > .diff').innerText()).toMatch(/more characters.*more lines/s)
  expect((await page.content()).length).toBeLessThan(200_000)
})
