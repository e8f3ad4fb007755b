// Writes docs/images/: screenshots of the pages that the built command writes for examples/key, a
// sample fleet and a sample log. Run it with `npm run generate:pictures`.
import { cpSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { stringify } from 'yaml'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { eventWith } from '#test/fakes/sink.ts'
import { launchChromium } from './chromium.ts'
import { startSampleFleet } from './sample-fleet.ts'

/** The README loads all the pictures, and every version stays in the repository. */
const MAX_PICTURE_BYTES = 100_000

const CLI = path.resolve('dist/cli/countersign.mjs')

const COMMANDS = {
  simulate: 'simulate -f denied.yaml --registry unsigned --offline --html simulate.html',
  scan: 'scan shop --registry images --library builtin:baseline -o html=scan.html',
  report: 'report decisions.log --html report.html',
  audit: 'audit --config fleet.yaml --html audit.html',
}

/** The README's captions rely on these. An audit says "Nothing to fix" only of a protected fleet. */
const WANTED_TEXTS: Readonly<Record<string, RegExp>> = {
  simulate: /denied the request: .*no signature found/,
  audit: /Nothing to fix/,
}

/** One working day of decisions in two clusters, with some denials and audited failures. */
function sampleLog(): string {
  const events = Array.from({ length: 600 }, (_, index) => {
    const minute = 480 + 240 * (1 + Math.sin(index * 1.7)) + (index % 37)
    const request = {
      uid: `request-${index}`,
      time: new Date(Date.UTC(2026, 10, 30, 0, minute)).toISOString(),
      cluster: index % 3 === 0 ? 'prod-us' : 'prod-eu',
      policy: 'signed-images',
    }
    const images = (tag: string) => [{ image: `registry.example.com/${tag}`, verifiedBy: [] }]
    if (index % 19 === 0) {
      const denial = { status: 'fail', action: 'deny', verdict: 'deny' } as const
      const message = 'image is not signed with the release key'
      return eventWith({ ...request, ...denial, message, images: images('api:dev') })
    }
    if (index % 11 !== 0) return eventWith(request)
    const audit = { policy: 'trusted-builder', status: 'fail', action: 'audit' } as const
    const message = 'image was not built by the CI builder'
    return eventWith({ ...request, ...audit, message, images: images('web:2.3') })
  })
  return events.map((event) => `${JSON.stringify(event)}\n`).join('')
}

/** Workloads that share an unsigned image. Some of them also reach into their node. */
function writeSampleManifests(folder: string): void {
  const privileged = { securityContext: { privileged: true } }
  const workloads = {
    api: [{}, {}],
    cart: [{}, {}],
    agent: [{ hostNetwork: true }, privileged],
    logs: [{ hostNetwork: true, volumes: [{ name: 'logs', hostPath: { path: '/var/log' } }] }, {}],
  }
  mkdirSync(folder)
  for (const [name, [pod, container]] of Object.entries(workloads)) {
    const containers = [{ name, image: 'registry.example.com/api:dev', ...container }]
    const spec = { ...pod, containers }
    const manifest = { apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec }
    writeFileSync(path.join(folder, `${name}.yaml`), stringify(manifest))
  }
}

/** Copies the example's images without their signatures, since it signs `api:dev` with another key. */
function copyUnsigned(from: string, to: string): void {
  cpSync(from, to, { recursive: true })
  const file = path.join(to, 'registry.example.com/api/index.json')
  const index = JSON.parse(readFileSync(file, 'utf8'))
  const manifests = index.manifests.filter(
    ({ annotations }: { annotations: Record<string, string> }) =>
      !annotations['org.opencontainers.image.ref.name']?.endsWith('.sig'),
  )
  writeFileSync(file, JSON.stringify({ ...index, manifests }))
}

const browser = await launchChromium()
const workspace = new Workspace()
const cwd = workspace.folder
try {
  cpSync('examples/key', cwd, { recursive: true })
  copyUnsigned(path.join(cwd, 'images'), path.join(cwd, 'unsigned'))
  await startSampleFleet(workspace, CLI)
  writeFileSync(path.join(cwd, 'decisions.log'), sampleLog())
  writeSampleManifests(path.join(cwd, 'shop'))
  for (const [name, command] of Object.entries(COMMANDS)) {
    // Findings end a command with 1, so only a missing page is a failure.
    const { stderr } = await workspace.run(process.execPath, [CLI, ...command.split(' ')])
    const html = path.join(cwd, `${name}.html`)
    if (!existsSync(html)) throw new Error(`countersign ${command} wrote no page: ${stderr}`)
    const page = await browser.newPage({ viewport: { width: 1100, height: 656 } })
    await page.goto(pathToFileURL(html).href)
    const wanted = WANTED_TEXTS[name]
    if (wanted !== undefined && !wanted.test(await page.innerText('body')))
      throw new Error(`the page of countersign ${command} does not match ${wanted}`)
    if (name === 'scan') await page.locator('.cause > summary').first().click()
    const picture = `docs/images/${name}.png`
    await page.screenshot({ path: picture })
    const { size } = statSync(picture)
    if (size > MAX_PICTURE_BYTES) throw new Error(`${picture} is too large: ${size} bytes`)
    console.log(`wrote ${picture}, ${size} bytes`)
  }
} finally {
  await browser.close()
  await workspace.close()
}
