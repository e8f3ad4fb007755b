import { expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import type { ScanReport } from '#shared/tools/scan/report.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { scratch } from '../simulate/scratch.ts'
import { pod } from './good-practice-rows.ts'

const HOSTS = ['a.example.com', 'b.example.com']
const APP = HOSTS.map((host) => ({
  ...pod({ image: `${host}/web:1` }),
  metadata: { name: host.slice(0, 1) },
}))
const BUILTIN = '--library builtin:good-practices'

async function print(host: string): Promise<string> {
  const line = `library good-practices --action Deny --param allowedRegistries=${host}`
  return (await scratch({}).run(line)).out
}

const params = (allowedRegistries: string) => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name: 'countersign-library', namespace: 'kube-system' },
  data: { allowedRegistries },
})

/** The printed library allows `a`. The ConfigMap, also the one left in the cluster, allows `b`. */
async function scan(flags: string): Promise<ScanReport> {
  const printed = await print('a.example.com')
  const live = [...parseAllDocuments(printed).map((each) => each.toJS()), params('b.example.com')]
  const folder = scratch({
    'app.yaml': APP,
    'printed.yaml': printed,
    'other.yaml': await print('b.example.com'),
    'params.yaml': [params('b.example.com')],
    'same.yaml': [params(' a.example.com/,\n')],
    'dump.yaml': live.map((each) => ({ ...each, metadata: { ...each.metadata, uid: 'u' } })),
  })
  const { out } = await folder.run(`scan @app.yaml ${flags} --only GP-01 --no-project -o json`)
  return JSON.parse(out)
}

testVariants(
  [
    ['a printed library has its own', '--library @printed.yaml', 'b'],
    ['a printed library among the policies has its own', '-p @printed.yaml', 'b'],
    ['a ConfigMap sets that of a built-in library', `${BUILTIN} -p @params.yaml`, 'a'],
    ['a ConfigMap sets that of a printed library', '--library @printed.yaml -p @params.yaml', 'a'],
    ['a scanned ConfigMap sets it too', '@params.yaml --library @printed.yaml', 'a'],
    ['a printed library sets that of the built-in one', `${BUILTIN} -p @printed.yaml`, 'b'],
    ['a scanned library sets that of the built-in one', `@printed.yaml ${BUILTIN}`, 'b'],
    ['a ConfigMap may repeat that of the policies', '-p @printed.yaml -p @same.yaml', 'b'],
    ['a scanned ConfigMap may repeat it too', '@same.yaml @printed.yaml', 'b'],
    ["a cluster's policy ignores a ConfigMap that is left", '-p @dump.yaml', 'b'],
    ["a cluster's policy replaces the built-in one", `${BUILTIN} -p @dump.yaml`, 'b'],
    ["a scanned library replaces the cluster's", '@other.yaml -p @dump.yaml', 'a'],
  ],
  oneIn(3),
)('of the lists in a scan, %s', async (_, flags, denied) => {
  const { objects, faults, counts } = await scan(flags)
  const failed = objects.filter(({ findings }) => findings.some((each) => each.verdict === 'fail'))
  expect([failed.map(({ name }) => name), faults, counts.unknown]).toEqual([[denied], [], 0])
})

const UNREAD = /^the lists in \S*printed\.yaml differ from this ConfigMap, which no cluster reads/

// biome-ignore format: one row per line
test.each([
  ["a scanned library and the user's ConfigMap", `@printed.yaml ${BUILTIN} -p @params.yaml`, UNREAD, 'params.yaml'],
  ['a ConfigMap and a library among the policies', '-p @params.yaml -p @printed.yaml', UNREAD, 'params.yaml'],
  ['two printed libraries', '-p @printed.yaml -p @other.yaml', /printed\.yaml differ from those in \S*other\.yaml/, 'other.yaml'],
])('%s with different lists end a scan with 2', async (_, flags, message, file) => {
  expect(await scan(flags)).toMatchObject({
    exitCode: 2,
    faults: expect.arrayContaining([
      expect.objectContaining({
        message: expect.stringMatching(message),
        place: expect.objectContaining({ file: expect.stringContaining(file) }),
      }),
    ]),
  })
})

test.each([
  ['another list than a printed library', '--library @printed.yaml -p @params.yaml', 1],
  ['the list of a printed library', '--library @printed.yaml -p @same.yaml', 0],
  ['a list for a built-in library', `${BUILTIN} -p @params.yaml`, 0],
])('a ConfigMap with %s is named only if a cluster would differ', async (_, flags, count) => {
  const { notices } = await scan(flags)
  const says = /overrides allowedRegistries of \S*printed\.yaml.* a cluster reads no ConfigMap/
  expect(notices.filter(({ message }) => says.test(message))).toHaveLength(count)
})
