import { spawnSync } from 'node:child_process'
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest'
import { ROOT } from '#test/architecture/imports.ts'
import { launchChromium } from './chromium.ts'

/** Text that ends every context it could be put in, and leaves a `<marquee>` if it is taken as HTML. */
export const MARKUP = `"'></title></pre></script><!--<script>--><marquee>&amp;`

let browser: Browser
let folder: string

beforeAll(async () => {
  folder = mkdtempSync(path.join(tmpdir(), 'countersign-pages-'))
  browser = await launchChromium()
})

afterAll(async () => {
  await browser?.close()
  rmSync(folder, { recursive: true, force: true })
})

/**
 * Runs the built command in a new folder with these files, and with those of an example. `urlOf`
 * addresses what it wrote.
 */
export function countersign(line: string, files: Record<string, string> = {}, example?: string) {
  const cwd = mkdtempSync(path.join(folder, 'run-'))
  if (example) cpSync(path.join(ROOT, 'examples', example), cwd, { recursive: true })
  for (const [name, text] of Object.entries(files)) writeFileSync(path.join(cwd, name), text)
  const args = [path.join(ROOT, 'dist/cli/countersign.mjs'), ...line.split(' ')]
  const { status, stdout, stderr } = spawnSync(process.execPath, args, {
    cwd,
    encoding: 'utf8',
    maxBuffer: 2 ** 26,
  })
  return {
    status,
    stdout,
    stderr,
    urlOf: (name: string) => pathToFileURL(path.join(cwd, name)).href,
  }
}

/** The URL of a new file with this HTML. */
export function savedPage(html: string): string {
  const file = path.join(mkdtempSync(path.join(folder, 'page-')), 'page.html')
  writeFileSync(file, html)
  return pathToFileURL(file).href
}

/** Opens a page for the length of a test, which fails if the page makes a request or logs an error. */
export async function visit(url: string, options: BrowserContextOptions = {}): Promise<Page> {
  const page = await blankPage(options)
  const incidents: string[] = []
  page.on('pageerror', ({ message }) => incidents.push(message))
  page.on('console', (message) => message.type() === 'error' && incidents.push(message.text()))
  page.on('request', (request) => {
    const isOwn = url.startsWith(request.url()) || request.url().startsWith('blob:')
    if (!isOwn) incidents.push(request.url())
  })
  onTestFinished(() => expect(incidents).toEqual([]))
  await page.goto(url)
  return page
}

export async function blankPage(options: BrowserContextOptions = {}): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 }, ...options })
  onTestFinished(() => page.close())
  return page
}

/** Presses Tab until the element has the focus. */
export async function tabTo(target: Locator): Promise<void> {
  for (let presses = 0; presses < 60; presses++) {
    await target.page().keyboard.press('Tab')
    if (await target.evaluate((element) => element === document.activeElement)) return
  }
  throw new Error(`Tab does not reach ${target}`)
}
