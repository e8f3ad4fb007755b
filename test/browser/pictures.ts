// Writes docs/images/: screenshots of the pages that the built command writes for examples/key, a
// sample fleet and a sample log. Run it with `npm run generate:pictures`.
import { execFile } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { stringify } from 'yaml'
import { eventWith } from '#test/fakes/sink.ts'
import { launchChromium } from './chromium.ts'
import { startSampleFleet } from './sample-fleet.ts'

/** The README loads all the pictures, and every version stays in the repository. */
const MAX_PICTURE_BYTES = 100_000

const COMMANDS = {
  simulate: 'simulate -f admitted.yaml --registry images --offline --html simulate.html',
  scan: 'scan shop --registry images --library builtin:baseline -o html=scan.html',
  report: 'report decisions.log --html report.html',
  audit: 'audit --config fleet.yaml --html audit.html',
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

const cwd = mkdtempSync(path.join(tmpdir(), 'countersign-pictures-'))
cpSync('examples/key', cwd, { recursive: true })
const env = { ...process.env, KUBECONFIG: path.join(cwd, 'kubeconfig') }
const browser = await launchChromium()
const stopFleet = await startSampleFleet(cwd)
try {
  writeFileSync(path.join(cwd, 'decisions.log'), sampleLog())
  writeSampleManifests(path.join(cwd, 'shop'))
  for (const [name, command] of Object.entries(COMMANDS)) {
    const args = [path.resolve('dist/cli/countersign.mjs'), ...command.split(' ')]
    // Findings end a command with 1, so only a missing page is a failure.
    const stderr = await new Promise((resolve) => {
      execFile(process.execPath, args, { cwd, env }, (_error, _stdout, text) => resolve(text))
    })
    const html = path.join(cwd, `${name}.html`)
    if (!existsSync(html)) throw new Error(`countersign ${command} wrote no page: ${stderr}`)
    // The audit's findings start below its status table, so that page is zoomed out.
    const scale = name === 'audit' ? 0.8 : 1
    const viewport = { width: 1100 / scale, height: 656 / scale }
    const page = await browser.newPage({ viewport, deviceScaleFactor: scale })
    await page.goto(pathToFileURL(html).href)
    if (name === 'audit')
      await page
        .locator('.row')
        .first()
        .evaluate((row) => row.setAttribute('open', ''))
    if (name === 'scan') await page.locator('.cause > summary').first().click()
    const picture = `docs/images/${name}.png`
    await page.screenshot({ path: picture })
    const { size } = statSync(picture)
    if (size > MAX_PICTURE_BYTES) throw new Error(`${picture} is too large: ${size} bytes`)
    console.log(`wrote ${picture}, ${size} bytes`)
  }
} finally {
  await browser.close()
  await stopFleet()
  rmSync(cwd, { recursive: true })
}
