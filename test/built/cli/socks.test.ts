import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { coldRun } from '#cli/commands/build/cold-start.ts'
import { bundleFunctions } from '#cli/common/build/functions.ts'
import { KEY } from '#test/cli/commands/bundle-project.ts'
import { signedPolicy, trusting } from '#test/cluster/parts/policies.ts'
import { CLI } from '#test/cluster/parts/programs.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { deploymentOf, ENV, TOKEN } from '#test/contract/deploy.ts'
import { pod, review } from '#test/fakes/review.ts'

const IMAGE = `registry.test/app@sha256:${'a'.repeat(64)}`

type Call = (workspace: Workspace, env: Record<string, string>) => Promise<unknown>

const verify: Call = (workspace, env) => {
  const args = [CLI, 'verify', IMAGE, `--key=${workspace.write('key.pub', KEY.pem)}`]
  return workspace.run(process.execPath, args, { env })
}

const validate: Call = async ({ folder }, env) => {
  const policy = signedPolicy('signed', { attestors: trusting({ data: KEY.pem }) })
  const deployment = await deploymentOf([policy], { registries: { allow: ['registry.test'] } })
  const [built] = await bundleFunctions({ deployment, outDir: folder, names: ['lambda/validate'] })
  const event = {
    version: '2.0',
    rawPath: `/v1/prod/${TOKEN}/ivpol/validate`,
    headers: { 'content-type': 'application/json' },
    requestContext: { http: { method: 'POST' } },
    body: JSON.stringify(review({ object: pod(IMAGE) })),
  }
  return coldRun({ entry: built!.entry, event: event as never, env: { ...ENV, ...env } })
}

// The library for SOCKS is CommonJS, which a bundle loads in another way than the sources do.
test.each([
  ['the command', verify],
  ['a Lambda function', validate],
])('%s asks a SOCKS proxy for the registry', async (_, callRegistry) => {
  const heard: string[] = []
  const socks = createServer(async (socket) => {
    await once(socket, 'data')
    socket.write(Uint8Array.from([5, 0]))
    heard.push(String(await once(socket, 'data')))
    socket.destroy()
  }).listen(0, '127.0.0.1')
  const workspace = new Workspace()
  onTestFinished(() => workspace.close().then(() => void socks.close()))
  await once(socks, 'listening')
  const HTTPS_PROXY = `socks5://127.0.0.1:${(socks.address() as AddressInfo).port}`
  const ended = await callRegistry(workspace, { HTTPS_PROXY })
  expect(heard.join(), JSON.stringify(ended)).toContain('registry.test')
})
