import { once } from 'node:events'
import { copyFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Page } from 'playwright-core'
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { evaluateState } from '#cli/pages/playground/engine/evaluate.ts'
import { EXAMPLES } from '#cli/pages/playground/examples/all.ts'
import { POD, POD_RULE, validatingPolicy } from '#cli/pages/playground/examples/parts.ts'
import { readLink, toFragment } from '#cli/pages/playground/link.ts'
import { renderOutcome } from '#cli/pages/playground/outcome.ts'
import type { PlaygroundState } from '#cli/pages/playground/state.ts'
import { PLAYGROUND_RUN_MS } from '#cli/pages/playground/ui/runner.ts'
import { MAX_PLAYGROUND_BYTES } from '#shared/limits/pages.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { blankPage, countersign, MARKUP, tabTo, visit } from './browser.ts'
import { textsOf } from './findings.ts'
import { legibilityOf, SCREENS } from './legibility.ts'

let url: string

beforeAll(() => {
  const { stdout, stderr, urlOf } = countersign('playground')
  url = urlOf('countersign-playground.html')
  expect({ stdout, stderr }).toEqual({ stdout: expect.stringContaining(url), stderr: '' })
})

const linkTo = async (state: PlaygroundState) => url + (await toFragment({ object: POD, ...state }))
const verdictOn = (page: Page) => page.locator('#result[aria-busy=false] h2').first().innerText()
const editor = (page: Page, name: string) => page.getByRole('textbox', { name, exact: true })
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true })
const policy = (expression: string, name = 'check') =>
  validatingPolicy(name, `\n  validations:\n    - expression: ${expression}`)

async function replacePolicies(page: Page, text: string): Promise<void> {
  await editor(page, 'Policies and webhooks').press('ControlOrMeta+a')
  await page.keyboard.press('Delete')
  await page.keyboard.insertText(text)
}

const kyverno = (name: string, expression: string) => `apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata: {name: ${name}}
spec:
  validationActions: [Deny]
  validations: [{expression: "${expression}"}]
  matchConstraints: {resourceRules: [${POD_RULE}]}`

/** Policies, and what the result says of them. */
const MISTAKES: readonly [string, string | RegExp][] = [
  [policy('!has(object.spec) || true'), /line 6 [^|]* starts with ! must be quoted$/],
  [policy('!has(object.spec) && true'), /line 6 [^&]* starts with ! must be quoted$/],
  [policy("'team' in object.metadata.labels"), /line 6 .* whole value in double quotes$/],
  [
    policy('true').replace('validations', 'validation'),
    /^1 error .* line 5 .* unknown field "spec.validation"; did you mean "validations"\?$/,
  ],
  [
    policy('"!has(object.spec.hostNetwrk)"'),
    /^Admitted .* line 6 .* no Pod has the field spec.hostNetwrk.* did you mean "hostNetwork"/,
  ],
  [
    `${kyverno('passes', 'true')}\n---\n${kyverno('fails', 'false')}`,
    'Denied by ValidatingPolicy fails Policies and webhooks, line 10 HTTP',
  ],
]

test('every example gets its verdict as in Node, and a mistake is shown at its line', async () => {
  const page = await visit(url)
  for (const { title, lesson, state } of EXAMPLES) {
    await page.getByLabel('Example').selectOption(title)
    expect(await verdictOn(page), title).toBe(renderOutcome(await evaluateState(state, 0)).headline)
    expect(await page.locator('#lesson').innerText()).toBe(lesson)
  }
  await page.getByLabel('Example').selectOption('Start empty')
  await editor(page, 'Object').fill(POD)
  for (const [text, said] of MISTAKES) {
    await replacePolicies(page, text)
    await verdictOn(page)
    expect((await textsOf(page.locator('#result'))).join(), text).toMatch(said)
  }
  await page.locator('.verdict .place').click()
  expect(await page.locator('.cm-focused .cm-activeLine').innerText()).toMatch(/^apiVersion/)
})

test('value and cost follow the input, and an opened step stays open', FULL_ONLY, async () => {
  const page = await visit(await linkTo({ cluster: policy('1 < 2') }))
  await page.locator('.step summary', { hasText: 'check' }).click()
  const shown = () => page.locator('.step[open] :is(.cost, .value)').allInnerTexts()
  expect(await shown()).toEqual(['cost 1', 'true'])
  await replacePolicies(page, policy('1 + 1 < 3'))
  expect(await verdictOn(page)).toBe('Admitted')
  expect(await shown()).toEqual(['cost 2', 'true'])
  expect(await page.locator('.values li').innerText()).toMatch(
    /^check\s+validations\[0\]\s+→?\s*true\s+cost 2$/,
  )
})

testVariants([
  ['a plain scalar', 'true && objekt != null', 6],
  ['a quoted one, behind escapes and an emoji', '"\\"😀\\" != \'\' && objekt != null"', 6],
  ['a folded block', '>-\n        true &&\n        objekt != null', 8],
  ['a folded block with deeper lines', '>-\n        true &&\n          objekt != null', 8],
])('a CEL error is underlined in %s, and its link leads there', async (_, expression, line) => {
  const page = await visit(await linkTo({ cluster: policy(expression) }))
  expect(await verdictOn(page)).toBe('1 error in the input')
  const underlined = page.locator('.cm-lintRange-error')
  expect(await underlined.allInnerTexts()).toEqual(['objekt'])
  await button(page, `Policies and webhooks, line ${line}`).click()
  for (const _ of 'objek') await page.keyboard.press('Delete')
  await page.keyboard.type('objec')
  expect(await verdictOn(page)).toBe('Admitted')
  expect(await underlined.count()).toBe(0)
})

test('a misspelt field is underlined at its name', FULL_ONLY, async () => {
  const page = await visit(await linkTo({ object: `${POD}  hostPid: true` }))
  expect(await verdictOn(page)).toBe('Denied')
  expect(await page.locator('.cm-lintRange-error').allInnerTexts()).toEqual(['hostPid'])
})

test(
  'the keyboard reaches the options, passes the editors and follows an error back',
  FULL_ONLY,
  async () => {
    const page = await visit(url)
    await tabTo(page.getByRole('tab', { name: 'Object', exact: true }))
    await page.keyboard.press('ArrowLeft')
    await tabTo(page.getByLabel('Timeout'))
    await page.keyboard.type('50')
    expect(await verdictOn(page)).toBe('1 error in the input')
    await tabTo(button(page, 'Timeout'))
    await page.keyboard.press('Enter')
    await page.keyboard.press('End')
    await page.keyboard.type('ms')
    expect(await verdictOn(page)).toBe('Denied')
  },
)

testVariants(SCREENS)('it is legible in $colorScheme at $viewport.width pixels', async (screen) => {
  const page = await visit(url, screen)
  const legible = { scheme: screen.colorScheme, faint: [], cutOff: [] }
  await verdictOn(page)
  expect(await legibilityOf(page)).toEqual(legible)
  await replacePolicies(page, policy('objekt'))
  await page.getByRole('tab', { name: 'Options' }).click()
  await button(page, 'Share').click()
  await verdictOn(page)
  expect(await legibilityOf(page)).toEqual(legible)
})

describe('a link', FULL_ONLY, () => {
  test('holds every field, and gives them back in another browser', async () => {
    const state: Required<PlaygroundState> = {
      object: `${POD}# ü 😀`,
      old: POD,
      patch: '{}',
      cluster: policy('1 < 2'),
      answers: '"*": deny',
      operation: 'UPDATE',
      subresource: 'status',
      namespace: 'shop',
      user: 'dana',
      groups: 'a, b',
      timeout: '5s',
      patchType: 'merge',
      body: '{}',
      dryRun: 'server',
      kubernetes: '1.33',
    }
    const page = await visit(await linkTo(state), {
      permissions: ['clipboard-read', 'clipboard-write'],
    })
    await verdictOn(page)
    await button(page, 'Share').click()
    await button(page, 'Copy').click()
    await page.getByText('Copied.').waitFor()
    expect(await readLink(await page.evaluate(() => navigator.clipboard.readText()))).toEqual({
      state,
    })
  })

  test('to a copy on another disk opens through the dialog', async () => {
    const page = await visit(url)
    const link = (await linkTo({ cluster: policy('1 > 2') })).replace(url, 'file:///else.html')
    await button(page, 'Share').click()
    await page.getByLabel('Link from another computer').fill(link)
    await button(page, 'Open').click()
    await page.getByRole('dialog').waitFor({ state: 'hidden' })
    expect(await verdictOn(page)).toBe('Denied')
  })

  test('that is damaged gives no verdict, and the whole one opens in the same tab', async () => {
    const link = await linkTo({})
    const page = await visit(link.slice(0, -8))
    expect(await verdictOn(page)).toBe('No verdict')
    expect(await page.locator('.verdict').innerText()).toContain('damaged')
    await page.goto(link)
    await page.getByRole('heading', { name: 'Admitted' }).waitFor()
  })

  test('with a choice that the page does not offer is an error', async () => {
    expect(await verdictOn(await visit(await linkTo({ operation: 'GET' })))).toBe(
      '1 error in the input',
    )
  })
})

test(
  'edits stay out of the URL, and survive a reload and a look at an example',
  FULL_ONLY,
  async () => {
    const page = await visit(url)
    await replacePolicies(page, policy('1 > 2'))
    expect([await verdictOn(page), page.url()]).toEqual(['Denied', url])
    await page.reload()
    expect(await verdictOn(page)).toBe('Denied')
    await page.getByLabel('Example').selectOption('Start empty')
    expect(await verdictOn(page)).toBe('Nothing to admit yet')
    await page.goBack()
    await page.getByRole('heading', { name: 'Denied', exact: true }).waitFor()
  },
)

describe('expensive input', FULL_ONLY, () => {
  const loop = 'lists.range(300).all(a, lists.range(300).all(b, a + b >= 0))'
  const policies = Array.from({ length: 200 }, (_, index) => policy(loop, `check-${index}`))
  const pods = Array.from({ length: 200 }, (_, index) => POD.replace('web', `web-${index}`))

  async function busyPage(): Promise<Page> {
    const page = await blankPage()
    await page.clock.install()
    const link = await linkTo({ object: pods.join('---\n'), cluster: policies.join('\n---\n') })
    await Promise.all([page.waitForEvent('worker'), page.goto(link)])
    return page
  }

  test('gives way to the next edit', async () => {
    const page = await busyPage()
    await replacePolicies(page, policy('1 > 2'))
    expect(await verdictOn(page)).toBe('200 of 200 requests denied')
  })

  test('is stopped at the time limit', async () => {
    const page = await busyPage()
    await page.clock.fastForward(PLAYGROUND_RUN_MS)
    expect(await page.locator('.verdict').innerText()).toContain('Stopped after 30 seconds')
  })
})

test('neither the page nor its worker can reach a server', async () => {
  const server = createServer((_, response) => response.end()).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const target = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
  const reaches = (to: string) =>
    fetch(to, { mode: 'no-cors' }).then(
      () => true,
      () => false,
    )
  const page = await blankPage()
  await page.goto(countersign('--version', { 'plain.html': '' }).urlOf('plain.html'))
  expect(await page.evaluate(reaches, target)).toBe(true)
  const [worker] = await Promise.all([page.waitForEvent('worker'), page.goto(url)])
  expect(await page.evaluate(reaches, target)).toBe(false)
  expect(await worker.evaluate(reaches, target)).toBe(false)
})

describe('countersign playground', () => {
  test('fills the page from files, whose text never becomes markup', async () => {
    const { urlOf } = countersign('playground -f pod --existing a b --out new/page.html', {
      pod: `# ${MARKUP}\n${POD}`,
      a: policy('1 < 2', 'first'),
      b: policy(`1 > 2\n      message: ${JSON.stringify(MARKUP)}`),
    })
    const page = await visit(urlOf('new/page.html'))
    expect(await page.locator('.message').innerText()).toContain(MARKUP)
    expect(await editor(page, 'Object').innerText()).toContain(MARKUP)
    expect(await page.locator('marquee').count()).toBe(0)
  })

  test('a page that was written anew shows its files, not earlier edits', FULL_ONLY, async () => {
    const own = countersign('playground -f pod --out page.html', { pod: POD }).urlOf('page.html')
    const page = await visit(own)
    await replacePolicies(page, policy('1 > 2'))
    expect(await verdictOn(page)).toBe('Denied')
    copyFileSync(new URL(url), new URL(own))
    await page.reload()
    expect(await verdictOn(page)).toBe('Admitted')
  })

  test('includes the licence of each library', FULL_ONLY, async () => {
    const texts = await (await visit(url)).locator('.licences pre').allTextContents()
    expect(texts.map((text) => text.split('\n')[0])).toEqual(
      expect.arrayContaining(['@codemirror/view', 'yaml']),
    )
    expect(texts.filter((text) => !/copyright/i.test(text))).toEqual([])
  })

  test.each([
    ['-f absent', 'cannot read absent: no such file or folder'],
    ['--out .', 'cannot write .: is a folder'],
    ['-f big --old big', 'big does not fit: a page holds at most 8 MiB of files'],
  ])('%s is bad input', (flags, message) => {
    const ran = countersign(`playground ${flags}`, { big: ' '.repeat(MAX_PLAYGROUND_BYTES) })
    expect(ran).toMatchObject({ status: 2, stderr: `countersign playground: ${message}\n` })
  })
})
