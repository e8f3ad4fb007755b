import { readFileSync } from 'node:fs'
import path from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { ROOT } from '#test/docs/pages.ts'
import { PASSING } from './manifests.ts'
import { installPackage, moduleExamples, scratch } from './scratch.ts'

const project = scratch()
const { program, printed } = moduleExamples()
const node = (...args: string[]) => project.output(process.execPath, ...args)

const TYPED = `
import { render, scan, type ScanOptions, type ScanReport, simulate } from 'countersign'
interface Pod { apiVersion?: string; kind?: string; spec?: { hostPID?: boolean } }
declare const pods: readonly Pod[]
declare const handler: (review: unknown) => Promise<{ response: { uid: string; allowed: boolean } }>
const options: ScanOptions = { policies: [{ kind: 'X', spec: {} }, ''], user: undefined }
const report: ScanReport = await scan(pods, options)
await simulate(pods, { answers: { a: handler, b: ['delay:3s', { patch: [] }], c: async () => 'deny' } })
// @ts-expect-error
await scan('', { strcit: true })
// @ts-expect-error
await scan('', { kubernetes: 1.33 })
// @ts-expect-error
await scan(Promise.resolve(''))
// @ts-expect-error
await render(report, 'pdf')
// @ts-expect-error
await simulate('', { answers: { a: 'alow' } })
// @ts-expect-error
report.objects[0].findings[0].place.row
`

beforeAll(() => {
  installPackage(project)
  project.write({ 'examples.js': program, 'documented.ts': program, 'typed.ts': TYPED })
})

test('the examples print what the page says', () => {
  expect(node('examples.js').split('\n')).toEqual(printed)
})

test('simulate gives what the installed command prints', () => {
  const file = { name: 'all.yaml', text: Object.values(PASSING).join('---\n') }
  project.write({
    [file.name]: file.text,
    'simulate.js': `import { simulate } from 'countersign'
      console.log(JSON.stringify(await simulate(${JSON.stringify(file)})))`,
  })
  const steady = (json: string) => JSON.parse(json.replace(/"([\da-f-]{36}|[\dT:-]+Z)"/g, '""'))
  const command = node('node_modules/.bin/countersign', 'simulate', '-f', file.name, '-o', 'json')
  expect(steady(node('simulate.js'))).toEqual({ ...steady(command), faults: [] })
})

test('it exports four functions, also to require', () => {
  expect(node('-p', 'Object.keys(require("countersign")).join()')).toBe('fix,render,scan,simulate')
})

test.each([
  'package.json',
  'serverless.yml',
  'infra/countersign.schema.json',
  'dist/cli/countersign.mjs',
])('%s can be reached by its path', (file) => {
  expect(node('-p', `require.resolve("countersign/${file}")`)).toContain(`/countersign/${file}`)
})

test.each([
  ['nodenext', '--module nodenext'],
  ['bundler', '--module esnext --moduleResolution bundler --exactOptionalPropertyTypes'],
])('its declarations hold under %s resolution, with no source and no any', (_, flags) => {
  const args = `${flags} --strict --noEmit --target es2022 --listFiles documented.ts typed.ts`
  const read = node(path.join(ROOT, 'node_modules/typescript/bin/tsc'), ...args.split(' '))
  const ours = read.split('\n').filter((file) => file.includes('/node_modules/countersign/'))
  expect(ours).not.toEqual([])
  expect(ours.filter((file) => !file.endsWith('.d.ts'))).toEqual([])
  expect(ours.filter((file) => /[:>] any;/.test(readFileSync(file, 'utf8')))).toEqual([])
})

test('it carries the licences of what it bundles', () => {
  const file = project.path('node_modules/countersign/dist/module/LICENSES.txt')
  expect(readFileSync(file, 'utf8')).toMatch(/^yaml [\d.]+\n\nCopyright/m)
})
