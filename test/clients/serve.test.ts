// @module-tag full

import { once } from 'node:events'
import { readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { Agent } from 'node:https'
import { connect } from 'node:net'
import path from 'node:path'
import { afterAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { packageBuild, packageVersion } from '#cli/common/package.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { DRY_RUN_POD } from '#shared/admission/dry-run/pod.ts'
import { writeProject } from '#test/cli/commands/bundle-project.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { BUILT, SOON, serverFile, startServe } from '#test/cluster/parts/serve.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { blocksOf, readPage } from '#test/docs/pages.ts'
import { hashOf, pod, review } from '#test/fakes/review.ts'
import { call, mountSecret, total } from '#test/fakes/served.ts'
import { forbids, SEAL, TOKEN } from '#test/functions/policy-bundle/setup.ts'
import { SERVE_SAYS } from '#test/sentences/deploy.ts'

const hosts = ['127.0.0.1']
const [TLS, NEXT] = [await createDevCertificates({ hosts }), await createDevCertificates({ hosts })]
const clusters = [{ name: 'prod', tokens: [hashOf(TOKEN)] }]
const FILES = ['--config=countersign.yaml', '--tls-cert=tls/tls.crt', '--tls-key=tls/tls.key']
const CLEAN = { code: 0, stdout: '', stderr: '' }
const FAIL_REPLACEMENTS = "if (require('node:cluster').worker?.id > 2) process.exit(1)"

describe.skipIf(['promtool', 'systemd-analyze'].some(isMissing))('serve as a process', () => {
  const workspace = new Workspace()
  const { folder } = workspace
  const mount = ({ cert, key }: typeof TLS) =>
    mountSecret(path.join(folder, 'tls'), { 'tls.crt': cert, 'tls.key': key })
  const start = (...args: string[]) =>
    startServe(workspace, [...BUILT, 'serve', ...FILES, '--shutdown-delay=0', ...args])
  const ask = (origin: string, image: string, ca = TLS.ca, phase = 'validate') =>
    call(`${origin}/v1/prod/${TOKEN}/ivpol/${phase}`, { ca }, review({ object: pod(image) }))
  const workersOf = (pid?: number) =>
    readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g)?.map(Number) ?? []
  beforeEach(async () => {
    await writeProject(folder, { bundle: null, members: { clusters } })
    mount(TLS)
  })
  afterAll(() => workspace.close())

  test('its metrics add up over workers, and promtool finds no error in them', async () => {
    const server = await start('--workers=2')
    // Lines far longer than what a pipe takes in one piece.
    const images = Array.from(
      { length: 40 },
      (_, at) => `example.com/${'a'.repeat(200)}${at}:latest`,
    )
    const body = review({ object: pod(...images) })
    const url = `${server.origin}/v1/prod/${TOKEN}/ivpol/validate`
    await Promise.all(images.map(() => call(url, { ca: TLS.ca }, body)))
    const input = await server.metrics()
    expect(await workspace.run('promtool', ['check', 'metrics'], { input })).toEqual(CLEAN)
    expect([total(input, 'reviews_total'), total(input, 'workers ')]).toEqual([40, 2])
    server.child.kill('SIGTERM')
    expect(await server.ended).toMatchObject({ code: 0, stderr: '' })
    expect(server.logged('decision')).toHaveLength(40)
  })

  test('it reports the build that the functions of this checkout have', async () => {
    const server = await start('--workers=2')
    const object = { ...pod('pause:1'), metadata: { name: DRY_RUN_POD } }
    const body = review({ object, name: DRY_RUN_POD, dryRun: true })
    const url = `${server.origin}/v1/prod/${TOKEN}/ivpol/validate`
    const { text } = await call(url, { ca: TLS.ca }, body)
    expect(text).toContain(` version=${packageVersion()} build=${packageBuild()} `)
    expect(await server.metrics()).toContain(`build="${packageBuild()}"`)
  })

  test('promtool takes the alerts of the manual, and the server has their metrics', async () => {
    const rules = blocksOf(readPage('docs/guides/operations.md')).find(({ text }) =>
      /alert:/.test(text),
    )!.text
    const checked = await workspace.run('promtool', [
      'check',
      'rules',
      workspace.write('rules.yaml', rules),
    ])
    expect(checked).toMatchObject({ code: 0, stderr: '' })
    const metrics = await (await start('--workers=2')).metrics()
    for (const name of rules.match(/countersign_\w+/g)!) expect(metrics).toContain(`\n${name}`)
  })

  test('a dead worker is replaced, later each time, with the same policies and the newest certificate', async () => {
    const server = await start('--workers=2')
    for (const tag of [1, 2, 3, 4]) await ask(server.origin, `web:${tag}`)
    await server.metrics()
    await writeProject(folder, { bundle: null, members: { clusters }, policies: [forbids('1')] })
    mount(NEXT)
    await expect.poll(() => server.logged('tls'), SOON).toHaveLength(1)
    for (const exits of [2, 4]) {
      for (const pid of workersOf(server.child.pid)) process.kill(pid, 'SIGKILL')
      await expect.poll(() => server.logged('worker'), SOON).toHaveLength(exits)
      await expect.poll(async () => total(await server.metrics(), 'workers '), SOON).toBe(2)
    }
    expect(server.logged('worker').map((each) => each.restartMs)).toEqual([250, 250, 500, 500])
    expect((await ask(server.origin, 'web:1', NEXT.ca)).text).toContain('"allowed":true')
    const metrics = await server.metrics()
    expect([total(metrics, 'reviews_total'), total(metrics, 'worker_exits_total')]).toEqual([5, 4])
  })

  test('a worker is replaced even if the config that was found at the start is gone', async () => {
    const line = [...BUILT, 'serve', ...FILES.slice(1), '--shutdown-delay=0', '--workers=2']
    const server = await startServe(workspace, line)
    rmSync(path.join(folder, 'countersign.yaml'))
    process.kill(workersOf(server.child.pid)[0]!, 'SIGKILL')
    await expect.poll(() => server.logged('worker'), SOON).not.toEqual([])
    await expect.poll(async () => total(await server.metrics(), 'workers '), SOON).toBe(2)
    server.child.kill('SIGTERM')
    expect(await server.ended).toMatchObject({ code: 0, stderr: '' })
  })

  test('idle workers get a bundle that is published after their start, and become ready', async () => {
    let published: Buffer | undefined
    const store = createServer((_, response) =>
      response.writeHead(published ? 200 : 404).end(published),
    )
    const url = `http://127.0.0.1:${await listenLocally(store)}/b.json`
    onTestFinished(() => closeServer(store))
    const bundle = { url, onUnavailable: 'deny', refreshSeconds: 10 }
    await writeProject(folder, { bundle, members: { clusters } })
    const server = await start('--workers=2')
    const ready = async () => (await call(`${server.origin}/readyz`, { ca: TLS.ca })).status
    expect(await ready()).toBe(503)
    await writeProject(folder, { bundle, members: { clusters }, policies: [forbids('old')] })
    await workspace.run('env', [
      ...BUILT,
      'bundle',
      '--key=policies.key',
      '--out=b.json',
      '--sequence=7',
    ])
    published = readFileSync(path.join(folder, 'b.json'))
    await expect.poll(server.metrics, SOON).toContain('policy_bundle_sequence 7\n')
    expect([await ready(), await ready()]).toEqual([200, 200])
    expect((await ask(server.origin, 'web:old')).text).toContain('no old')
  })

  /** A server of two workers, whose files forbid `latest` and whose store first serves bundle 7. */
  async function startWithStore() {
    const store = { file: undefined as Buffer | undefined, isServedOnce: false }
    const http = createServer((_, response) => {
      response.writeHead(store.file ? 200 : 503).end(store.file)
      if (store.isServedOnce) store.file = undefined
    })
    const bundle = {
      url: `http://127.0.0.1:${await listenLocally(http)}/b.json`,
      refreshSeconds: 10,
    }
    onTestFinished(() => closeServer(http))
    const sign = async (sequence: number) => {
      await writeProject(folder, {
        bundle,
        members: { clusters },
        policies: [forbids(`v${sequence}`)],
      })
      const flags = ['--key=policies.key', '--out=b.json', `--sequence=${sequence}`]
      await workspace.run('env', [...BUILT, 'bundle', ...flags])
      return readFileSync(path.join(folder, 'b.json'))
    }
    const files = { 6: await sign(6), 7: await sign(7), 8: await sign(8) }
    await writeProject(folder, { bundle, members: { clusters } })
    store.file = files[7]
    const server = await start('--workers=2')
    /** Connections go to the workers in turn, so this asks each of them twice. */
    const expectAllDeny = async (tag: string) => {
      for (let turn = 0; turn < 4; turn++) {
        expect((await ask(server.origin, `web:${tag}`)).text).toContain(`no ${tag}`)
      }
    }
    return { server, store, files, expectAllDeny }
  }

  test.each([
    { name: 'is down', serves: undefined },
    { name: 'serves an older one', serves: 6 as const },
  ])('new workers go on with the last bundle while the store $name', async ({ serves }) => {
    const { server, store, files, expectAllDeny } = await startWithStore()
    store.file = serves && files[serves]
    for (const pid of workersOf(server.child.pid)) process.kill(pid, 'SIGKILL')
    await expect.poll(() => server.logged('worker'), SOON).toHaveLength(2)
    await expect.poll(async () => total(await server.metrics(), 'workers '), SOON).toBe(2)
    await expectAllDeny('v7')
  })

  test('a bundle that only one worker could fetch counts for all at once', async () => {
    const { server, store, files, expectAllDeny } = await startWithStore()
    Object.assign(store, { file: files[8], isServedOnce: true })
    await expect
      .poll(() => server.logged('policy-bundle').some(({ sequence }) => sequence === 8), SOON)
      .toBe(true)
    await expectAllDeny('v8')
  })

  test.each([
    { name: 'one worker dies', dying: 1 },
    { name: 'every worker dies', dying: 2 },
  ])('no connection is left hanging when $name', async ({ dying }) => {
    const server = await start('--workers=2')
    const port = Number(new URL(server.origin).port)
    const open = async () => {
      const socket = connect(port, '127.0.0.1').resume()
      onTestFinished(() => void socket.destroy())
      await once(
        socket.on('error', () => undefined),
        'connect',
      )
      return socket
    }
    const taken = [await open(), await open()]
    await ask(server.origin, 'web:1')
    await server.metrics()
    const pids = workersOf(server.child.pid).slice(0, dying)
    for (const pid of pids) process.kill(pid, 'SIGSTOP')
    let ended = 0
    for (let count = 0; count < 6; count++) {
      void ask(server.origin, 'web:1')
        .catch(() => undefined)
        .then(() => ended++)
    }
    // The scrape waits for the frozen workers, so the connections are being handed to them by now.
    await server.metrics()
    for (const pid of pids) process.kill(pid, 'SIGKILL')
    await expect.poll(() => ended, SOON).toBe(6)
    await expect.poll(() => taken.filter(({ closed }) => closed).length, SOON).toBe(dying)
    await expect.poll(async () => total(await server.metrics(), 'workers '), SOON).toBe(2)
    expect((await ask(server.origin, 'web:1')).text).toContain('"allowed":true')
  })

  test('while no worker lives, a connection is closed at once', async () => {
    const fail = workspace.write('fail.cjs', FAIL_REPLACEMENTS)
    const line = [`NODE_OPTIONS=--require=${fail}`, ...BUILT, 'serve', ...FILES, '--workers=2']
    const server = await startServe(workspace, line)
    for (const pid of workersOf(server.child.pid)) process.kill(pid, 'SIGKILL')
    await expect.poll(() => server.logged('worker').length, SOON).toBeGreaterThan(1)
    await expect(ask(server.origin, 'web:1')).rejects.toMatchObject({
      code: expect.stringMatching(/ECONNRESET|EPIPE/),
    })
  })

  test('a worker that gets a signal of its own leaves the connections to the other', async () => {
    const server = await start('--workers=2')
    process.kill(workersOf(server.child.pid)[0]!, 'SIGTERM')
    await expect.poll(() => server.logged('worker'), SOON).toHaveLength(1)
    for (const tag of [1, 2, 3]) expect((await ask(server.origin, `web:${tag}`)).status).toBe(200)
  })

  test('workers without file descriptors close connections, and answer again once they have some', async () => {
    const server = await start('--workers=2')
    const allow = async (count: number) => {
      for (const pid of workersOf(server.child.pid)) {
        expect(await workspace.run('prlimit', [`--pid=${pid}`, `--nofile=${count}:`])).toEqual(
          CLEAN,
        )
      }
    }
    await allow(3)
    for (const tag of [1, 2, 3]) await expect(ask(server.origin, `web:${tag}`)).rejects.toThrow()
    await allow(1024)
    expect((await ask(server.origin, 'web:1')).status).toBe(200)
    expect(server.logged('worker')).toEqual([])
  })

  test('a frozen worker holds up neither a scrape nor the end', async () => {
    const server = await start('--workers=2', '--shutdown-timeout=1')
    await server.metrics()
    process.kill(workersOf(server.child.pid)[0]!, 'SIGSTOP')
    expect(total(await server.metrics(), 'workers ')).toBe(2)
    server.child.kill('SIGTERM')
    expect((await server.ended).code).toBe(1)
  })

  test('a signal to every process, as from Ctrl-C, is a graceful end', async () => {
    const server = await start('--workers=2', '--shutdown-delay=1')
    for (const pid of [server.child.pid!, ...workersOf(server.child.pid)])
      process.kill(pid, 'SIGINT')
    expect(await server.ended).toMatchObject({ code: 0, stderr: '' })
    expect(server.logged('worker')).toEqual([])
  })

  test.each([1, 2])(
    'with %i workers, a review that outlasts the timeout is cut off',
    async (count) => {
      let calls = 0
      const registry = createServer(() => calls++)
      const host = `127.0.0.1:${await listenLocally(registry)}`
      onTestFinished(() => closeServer(registry))
      const policies = [forbids('latest', { validationConfigurations: { mutateDigest: true } })]
      const members = { clusters, registries: { allow: [host], plainHttp: [host] } }
      await writeProject(folder, { bundle: null, members, policies })
      const server = await start(`--workers=${count}`, '--shutdown-timeout=1')
      const answer = ask(server.origin, `${host}/web:1`, TLS.ca, 'mutate').catch((error) => error)
      await expect.poll(() => calls, SOON).toBeGreaterThan(0)
      server.child.kill('SIGTERM')
      expect(await answer).toMatchObject({ code: 'ECONNRESET' })
      expect((await server.ended).code).toBe(1)
      expect(server.logged('cut-off')).toMatchObject([{ reviews: 1 }])
    },
  )

  test('twelve large Pods that wait for a registry are all answered within a heap of 512 MB', async () => {
    const registry = createServer(() => undefined)
    const host = `127.0.0.1:${await listenLocally(registry)}`
    onTestFinished(() => closeServer(registry))
    const validationConfigurations = { mutateDigest: true, required: false }
    const policies = [forbids('latest', { validationConfigurations })]
    const members = { clusters, registries: { allow: [host], plainHttp: [host] } }
    await writeProject(folder, { bundle: null, members, policies })
    const heap = 'NODE_OPTIONS=--max-old-space-size=512'
    const server = await startServe(workspace, [heap, ...BUILT, 'serve', ...FILES])
    const tolerations = Array(960_000).fill({})
    const spec = { containers: [{ name: 'web', image: `${host}/web:1` }], tolerations }
    const body = review({ object: { ...pod(), spec } })
    const url = `${server.origin}/v1/prod/${TOKEN}/ivpol/mutate`
    const answers = await Promise.all(
      Array.from({ length: 12 }, () => call(url, { ca: TLS.ca }, body)),
    )
    expect(answers.map(({ status }) => status)).toEqual(Array(12).fill(200))
    expect(answers.some(({ text }) => text.includes('TOO_MANY_REVIEWS'))).toBe(true)
    const next = await ask(server.origin, `${host}/web@sha256:${'0'.repeat(64)}`)
    expect(next.text).toContain('"allowed":true')
  })

  test('large Pods that arrive at one moment do not pile up in a heap of 256 MB', async () => {
    await writeProject(folder, {
      bundle: null,
      members: { clusters },
      policies: [forbids('latest')],
    })
    const heap = 'NODE_OPTIONS=--max-old-space-size=256'
    const server = await startServe(workspace, [heap, ...BUILT, 'serve', ...FILES])
    const agent = new Agent({ keepAlive: true, ca: TLS.ca })
    onTestFinished(() => agent.destroy())
    const sendAll = (tolerations: object[]) => {
      const body = review({ object: { ...pod(), spec: { containers: [], tolerations } } })
      const url = `${server.origin}/v1/prod/${TOKEN}/ivpol/validate`
      return Promise.all(Array.from({ length: 80 }, () => call(url, { agent }, body)))
    }
    // With open connections, the paused server finds all the bodies in one turn of its event loop.
    await sendAll([])
    server.child.kill('SIGSTOP')
    const answers = sendAll(Array(100_000).fill({}))
    const countSent = () =>
      Object.values(agent.sockets)
        .flat()
        .filter((each) => each!.bytesWritten > 100_000).length
    await expect.poll(countSent, SOON).toBe(80)
    server.child.kill('SIGCONT')
    expect((await answers).map(({ status }) => status)).toEqual(Array(80).fill(200))
    await expect.poll(() => server.logged('decision').length, SOON).toBe(160)
  })

  test('workers that cannot listen end the start with one message', async () => {
    const { port } = new URL((await start()).origin)
    const args = [
      ...BUILT,
      'serve',
      ...FILES,
      '--workers=2',
      '--listen=127.0.0.1',
      `--port=${port}`,
    ]
    expect(await workspace.run('env', [`SEAL=${SEAL}`, ...args])).toEqual({
      code: 2,
      stdout: '',
      stderr: expect.stringMatching(SERVE_SAYS.portInUse(port, '--port')),
    })
  })

  test('systemd finds no error in the unit, and its command serves', async () => {
    const unit = serverFile('countersign.service')
    const file = workspace.write('unit/countersign.service', unit)
    expect(await workspace.run('systemd-analyze', ['verify', file])).toEqual(CLEAN)
    const [, words = ''] =
      /^ExecStart=\S+ countersign (.*)/m.exec(unit.replaceAll('\\\n', '')) ?? []
    const args = words.replaceAll('/etc/countersign', folder).split(/ +/)
    const server = await startServe(workspace, [...BUILT, ...args])
    expect((await ask(server.origin, 'web:latest')).text).toContain('no latest')
  })
})
