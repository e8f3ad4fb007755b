// @module-tag full
// Changes one field at a time in the objects of valid-objects/, and compares the scan with a dry run.
// With TEST_FULL=1, TEST_SEED=7 draws other changes, TEST_SCALE=10 tries all, and `-t 'Pod '` runs one kind.
// CHANGES_LOG=FILE appends a line of JSON for each change, with both answers.
import { appendFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { getName, stringAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { loadCatalog } from '#shared/tools/apiserver/kinds/load.ts'
import { Random } from '#test/generator/random.ts'
import { SEED, scale } from '#test/runner/random.ts'
import { testVariants } from '#test/runner/variants.ts'
import type { Api, Send } from './parts/api.ts'
import { type ApiDocuments, readApiDocuments, schemaOfKind } from './parts/api-documents.ts'
import { MUTATING_POLICY_FLAGS, startApiServer } from './parts/control-plane.ts'
import { applyChange, describeChange, listChanges } from './parts/field-changes.ts'
import { isNewerKind, withoutNewerFields } from './parts/newer.ts'
import { MISSING } from './parts/programs.ts'
import { askScan, STORED_OBJECTS, VALID_OBJECTS } from './parts/valid-objects.ts'
import { SERVER_MINOR } from './parts/version.ts'
import { Workspace } from './parts/workspace.ts'

/** The part of all changes that is tried. */
const SHARE = scale(0.1)
const LOG = process.env.CHANGES_LOG

/** The most of an object's refused changes that the scan may call not modelled. */
const MAX_HIDDEN_SHARE = 0.05
/** Requests in flight, so that the server works while the scan does. */
const AT_ONCE = 8
/** These say that the server is busy, and nothing about the object. */
const BUSY_CODES = [429, 503, 504]
/** The scan is right to refuse these: a dry run takes any node port, and kubectl needs a name. */
const BEYOND_DRY_RUN = /provided port is not in the valid range|name or generateName is required/

/** The kinds that nearly every repository has. */
const MAIN_KINDS = ['Deployment', 'Service', 'ConfigMap', 'Secret', 'Ingress', 'Role']

const ROWS = VALID_OBJECTS.map(({ file, object }) => ({
  title: `${file}: ${object.kind} ${getName(object)}`,
  object,
}))

const catalog = await loadCatalog({ minor: SERVER_MINOR, definitions: [] })

function unlessReset(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ECONNRESET') throw error
}

describe.skipIf(MISSING.length > 0)('a scan and a dry run', () => {
  let workspace: Workspace
  let api: Api
  let send: Send
  let documents: ApiDocuments[]

  const documentsOf = (object: JsonObject) =>
    documents.find(({ discovery }) => discovery.groupVersion === object.apiVersion)!

  function pathOf(object: JsonObject): string {
    const { groupVersion, resources } = documentsOf(object).discovery
    const { name, namespaced } = resources.find(
      (each) => each.kind === object.kind && !each.name.includes('/'),
    )!
    const scope = namespaced ? '/namespaces/default' : ''
    return `/${groupVersion === 'v1' ? 'api' : 'apis'}/${groupVersion}${scope}/${name}`
  }

  async function askServer(object: JsonObject) {
    const post = () => send('POST', `${pathOf(object)}?dryRun=All&fieldValidation=Strict`, object)
    // A few objects make the handler panic, and the server then drops the connection every time.
    const answer = await post().catch(post).catch(unlessReset)
    if (answer === undefined) return { verdict: 'refused', message: 'the connection was dropped' }
    const { code, text } = answer
    if (BUSY_CODES.includes(code)) throw new Error(text)
    return code < 300
      ? { verdict: 'admitted', message: '' }
      : { verdict: 'refused', message: stringAt(JSON.parse(text), 'message') }
  }

  beforeAll(async () => {
    workspace = new Workspace()
    const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
    const flags = ['--allow-privileged', ...MUTATING_POLICY_FLAGS]
    ;({ api, send } = await startApiServer(workspace, tls, flags))
    const patiently = { timeout: 120_000, interval: 500 }
    documents = await vi.waitFor(() => readApiDocuments(api), patiently)
    for (const each of STORED_OBJECTS) await api('POST', pathOf(each), each)
    // The server publishes the kinds of a new CRD a moment later.
    await vi.waitFor(async () => {
      if (ROWS.every(({ object }) => documentsOf(object))) return
      documents = await readApiDocuments(api)
      expect(ROWS.filter(({ object }) => !documentsOf(object))).toEqual([])
    }, patiently)
  })
  afterAll(() => workspace.close())

  test('have a valid object of every kind that the server stores', () => {
    const tried = new Set(ROWS.map(({ object }) => object.kind))
    const stored = documents
      .flatMap(({ discovery: { groupVersion, resources } }) =>
        resources.filter(({ kind }) => !isNewerKind(groupVersion, kind)),
      )
      .filter(({ name, verbs }) => !name.includes('/') && verbs.includes('create'))
      // Reviews and bindings are requests, which no repository holds.
      .filter(({ verbs }) => verbs.includes('get'))
    expect(stored.map(({ kind }) => kind).filter((kind) => !tried.has(kind))).toEqual([])
  })

  test.each(ROWS.filter(({ title }) => title.startsWith('admission.yaml')))(
    'agree on the name of a static manifest for $title',
    async ({ object }) => {
      const renamed = withMetadata(object, { name: 'a.static.k8s.io' })
      const verdict = SERVER_MINOR >= 37 ? 'refused' : 'admitted'
      const answers = [await askServer(renamed), await askScan(renamed)]
      expect(answers).toMatchObject([{ verdict }, { verdict }])
    },
  )

  testVariants(
    ROWS.map(({ title, object }) => [title, object] as const),
    ([, { kind }]) => MAIN_KINDS.includes(`${kind}`),
  )('agree on changes to %s', async (title, valid) => {
    // Admission plugins learn of the stored objects from a cache.
    await expect.poll(() => askServer(valid)).toEqual({ verdict: 'admitted', message: '' })
    const isModelled = !title.startsWith('not-modelled.yaml')
    expect(await askScan(valid)).toMatchObject({
      verdict: isModelled ? 'admitted' : 'not modelled',
    })

    const random = new Random(
      [...title].reduce((sum, each) => sum + each.charCodeAt(0), SEED * 1e5),
    )
    const published = schemaOfKind(documentsOf(valid), stringAt(valid, 'kind'))
    const served = catalog.resourceOf(stringAt(valid, 'apiVersion'), stringAt(valid, 'kind'))
    const schema = served ? withoutNewerFields(published, served.kind) : published
    const changes = listChanges(valid, schema).filter(() => random.chance(SHARE))
    const wrong: string[] = []
    const hidden: string[] = []
    let refused = 0
    const work = async () => {
      for (let change = changes.pop(); change; change = changes.pop()) {
        const [object, text] = [applyChange(valid, change), describeChange(change)]
        const [server, scan] = await Promise.all([askServer(object), askScan(object)])
        if (LOG) appendFileSync(LOG, `${JSON.stringify({ title, text, server, scan, object })}\n`)
        if (server.verdict === 'refused') refused++
        if (scan.verdict === server.verdict || BEYOND_DRY_RUN.test(scan.message)) continue
        const reason = (server.message || scan.message).slice(0, 300)
        if (scan.verdict !== 'not modelled')
          wrong.push(`${text}: wrongly ${scan.verdict}: ${reason}`)
        else if (isModelled && server.verdict === 'refused') hidden.push(`${text}: ${reason}`)
      }
    }
    await Promise.all(Array.from({ length: AT_ONCE }, work))
    expect(wrong.sort()).toEqual([])
    expect(hidden.length, hidden.join('\n')).toBeLessThanOrEqual(
      Math.ceil(refused * MAX_HIDDEN_SHARE),
    )
  })
})
