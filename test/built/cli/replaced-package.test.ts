import { readFileSync } from 'node:fs'
import { createServer } from 'node:https'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { packageBuild, packageVersion } from '#cli/common/package.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { DRY_RUN_POD } from '#shared/admission/dry-run/pod.ts'
import { KEY, writeProject } from '#test/cli/commands/bundle-project.ts'
import { countersign } from '#test/cli/harness.ts'
import { pod, workload } from '#test/cluster/parts/objects.ts'
import { signedPolicy, trusting, UNSIGNED } from '#test/cluster/parts/policies.ts'
import { SOON, startServe } from '#test/cluster/parts/serve.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { hashOf, review } from '#test/fakes/review.ts'
import { call, recordsOf, total } from '#test/fakes/served.ts'
import { TOKEN } from '#test/functions/policy-bundle/setup.ts'
import { testVariants } from '#test/runner/variants.ts'
import { copyPackage } from './package-copy.ts'

let workspace: Workspace
let installed: ReturnType<typeof copyPackage>
beforeEach(() => {
  workspace = new Workspace()
  installed = copyPackage(workspace)
})
afterEach(() => workspace.close())

/** Writes a project that wants images signed, and pushes one that is and one that is not. */
async function setUp(cluster: object = {}) {
  const registry = await startRegistry()
  workspace.onClose(registry.close)
  await writeProject(workspace.folder, {
    bundle: null,
    policies: [signedPolicy('signed', { attestors: trusting({ data: KEY.pem }) })],
    members: {
      registries: { allow: [registry.host], plainHttp: [registry.host] },
      clusters: [{ name: 'prod', tokens: [hashOf(TOKEN)], ...cluster }],
    },
  })
  const push = async (repository: string) => {
    const { digest } = await pushImage({ url: registry.url, repository }, { text: repository })
    return `${registry.host}/${repository}@${digest}`
  }
  const [signed, unsigned] = [await push('signed'), await push('unsigned')]
  const key = `--key=${workspace.folder}/policies.key`
  const env = { HOME: workspace.folder }
  expect(await countersign(['sign', signed, key, '--plain-http'], { env })).toMatchObject({
    code: 0,
  })
  return { signed, unsigned }
}

const listChildren = (pid?: number) =>
  readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g)?.map(Number) ?? []

testVariants([
  ['one process answers each new kind of request once its package is removed', 1, 'remove'],
  ['workers restart as the same build once their package is replaced', 2, 'replace'],
] as const)('serve: %s', async (_, workers, change) => {
  const { signed, unsigned } = await setUp()
  const { ca, cert, key } = await createDevCertificates({ hosts: ['127.0.0.1'] })
  // A monitoring agent may start a thread, which inherits the flags of its process.
  const thread = JSON.stringify(workspace.write('thread.cjs', ''))
  const agent = `const { isMainThread, Worker } = require('node:worker_threads')
    if (isMainThread) new Worker(${thread})`
  const server = await startServe(workspace, [
    `NODE_OPTIONS=--require=${workspace.write('agent.cjs', agent)}`,
    // Its working folder goes away with the package.
    ...['env', `--chdir=${installed.root}`, process.execPath, installed.program],
    ...['serve', `--config=${workspace.folder}/countersign.yaml`],
    ...[`--workers=${workers}`, '--shutdown-delay=0'],
    `--tls-cert=${workspace.write('tls.crt', cert)}`,
    `--tls-key=${workspace.write('tls.key', key)}`,
  ])
  installed[change]()
  if (workers > 1) {
    for (const pid of listChildren(server.child.pid)) process.kill(pid, 'SIGKILL')
    await expect.poll(() => server.logged('worker'), SOON).toHaveLength(workers)
    await expect.poll(async () => total(await server.metrics(), 'workers '), SOON).toBe(workers)
  }

  const ask = async (phase: string, changes: Record<string, unknown>) => {
    const url = `${server.origin}/v1/prod/${TOKEN}/ivpol/${phase}?timeout=30s`
    return JSON.parse((await call(url, { ca }, review(changes))).text).response
  }
  const release = {
    operation: 'UPDATE',
    kind: { group: 'apps', version: 'v1', kind: 'Deployment' },
    resource: { group: 'apps', version: 'v1', resource: 'deployments' },
    oldObject: workload('Deployment', unsigned),
    object: workload('Deployment', signed),
  }
  const probe = { object: pod(signed, { name: DRY_RUN_POD }), name: DRY_RUN_POD, dryRun: true }
  expect(await ask('mutate', { object: pod(signed) })).toHaveProperty('patch')
  expect(await ask('validate', { object: pod(signed) })).toMatchObject({ allowed: true })
  expect(await ask('validate', release)).toMatchObject({ allowed: true })
  expect(await ask('validate', { object: pod(unsigned) })).toMatchObject({
    status: { message: expect.stringContaining(UNSIGNED) },
  })
  expect(String((await ask('validate', probe)).warnings)).toContain(
    ` version=${packageVersion()} build=${packageBuild()} `,
  )
  server.child.kill('SIGTERM')
  expect(await server.ended).toMatchObject({ code: 0, stderr: '' })
})

test('controller: an audit verifies its images once the package is removed', async () => {
  const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
  const lists: Record<string, object[]> = { namespaces: [{ metadata: { name: 'shop' } }] }
  const api = createServer(tls, ({ url = '' }, response) => {
    const items = lists[/(\w+)(\?|$)/.exec(url)?.[1] ?? ''] ?? []
    response.writeHead(200, { 'content-type': 'application/json' })
    response.end(JSON.stringify({ metadata: {}, items }))
  })
  // The controller has started, and has verified nothing, when it first connects to the cluster.
  api.prependOnceListener('connection', installed.remove)
  const server = `https://127.0.0.1:${await listenLocally(api)}`
  workspace.onClose(() => closeServer(api))
  const caFile = workspace.write('ca.pem', tls.ca)
  const images = await setUp({ controller: { server, caFile, tokenEnv: 'TOKEN', audit: true } })
  lists.pods = Object.entries(images).map(([name, image]) => ({
    ...pod(image, { name, namespace: 'shop' }),
    status: { containerStatuses: [{ name: 'app', image, imageID: image }] },
  }))

  const ended = await workspace.run(process.execPath, [installed.program, 'controller', '--once'], {
    env: { TOKEN },
  })
  expect(ended, ended.stdout).toMatchObject({ code: 1, stderr: '' })
  expect(recordsOf(ended.stdout).at(-1)).toMatchObject({
    errors: [],
    audit: { findings: 1, unknown: 0 },
  })
})

test("the server's file is ASCII, since one other letter doubles the memory of its text", () => {
  const text = readFileSync(`${installed.root}/dist/cli/server.cjs`, 'utf8')
  expect(text.match(/[\u0080-\uffff].{0,40}/g)).toBeNull()
})
