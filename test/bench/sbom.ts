/**
 * Peak memory of built functions that read large SBOMs, on Linux:
 * `node test/bench/sbom.ts lambda:20 worker:6,6`
 * Each argument is a runtime and the megabytes of the SBOMs of one Pod's images. `replicas:30x20`
 * sends 30 Pods of one image with 20 MB to `serve` at once, and `images:30x20` Pods of 30 images.
 */
import { spawn } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { localSigner } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { attest } from '#cli/emulators/publish/sign.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { ATTESTED, admit, postTo, writeProject } from '#test/clients/parts/judges.ts'
import { sbomOf } from '#test/clients/parts/sbom.ts'
import { freePort } from '#test/cluster/parts/ports.ts'
import { CLI } from '#test/cluster/parts/programs.ts'
import { succeeded, Workspace } from '#test/cluster/parts/workspace.ts'
import { startLambda } from '#test/contract/runtimes/lambda.ts'
import { startWorker } from '#test/contract/runtimes/workerd.ts'

const env = { SEAL: Buffer.alloc(32, 7).toString('base64') }
const workspace = new Workspace()
const registry = await startRegistry()
const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
const cosign = { key: { data: publicKey.export({ type: 'spki', format: 'pem' }) } }
writeProject(workspace, [registry.host], {
  sbom: {
    cosign,
    type: 'spdx',
    expressions: [ATTESTED, 'extractPayload(i, attestations.a).predicate.packages.size() > 0'],
  },
})
succeeded(
  await workspace.run(process.execPath, [CLI, 'build', '--config=countersign.yaml', '--out=built']),
)
const entry = (name: string) => path.join(workspace.folder, 'built', name, 'index.mjs')

let images = 0
async function push(megabytes: number): Promise<string> {
  const target = { url: registry.url, repository: `sbom/${++images}` }
  const descriptor = await pushImage(target, { text: `${images}` })
  const predicate = JSON.parse(sbomOf(megabytes * 1e6))
  const attested = {
    predicateType: 'https://spdx.dev/Document',
    predicate,
    layout: 'dsse',
  } as const
  await attest(target, { descriptor, reference: '' }, localSigner(privateKey), attested)
  return `${registry.host}/${target.repository}@${descriptor.digest}`
}

async function start(runtime: string) {
  if (runtime === 'worker') return [await startWorker(entry('worker'), env)]
  const options = { env, frontDoor: 'http-api', timeoutMs: 35_000 } as const
  const phases = ['mutate', 'validate'].map((phase) =>
    startLambda({ entry: entry(`lambda/${phase}`), ...options }),
  )
  return Promise.all(phases)
}

/** The highest resident size of any of the functions' processes so far, MB. */
function peak(): number {
  const read = (pid: unknown, file: string) => readFileSync(`/proc/${pid}/${file}`, 'utf8')
  const children = read(process.pid, `task/${process.pid}/children`).trim().split(' ')
  const functions = children.filter((pid) => /workerd|lambda-runtime/.test(read(pid, 'cmdline')))
  const sizes = functions.map((pid) => Number(/VmHWM:\s+(\d+)/.exec(read(pid, 'status'))?.[1]))
  return Math.round((Math.max(...sizes) * 1024) / 1e6)
}

/** Sends Pods at once to a server with the heap that the manual gives to 1 GiB. */
async function sendTogether(pods: readonly string[]): Promise<string> {
  const port = await freePort()
  const url = `http://127.0.0.1:${port}`
  const args = [CLI, 'serve', '--behind-proxy', '--listen=127.0.0.1', `--port=${port}`]
  const server = spawn(process.execPath, ['--max-old-space-size=512', ...args], {
    cwd: workspace.folder,
    env,
    stdio: 'ignore',
  })
  const isReady = () =>
    fetch(`${url}/readyz`).then(
      ({ ok }) => ok,
      () => false,
    )
  while (server.exitCode === null && !(await isReady())) await sleep(100)
  let megabytes = 0
  const look = () => {
    const status =
      server.signalCode === null ? readFileSync(`/proc/${server.pid}/status`, 'utf8') : ''
    megabytes = Math.max(megabytes, (Number(/VmHWM:\s+(\d+)/.exec(status)?.[1] ?? 0) * 1024) / 1e6)
  }
  const [timer, began, post] = [setInterval(look, 50), performance.now(), postTo(() => url)]
  const answers = await Promise.allSettled(pods.map((image) => admit(post, image)))
  clearInterval(timer)
  look()
  server.kill('SIGKILL')
  const said = answers.map((each) =>
    each.status === 'rejected' ? 'no answer' : each.value.allowed ? '' : each.value.said,
  )
  const seconds = ((performance.now() - began) / 1000).toFixed(1)
  const admitted = said.filter((each) => each === '').length
  return `${seconds} s, peak ${Math.round(megabytes)} MB, ${admitted} admitted  ${said.find(Boolean) ?? ''}`
}

for (const argument of process.argv.slice(2)) {
  const [runtime = '', sizes = ''] = argument.split(':')
  if (runtime === 'replicas' || runtime === 'images') {
    const [count = 0, size = 0] = sizes.split('x').map(Number)
    const pods: string[] = []
    while (pods.length < count) pods.push((runtime === 'replicas' && pods[0]) || (await push(size)))
    console.log(`${argument}  ${await sendTogether(pods)}`)
    continue
  }
  const functions = await start(runtime)
  const post = postTo((phase) => functions.at(phase === 'mutate' ? 0 : -1)!.url)
  await admit(post, await push(0))
  const [pod, idle] = [
    await Promise.all(sizes.split(',').map((size) => push(Number(size)))),
    peak(),
  ]
  const began = performance.now()
  const { allowed, said } = await admit(post, ...pod)
  const seconds = ((performance.now() - began) / 1000).toFixed(1)
  console.log(
    `${argument}  ${seconds} s, peak ${peak()} MB, ${peak() - idle} MB above idle  ${allowed ? '' : said}`,
  )
  await Promise.all(functions.map((each) => each.close()))
}
await Promise.all([registry.close(), workspace.close()])
