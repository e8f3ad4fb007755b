// @module-tag full
import { rmSync } from 'node:fs'
import path from 'node:path'
import { beforeAll, beforeEach, expect, test } from 'vitest'
import { parseDocument } from 'yaml'
import { CLI, describeSigning, hosts, passes, workspace, writeKey } from './parts/signing.ts'
import { SIGSTORE_PROGRAMS } from './parts/sigstore-services.ts'
import { ADVISED, AMD64, ATTESTATION_OF, VENDOR_ROWS, type VendorRow } from './parts/vendor-rows.ts'
import { publish, readFile, startVendors, withKey } from './parts/vendors.ts'

/** As in a shell, a variable before the command is set for that command alone. */
function run(words: readonly string[]) {
  const [, store] = /^COSIGN_REPOSITORY=(.*)/.exec(words[0] ?? '') ?? []
  const env = store ? { COSIGN_REPOSITORY: store } : {}
  return workspace.run(process.execPath, [CLI, ...words.slice(store ? 1 : 0)], { env })
}

const toCopy = (name: string) => name.replace(hosts.olareg, `${hosts['docker-registry']}/mirror`)

/** Runs `init`, ends the trial, and names the local registries and Sigstore. */
async function writeProject(): Promise<void> {
  writeKey('company')
  const own = `--images ${hosts['docker-registry']}/company/* --public-key company.pub`
  await passes(run(`init --default-deny --endpoint https://admission.test ${own}`.split(' ')))
  for (const file of ['policies/default-deny.yaml', 'policies/signed-images.yaml'])
    workspace.write(file, readFile(file).replace('Actions: [Audit]', 'Actions: [Deny]'))
  const config = parseDocument(readFile('countersign.yaml'))
  const copies = [{ prefix: toCopy(`${hosts.olareg}/copied`), origin: `${hosts.olareg}/copied` }]
  config.set('registries', { plainHttp: Object.values(hosts), copies })
  config.set('trust', [{ trustedRoot: 'root.json' }])
  workspace.write('countersign.yaml', `${config}`)
}

/** Gives the first line that a command has advised to a shell, as it is. */
function followAdvice(said: string) {
  const [line] = /^ {2}.*countersign verify .*$/m.exec(said) ?? []
  expect(line, said).toBeDefined()
  const command = `countersign() { '${process.execPath}' '${CLI}' "$@"; }`
  return workspace.run('sh', ['-c', `${command}\n${line}`])
}

async function fillDigest(word: string): Promise<string> {
  const findDigest = async (image: string, platform: string) =>
    (await workspace.run('crane', ['digest', '--platform', platform, image])).stdout.trim()
  const [name, tag] = word.split(ATTESTATION_OF)
  if (tag) return `${name}@${await findDigest(`${name}:${tag}`, 'unknown/unknown')}`
  if (!word.endsWith(AMD64)) return word
  const image = word.replace(AMD64, '')
  return `${image}@${await findDigest(image, 'linux/amd64')}`
}

async function paste(lines: VendorRow['lines'], place: string): Promise<void> {
  let said = ''
  for (const [line, code] of lines) {
    const typed = line
      .replaceAll(/(?<=[ =])@\//g, `${place}/`)
      .replaceAll(' @copy/', ` ${toCopy(place)}/`)
    const ran = await (line === ADVISED
      ? followAdvice(said)
      : run(await Promise.all(typed.split(' ').map(fillDigest))))
    said = ran.stderr
    expect(ran.code, `${line}\n${said}`).toBe(code)
  }
}

/** What the API server's chain answers to a Pod of each image: `admitted`, or the status of the denial. */
async function admit(images: readonly string[]): Promise<Record<string, unknown>> {
  const items = images.map((image, at) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: `pod-${at}`, namespace: 'shop' },
    spec: { containers: [{ name: 'app', image }] },
  }))
  const file = workspace.write('pods.json', { apiVersion: 'v1', kind: 'List', items })
  const { code, stdout, stderr } = await run(['simulate', '-f', file, '-o', 'json'])
  expect(code, stderr).toBe(1)
  const requests: { verdict: string; status?: { code: number } }[] = JSON.parse(stdout).requests
  const answers = requests.map(({ verdict, status }) =>
    verdict === 'refused' ? status?.code : verdict,
  )
  return Object.fromEntries(images.map((image, at) => [image, answers[at]]))
}

describeSigning('under default deny', [...SIGSTORE_PROGRAMS, 'crane', 'notation-sign'], () => {
  /** The vendor has signed it, but no line names it. */
  let unnamed: string
  let rows = 0

  beforeAll(async () => {
    await startVendors()
    await writeProject()
    unnamed = `${hosts.olareg}/unnamed/shop:1`
    await publish(unnamed, withKey(3, 'acme'))
  })
  beforeEach(() => {
    for (const name of ['acme.yaml', 'second.yaml'])
      rmSync(path.join(workspace.folder, 'policies', name), { force: true })
  })

  test.each(VENDOR_ROWS.map((row) => [row.name, row] as const))(
    'the line of a vendor that %s admits its releases, and no stranger',
    async (_, { lines, admitted, denied, isCopied }) => {
      const place = `${hosts.olareg}/${isCopied ? 'copied' : `acme-${rows++}`}`
      const expected: Record<string, unknown> = { [unnamed]: 403 }
      for (const [name, release] of Object.entries({ ...admitted, ...denied })) {
        const image = `${place}/${name}`
        await publish(image, release)
        if (isCopied) await passes(workspace.run('crane', ['copy', image, toCopy(image)]))
        for (const each of isCopied ? [image, toCopy(image)] : [image])
          expected[each] = name in admitted ? 'admitted' : 403
      }
      await paste(lines, place)
      expect(await admit(Object.keys(expected))).toEqual(expected)
    },
  )
})
