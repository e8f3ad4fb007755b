import { describe, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { applyPatch } from '#shared/admission/patch.ts'
import { stringAt } from '#shared/json/fields.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { appOf } from '#test/cli/harness.ts'
import { ask } from '#test/fakes/ask.ts'
import { storedNamespace } from '#test/fakes/running.ts'
import { ownedPod, storedWorkload } from '#test/fakes/workloads.ts'
import { podWith, requestFor } from '#test/fakes/world.ts'
import { blocksOf, readPage } from './pages.ts'
import { startReferenceProject } from './reference-project.ts'

const project = await startReferenceProject()
const { web, older, run, reset } = project

/** Times, hashes and keys differ in each run, so only their form is compared. */
const VARYING = /\d{4}-\d\d-\d\dT[\d:.]+Z|(?<![\w-])[0-9a-f]{4,}(?=…)|[0-9a-f]{12,}/g
const VARYING_NUMBERS = ['sequence', 'iat', 'exp']

/** Names the first value of an example that the real output lacks. An example may leave out members and items. */
function findDifference(shown: unknown, real: unknown, at = ''): string | undefined {
  const wrong = `${at} is ${JSON.stringify(real)}`
  if (Array.isArray(shown)) {
    if (!Array.isArray(real) || (shown.length === 0 && real.length > 0)) return wrong
    const isIn = (item: unknown) => real.some((each) => findDifference(item, each) === undefined)
    const missing = shown.findIndex((item) => !isIn(item))
    return missing < 0 ? undefined : findDifference(shown[missing], real[0], `${at}[${missing}]`)
  }
  if (typeof shown === 'object' && shown !== null) {
    return Object.entries(shown)
      .map(([key, value]) => findDifference(value, Object(real)[key], `${at}.${key}`))
      .find((each) => each !== undefined)
  }
  if (typeof shown === 'string' && typeof real === 'string') {
    const parts = shown.replace(VARYING, '…').split(/…+/)
    const pattern = parts.map((part) => part.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')).join('.+')
    return new RegExp(`^${pattern}$`, 's').test(real) ? undefined : wrong
  }
  const isVarying = typeof real === 'number' && VARYING_NUMBERS.some((key) => at === `.${key}`)
  return shown === real || isVarying ? undefined : wrong
}

/** Gives the output the names that the pages use. */
const rename = (output: unknown): unknown =>
  JSON.parse(
    JSON.stringify(output)
      .replaceAll(project.host, 'registry.example.com')
      .replaceAll('mesh.test', 'mesh.example.com')
      .replaceAll(project.token, 'TOKEN')
      .replace(/"[^"]*\/web\.yaml"/g, '"web.yaml"'),
  )

const deployed = (name: string, template: string[], running: string[]) => [
  storedWorkload('Deployment', name, template),
  storedWorkload('ReplicaSet', `${name}-1`, template, { owner: ['apps/v1', 'Deployment', name] }),
  ownedPod(`${name}-1-a`, running, { owner: ['apps/v1', 'ReplicaSet', `${name}-1`] }),
]

const items = [
  storedNamespace('shop'),
  ...deployed('web', [web.tagged, 'mesh.test/proxy:2'], [web.pinned, 'mesh.test/proxy:2']),
  ...deployed('older', [older.tagged], [older.pinned]),
]
project.write('dump.json', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
project.write('web.yaml', {
  ...podWith([]),
  spec: { hostNetwork: true, containers: [{ name: 'app', image: web.tagged }] },
})

const SCAN = 'scan web.yaml --library builtin:baseline --no-project'
const runJson = async (line: string) => JSON.parse(await run(`${line} -o json`))
const runYaml = async (line: string) =>
  parseAllDocuments(await run(line)).map((each) => each.toJS())
const runInventory = () => run('audit -f dump.json -o inventory')
const readLine = async (index: number) =>
  JSON.parse((await runInventory()).trim().split('\n').at(index)!)
const listWebhooks = async () =>
  (await runYaml('webhooks --cluster prod-eu --token-file prod-eu.token')).flatMap(
    (each) => each.webhooks ?? [],
  )

async function review(path: string, image: string) {
  const app = await appOf(project.locate('countersign.yaml'), MAX_BODY_BYTES)
  const request = requestFor(podWith([image]))
  const body = JSON.stringify({
    apiVersion: 'admission.k8s.io/v1',
    kind: 'AdmissionReview',
    request,
  })
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body }
  return JSON.parse(
    await (await ask(app, `/v1/prod-eu/${project.token}/ivpol/${path}`, init)).text(),
  )
}

/** Returns an annotation that mutate gives a Pod with the signed image. */
async function readAnnotation(name: string): Promise<string> {
  const patch = decode((await review('mutate', web.tagged)).response.patch)
  return stringAt(applyPatch(podWith([web.tagged]), patch), 'metadata', 'annotations', name)
}

const decode = (text = '') => JSON.parse(Buffer.from(text, 'base64').toString())

describe('an example shows only what the product writes', () => {
  test.each<[page: string, heading: string, index: number, produce: () => Promise<unknown>]>([
    ['webhooks', 'Example', 0, async () => (await listWebhooks())[1]],
    ['formats', 'Explained responses', 0, () => review('validate?explain=true', older.pinned)],
    [
      'formats',
      'Seal',
      0,
      async () => decode((await readAnnotation('countersign.dev/seal')).split('.')[2]),
    ],
    [
      'formats',
      'The outcomes annotation',
      0,
      async () => JSON.parse(await readAnnotation('kyverno.io/image-verification-outcomes')),
    ],
    [
      'formats',
      'Policy bundles',
      0,
      async () => {
        const key = { file: 'policies.pub' }
        reset({ settings: { policyBundle: { url: 'https://policies.test/prod.json', key } } })
        await run('bundle --key policies.key --expires-in 30d --out prod.json')
        return decode(JSON.parse(project.read('prod.json')).payload)
      },
    ],
    ['formats', 'Inventories', 0, () => readLine(2)],
    ['formats', 'Inventories', 1, () => readLine(-1)],
    [
      'formats',
      'Reports of what ran',
      0,
      async () => {
        // The page shows the run of a live cluster. A dump would count as incomplete.
        project.write('inventory.ndjson', (await runInventory()).replace('"isDump":true,', ''))
        return runJson('report inventory.ndjson --inventory')
      },
    ],
    [
      'formats',
      'Reports in a cluster',
      0,
      async () => (await runYaml('audit -f dump.json -o policyreport'))[0],
    ],
    ['formats', 'Audit reports', 0, () => runJson('audit -f dump.json')],
    [
      'formats',
      'A cluster in an audit',
      0,
      async () => {
        const replacements = { validHours: 24, tags: true }
        const cluster = { ...project.config.clusters[0], kubernetes: '1.37', replacements }
        reset({ settings: { clusters: [cluster] } })
        return (await runJson('audit -f dump.json')).clusters[0].replacements
      },
    ],
    ['formats', 'Scan reports', 0, () => runJson(SCAN)],
    [
      'formats',
      'Scan baselines',
      0,
      async () => {
        await run(`${SCAN} --write-baseline known.json`)
        return JSON.parse(project.read('known.json'))
      },
    ],
  ])('in %s.md, under "%s" (%i)', async (page, heading, index, produce) => {
    reset()
    const shown = blocksOf(readPage(`docs/reference/${page}.md`)).filter(
      (each) => each.heading === heading && each.language === 'json',
    )[index]!
    expect(findDifference(JSON.parse(shown.text), rename(await produce()))).toBeUndefined()
  })

  test.each([
    ['a member that is gone', { a: 1 }, { b: 1 }],
    ['another value', { a: ['x…'] }, { a: ['yz'] }],
    ['a list that is not empty', [], [1]],
    ['an item of an empty list', [1], []],
  ])('%s is noticed', (_, shown, real) => {
    expect(findDifference(shown, real)).toBeDefined()
  })
})

describe('webhooks.md names the webhooks that are generated', () => {
  const page = readPage('docs/reference/webhooks.md')
  const { policy } = project
  const copy = (name: string) =>
    policy.replace('name: signed-images', `name: ${name}`).replaceAll('/shop/', `/${name}/`)

  test.each([
    {
      of: 'a trial',
      policies: [policy.replace('[Deny]', '[Audit]')],
      shown: 'signed-images.ivpol-ignore.validate.countersign.dev',
    },
    {
      of: 'two policies',
      policies: [policy, copy('acme')],
      shown: '/validate/acme/signed-images/',
    },
    {
      of: 'six policies',
      policies: [policy, ...[...'abcde'].map(copy)],
      shown: '/validate/1e7ffb59781a3ec5.p000-006.short.countersign.dev/',
    },
  ])('for $of', async ({ policies, shown }) => {
    reset({ policies, settings: {} })
    expect(page).toContain(shown)
    expect(JSON.stringify(await listWebhooks())).toContain(shown)
  })
})
