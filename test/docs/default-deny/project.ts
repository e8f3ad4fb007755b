import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeEach, expect } from 'vitest'
import { type Document, parseDocument, stringify } from 'yaml'
import { countersign } from '#test/cli/harness.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld } from '#test/fakes/world.ts'

// A project as `init --default-deny` writes it, with a vendor, and with all policies under Deny.

export const SIGNER = 'policies/signed-images.yaml'
export const DEFAULT_DENY = 'policies/default-deny.yaml'
export const CONFIG = 'countersign.yaml'

/** Any other word of a command line is passed as it is. */
const FILE_NAME = /^(policies(\/.*)?|[\w-]+\.(yaml|pub))$/

export const inDays = (days: number) =>
  new Date(Date.now() + days * 86_400_000).toISOString().slice(0, 10)

function openProject(folder: string) {
  const locate = (name: string) => path.join(folder, name)
  const read = (name: string) => readFileSync(locate(name), 'utf8')
  const write = (name: string, content: string | object) =>
    writeFileSync(locate(name), typeof content === 'string' ? content : stringify(content))

  function edit(name: string, change: (document: Document) => void): void {
    const document = parseDocument(read(name))
    change(document)
    write(name, document.toString())
  }

  return {
    locate,
    read,
    write,
    edit,
    listPolicies: () => readdirSync(locate('policies')).map((name) => `policies/${name}`),
    remove: (name: string) => rmSync(locate(name), { recursive: true }),
    /** Sets a field, whose path is written with dots. */
    set: (name: string, field: string, value: unknown) =>
      edit(name, (document) => document.setIn(field.split('.'), document.createNode(value))),

    /** Runs the arguments of `countersign` as if in the project's folder, and joins both streams. */
    async run(line: string) {
      const words = line.trim().split(/\s+/)
      const args = words.map((word) => (FILE_NAME.test(word) ? locate(word) : word))
      const { code, out, err } = await countersign([...args, '--config', locate(CONFIG)])
      return { code, text: (out + err).replaceAll(locate('/'), '') }
    },
  }
}

export type Project = ReturnType<typeof openProject>

/** Starts a registry with the images of the calling file's tests, each of which takes a new copy of the project. */
export async function startProjects() {
  const world = await createWorld()
  const { host, failures } = world.registry
  const images = {
    signed: await world.push('shop/web', ['release']),
    vendor: await world.push('vendor/db', ['audit']),
    /** A step is about this image of the team, which nobody has signed. */
    urgent: await world.push('shop/api', []),
    unsigned: await world.push('shop/unsigned', []),
    unsignedOfVendor: await world.push('vendor/unsigned', []),
    stranger: await world.push('stranger/shell', []),
  }
  const root = mkdtempSync(path.join(tmpdir(), 'default-deny-'))
  useHeldTimers((ms) => ms > 1000)
  beforeEach(() => world.reset())
  afterAll(async () => {
    await world.close()
    rmSync(root, { recursive: true })
  })

  const first = openProject(path.join(root, 'first'))
  const key = path.join(root, 'release.pub')
  writeFileSync(key, world.keys.release)
  const created = await countersign([
    ...['init', first.locate('.'), '--default-deny', '--images', `${host}/shop/*`],
    ...['--public-key', key, '--cluster', 'prod', '--endpoint', 'https://admission.example.com'],
    ...['-o', 'json'],
  ])
  expect(created.code, created.err).toBe(0)
  first.write('prod.token', JSON.parse(created.out).token)
  first.set(CONFIG, 'registries', { plainHttp: [host] })
  first.set(CONFIG, 'outcomes', { key: { secrets: [{ id: 'a', env: 'SEAL' }] } })
  for (const file of first.listPolicies())
    first.write(file, first.read(file).replace('[Audit]', '[Deny]'))
  first.write('vendor.pub', world.keys.audit)
  const printed = await first.run(
    `verify ${images.vendor.tagged} --key vendor.pub --insecure-ignore-tlog --images ${host}/vendor/* --print-policy --output-file policies/vendor.yaml`,
  )
  expect(printed.code, printed.text).toBe(0)

  return {
    world,
    images,
    createProject(): Project {
      const folder = mkdtempSync(path.join(root, 'copy-'))
      cpSync(first.locate('.'), folder, { recursive: true })
      return openProject(folder)
    },
    stopRegistry: () =>
      failures.add({ kind: 'status', status: 503, headers: { 'retry-after': '0' } }),
    startRegistry: () => failures.clear(),
  }
}
