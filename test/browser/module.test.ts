import { once } from 'node:events'
import { cpSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { build } from 'esbuild'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ROOT } from '#test/docs/pages.ts'
import { moduleExamples, scratch } from '#test/package/scratch.ts'
import { blankPage } from './browser.ts'

const project = scratch()
const { program, printed } = moduleExamples()

const server = createServer(async ({ url = '' }, response) => {
  response.setHeader('content-type', url.endsWith('.js') ? 'text/javascript' : 'text/html')
  response.setHeader(
    'content-security-policy',
    "default-src 'none'; script-src 'self'; img-src 'self'",
  )
  response.end(await readFile(project.path(`.${url}`)).catch(() => ''))
})

beforeAll(async () => {
  // The module has no dependencies. The suite `package` installs it from the packed file.
  for (const name of ['package.json', 'dist/module'])
    cpSync(`${ROOT}/${name}`, project.path(`node_modules/countersign/${name}`), { recursive: true })
  const served = "'./node_modules/countersign/dist/module/countersign.js'"
  project.write({ 'source.js': program, 'plain.js': program.replace("'countersign'", served) })
  await build({
    entryPoints: [project.path('source.js')],
    outfile: project.path('bundled.js'),
    bundle: true,
    minify: true,
    format: 'esm',
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
}, 600_000)

afterAll(() => void server.close())

test.each(['bundled', 'plain'])(
  'the examples run as a %s module, without eval or fetch',
  async (name) => {
    project.write({ 'index.html': `<script type="module" src="${name}.js"></script>` })
    const page = await blankPage()
    const logged: string[] = []
    page.on('console', (message) => logged.push(message.text()))
    page.on('pageerror', ({ message }) => logged.push(message))
    await page.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}/index.html`)
    await expect.poll(() => logged, { timeout: 60_000 }).toEqual(printed)
  },
)
