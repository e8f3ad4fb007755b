import { mkdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { Job } from '#cli/commands/deploy/job.ts'
import { VersionDown } from '#cli/commands/deploy/rollout.ts'
import { connectToVersion } from '#cli/commands/deploy/workers/calls.ts'
import { findDroppedAddresses, findTakenAddresses } from '#cli/commands/deploy/workers/routes.ts'
import { readSettings } from '#cli/commands/deploy/workers/settings.ts'
import { CommandError } from '#cli/common/errors.ts'
import { overrideFetch } from '#functions/adapters/network-node.ts'
import { recorder } from '#test/cli/harness.ts'
import { writeProject } from '../build/project.ts'

// The suite `infra` runs wrangler and workerd.

const HOST = 'admission.shop.dev'
const DEV = 'countersign.shop.workers.dev'
const VERSION = { endpoint: `https://${HOST}`, worker: 'countersign', id: 'one' }
const CONFIRMED = { 'countersign-version': 'one' }
const toDomain = (pattern: string) => ({ pattern, custom_domain: true })

/** A built project whose cluster calls `host`, where every request gets this response. */
async function prepare(settings: object, args: string, host: string, respond: () => Response) {
  const configFile = await writeProject({
    clusters: { prod: { webhooks: { endpoint: `https://${host}` } } },
  })
  const folder = path.dirname(configFile)
  const file = path.join(folder, 'dist/wrangler.json')
  await mkdir(path.dirname(file))
  await writeFile(file, JSON.stringify({ name: 'countersign', ...settings }))
  overrideFetch(async () => respond())
  onTestFinished(() => overrideFetch(undefined))
  const { io } = recorder({ env: { PATH: folder } })
  const job = {
    io,
    folder,
    configFile,
    args: args.split(' ').filter(Boolean),
  } as Partial<Job> as Job
  return { job, file, settings: await readSettings(job) }
}

const answerAsVersion = () => new Response('ok', { headers: CONFIRMED })

describe('an address that a cluster calls', () => {
  const other = { routes: [toDomain('gate.shop.dev')] }

  test.each([
    ['stays with its domain', { routes: [toDomain(HOST)] }, '', HOST, false],
    ['stays with a wildcard route', { route: 'https://*.shop.dev/*' }, '', HOST, false],
    ['stays if wrangler does not manage the routes', {}, '', HOST, false],
    ['stays with --domain', other, `--domain=${HOST}`, HOST, false],
    ['stays on workers.dev by default', {}, '', DEV, false],
    ['stays on workers.dev beside a domain', { ...other, workers_dev: true }, '', DEV, false],
    ['is dropped for another domain', other, '', HOST, true],
    ['is dropped by a route for one path', { routes: [`${HOST}/`] }, '', HOST, true],
    ['is dropped by --route', { routes: [toDomain(HOST)] }, '--route shop.dev/*', HOST, true],
    [
      "is dropped by an environment's routes",
      { routes: [toDomain(HOST)], env: { a: other } },
      '-e a',
      HOST,
      true,
    ],
    ['is dropped from workers.dev by a first route', other, '', DEV, true],
  ])('%s', async (_, written, args, host, isDropped) => {
    const { job, settings } = await prepare(written, args, host, answerAsVersion)
    const lockout = { cluster: 'prod', message: expect.stringContaining(`call https://${host},`) }
    expect(await findDroppedAddresses(job, settings, VERSION)).toEqual(isDropped ? [lockout] : [])
  })

  test('is not dropped if another Worker serves it', async () => {
    const { job, settings } = await prepare(other, '', DEV, () => new Response('ok'))
    expect(await findDroppedAddresses(job, settings, VERSION)).toEqual([])
  })

  test.each([
    ['is not given to a renamed Worker', HOST, 200, 1],
    ['is given to a first Worker if nothing answers there', HOST, 404, 0],
    ['is left alone by a Worker with other routes', 'gate.shop.dev', 200, 0],
  ])('%s', async (_, domain, status, count) => {
    const written = { name: 'renamed', routes: [toDomain(domain)] }
    const { job, settings } = await prepare(written, '', HOST, () => new Response('', { status }))
    expect(await findTakenAddresses(job, settings)).toHaveLength(count)
  })
})

test.each([
  ['--keep-vars --logpush', 'countersign', { keep_vars: true, logpush: true }],
  ['--keep-vars=false --name gate', 'gate', {}],
  ['--routes a/* b/* --domain c', 'countersign', { routes: ['a/*', 'b/*', toDomain('c')] }],
  [
    '--env=a --keep-vars --schedule @daily',
    'countersign-a',
    { keep_vars: true, env: { a: { triggers: { crons: ['@daily'] } } } },
  ],
])('the arguments %s become settings of the checked version', async (args, worker, saved) => {
  const { file, settings } = await prepare({}, args, HOST, answerAsVersion)
  await settings.save()
  expect([settings.worker, JSON.parse(await readFile(file, 'utf8'))]).toEqual([
    worker,
    { name: 'countersign', ...saved },
  ])
})

test.each([
  [
    'that says it has crashed is down',
    500,
    CONFIRMED,
    VersionDown,
    'the Worker fails: no policies',
  ],
  ["behind Cloudflare's error page could not be asked", 500, {}, CommandError, 'HTTP 500'],
  ['whose address is not found could not be asked', 404, {}, CommandError, 'HTTP 404'],
  [
    'for which another one answers could not be asked',
    200,
    { 'countersign-version': 'two' },
    CommandError,
    'HTTP 200',
  ],
])('a version %s', async (_, status, headers, type, message) => {
  const { job } = await prepare({}, '', HOST, () =>
    Response.json({ error: 'no policies' }, { status, headers }),
  )
  const thrown = await connectToVersion(job, VERSION, 'key', 0)
    .then((version) => version.describe?.())
    .catch((error) => error)
  expect(thrown).toBeInstanceOf(type)
  expect(thrown).toHaveProperty('message', expect.stringContaining(message))
})
