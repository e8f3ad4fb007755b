// @module-tag full
import { beforeAll, expect, test } from 'vitest'
import { OCI_INDEX } from '#shared/registry/manifest.ts'
import type { Descriptor } from '#shared/registry/types.ts'
import { readPage } from '#test/docs/pages.ts'
import { scanOf } from '#test/fakes/scans.ts'
import type { SigningRun } from '#test/fakes/signers.ts'
import { IS_COSIGN_3_1 } from './parts/cosign-version.ts'
import { serveRegistry } from './parts/registries.ts'
import {
  CLI,
  countersign,
  describeSigning,
  hosts,
  newImage,
  passes,
  workspace,
} from './parts/signing.ts'
import { SIGSTORE_PROGRAMS } from './parts/sigstore-services.ts'
import { inRun, publish, readFile, type Sign, startVendors, withKey } from './parts/vendors.ts'

const GUIDE = 'docs/guides/built-and-scanned.md'
const daysAgo = (days: number) => Date.now() - days * 86_400_000
const CLEAN = scanOf(daysAgo(6.9), 'HIGH')
const CRITICAL = scanOf(daysAgo(1), 'LOW', 'CRITICAL')
const MAIN = { repository: 'example/shop', ref: 'refs/heads/main' }
const WORKFLOW = 'example/shop/.github/workflows/release.yml@refs/heads/main'
const PROVENANCE = {
  buildDefinition: { buildType: 'https://ci.example.com/container', externalParameters: {} },
  runDetails: { builder: { id: `https://github.com/${WORKFLOW}` } },
}

const build = (run: SigningRun = {}, version: 2 | 3 = 3) =>
  inRun(version, { ...MAIN, ...run }, { type: 'slsaprovenance1', predicate: PROVENANCE })
const scanWithCosign = (version: 2 | 3, predicate: object = CLEAN) =>
  withKey(version, 'acme', { type: 'vuln', predicate })

/** Runs the guide's own command. */
function scan(predicate: object = CLEAN, key = 'acme'): Sign {
  const [, line = ''] = /^countersign (attest .*)$/m.exec(readPage(GUIDE)) ?? []
  return (image) => {
    workspace.write('scan.json', predicate)
    const words = line.replace('"$IMAGE"', image).replace('scanner.key', `${key}.key`)
    return passes(countersign(words, { env: { COSIGN_PASSWORD: '' } }))
  }
}

const NOT_BUILT = 'image has no provenance from the release workflow on main'

/** A row without a message is admitted. */
const ROWS: { name: string; steps: Sign[]; message?: string }[] = [
  { name: 'a release with a clean scan', steps: [build(), scan()] },
  {
    name: 'a manual run with cosign 2',
    steps: [build({ trigger: 'workflow_dispatch' }, 2), scanWithCosign(2)],
  },
  {
    name: 'a clean scan after a failing one',
    steps: [build(), scanWithCosign(3, CRITICAL), scan(scanOf(daysAgo(0)))],
  },
  { name: 'another branch', steps: [build({ ref: 'refs/heads/dev' }), scan()], message: NOT_BUILT },
  {
    name: 'a pull request',
    steps: [build({ trigger: 'pull_request_target' }), scan()],
    message: NOT_BUILT,
  },
  {
    name: 'a stranger who calls the workflow',
    steps: [build({ repository: 'stranger/shop', reusable: WORKFLOW }), scan()],
    message: NOT_BUILT,
  },
  {
    name: "a stranger's scan",
    steps: [build(), scan(CLEAN, 'stranger')],
    message: "image has no scan that is signed with the scanner's key",
  },
  {
    name: 'a scan without a date',
    steps: [build(), scan({ scanner: CLEAN.scanner })],
    message: 'the newest scan has no date',
  },
  {
    name: 'a scan to which cosign has given the year 1',
    steps: [build(), scanWithCosign(3, { scanner: CLEAN.scanner })],
    message: 'the newest scan has no date',
  },
  {
    name: 'a scan of tomorrow',
    steps: [build(), scan(scanOf(daysAgo(-1)))],
    message: 'the newest scan is dated in the future',
  },
  {
    name: 'an old scan',
    steps: [build(), scan(scanOf(daysAgo(7.1)))],
    message: 'the newest scan is older than seven days',
  },
  {
    name: 'a scan without a result',
    steps: [build(), scan({ metadata: CLEAN.metadata })],
    message: 'the newest scan has no result for packages',
  },
  {
    name: 'a failing scan after a clean one',
    steps: [build(), scan(), scan(CRITICAL)],
    message: 'the newest scan has a critical finding',
  },
]

/** Copies the example for the local registry, key and Sigstore. Its certificates have only a timestamp. */
function writeProject(): void {
  const read = (file: string) => readPage(`examples/pipeline/${file}`)
  const config = read('countersign.yaml').replace('trusted-root.json', 'root.json')
  workspace.write('countersign.yaml', `${config}registries: { plainHttp: ["${hosts.olareg}"] }\n`)
  for (const name of ['built', 'scanned', 'default-deny']) {
    const policy = read(`policies/${name}.yaml`)
      .replace('registry.example.com', hosts.olareg)
      .replace(/\|\s+-----BEGIN.*END PUBLIC KEY-----/s, JSON.stringify(readFile('acme.pub')))
      .replaceAll(
        /^( +)keyless:/gm,
        '$1ctlog: { insecureIgnoreTlog: true, insecureIgnoreSCT: true }\n$&',
      )
    workspace.write(`policies/${name}.yaml`, policy)
  }
}

async function readFallbackTag(image: string): Promise<Descriptor[]> {
  const url = `http://${image.replace('/', '/v2/').replace('@sha256:', '/manifests/sha256-')}`
  const response = await fetch(url, { headers: { accept: OCI_INDEX } })
  return ((await response.json()) as { manifests: Descriptor[] }).manifests
}

describeSigning('the example "pipeline"', [...SIGSTORE_PROGRAMS, 'oras'], () => {
  let answers: { verdict: string; status: { code: number; message: string } }[]

  beforeAll(async () => {
    await startVendors()
    writeProject()
    const items = []
    for (const [at, { steps }] of ROWS.entries()) {
      const image = `${hosts.olareg}/api:${at}`
      await publish(image, async (pinned) => {
        for (const step of steps) await step(pinned)
      })
      const spec = { containers: [{ name: 'api', image }] }
      items.push({ apiVersion: 'v1', kind: 'Pod', metadata: { name: `pod-${at}` }, spec })
    }
    const file = workspace.write('pods.json', { apiVersion: 'v1', kind: 'List', items })
    const ran = await workspace.run(process.execPath, [CLI, 'simulate', '-f', file, '-o', 'json'])
    expect(ran.code, ran.stderr).toBe(1)
    answers = JSON.parse(ran.stdout).requests
  })

  test("without the referrers API, the guide's command lists a scan's type and date, and cosign does so only in 3.1", async () => {
    const image = await newImage('docker-registry')
    // cosign comes last, to show that it keeps what the list has.
    for (const step of [scan(), scanWithCosign(3)]) await step(image)
    const manifests = await readFallbackTag(image)
    expect(manifests).toHaveLength(2)
    const listed = {
      'dev.sigstore.bundle.predicateType': 'https://cosign.sigstore.dev/attestation/vuln/v1',
      'org.opencontainers.image.created': expect.stringMatching(/^\d{4}-/),
    }
    expect(manifests.map(({ annotations }) => annotations).filter(Boolean)).toMatchObject(
      IS_COSIGN_3_1 ? [listed, listed] : [listed],
    )
  })

  test('oras deletes an older scan from the fallback tag too, as the manual says', async () => {
    const config = { storage: { inmemory: {}, delete: { enabled: true } } }
    const name = `${await serveRegistry(workspace, 'docker-registry', { config })}/api`
    await publish(`${name}:1`, async (image) => {
      for (const step of [scanWithCosign(3), scan()]) await step(image)
      const [older, newest] = await readFallbackTag(image)
      const words = ['manifest', 'delete', '--force', '--plain-http', `${name}@${older?.digest}`]
      await passes(workspace.run('oras', words))
      expect(await readFallbackTag(image)).toEqual([newest])
    })
  })

  test.each(ROWS.filter(({ message }) => !message))('admits $name', (row) => {
    const { verdict, status } = answers[ROWS.indexOf(row)]!
    expect(verdict, JSON.stringify(status)).toBe('admitted')
  })

  test.each(ROWS.filter(({ message }) => message))('denies $name, and says why', (row) => {
    const { code, message } = answers[ROWS.indexOf(row)]!.status
    expect([code, message]).toEqual([403, expect.stringContaining(`failed: ${row.message}`)])
    expect(message).not.toContain(row.message === NOT_BUILT ? 'Policy scanned' : 'Policy built')
    expect(readPage(GUIDE)).toContain(`| \`${row.message}\` |`)
  })
})
