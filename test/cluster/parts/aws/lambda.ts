import { createHash } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import path from 'node:path'
import { closeServer, listenLocally, readRequestBody } from '#cli/http/loopback.ts'
import { type Lambda, type LambdaOptions, startLambda } from '#test/contract/runtimes/lambda.ts'
import { node24 } from '#test/contract/runtimes/node24.ts'
import type { Functions } from '../functions.ts'
import { succeeded, type Workspace } from '../workspace.ts'
import type { Account } from './account.ts'
import { type Faults, openLambdaRules } from './lambda-rules.ts'
import type { AwsProxy } from './proxy.ts'

const FUNCTIONS = '/2015-03-31/functions'

export interface Options {
  account: Account
  proxy: AwsProxy
  /** Where the clusters call the aliases. */
  functions: Functions
  /** Further settings of every instance. */
  settings?: Partial<LambdaOptions>
  faults?: Faults | undefined
}

/**
 * moto runs no code. This stands in front of its Lambda and its IAM: it runs an invoked version on Node 24, gives
 * `functions` the version that an alias moves to, and gives the proxy each policy that a role gets.
 * It refuses what Lambda would refuse. Returns the variables that lead a tool here.
 */
export async function runLambdas(
  workspace: Workspace,
  { account, proxy, functions, settings, faults }: Options,
): Promise<Record<string, string>> {
  const root = path.join(workspace.folder, 'versions')
  /** By role: the function that has it. */
  const callers = new Map<string, string>()
  const invoked = new Map<string, Promise<Lambda>>()
  const applyRules = openLambdaRules(account, faults)
  let unpacked = 0
  mkdirSync(root)
  const toZip = (sha256: string) => path.join(root, `${encodeURIComponent(sha256)}.zip`)

  async function unpack(name: string, version: string) {
    const { CodeSha256, Environment, Timeout, Role } = JSON.parse(
      await account.send('lambda', `${FUNCTIONS}/${name}?Qualifier=${version}`),
    ).Configuration
    const kind = /(mutate|validate|image-review|controller)$/.exec(name)![0]
    const folder = path.join(root, `${unpacked++}`)
    mkdirSync(folder)
    succeeded(await workspace.run('unzip', ['-q', toZip(CodeSha256), '-d', `${folder}/${kind}`]))
    callers.set(Role.split('/').at(-1), kind)
    const login = proxy.assumeRole(kind, await account.readRole(Role))
    const env = { ...Environment.Variables, ...login, ...settings?.env }
    const node = await node24()
    return { folder, kind, options: { node, timeoutMs: Timeout * 1000, ...settings, env } }
  }

  async function start(name: string, version: string): Promise<Lambda> {
    const { folder, kind, options } = await unpack(name, version)
    const entry = `${folder}/${kind}/index.mjs`
    const lambda = await startLambda({ entry, frontDoor: 'function-url', ...options })
    workspace.onClose(lambda.close)
    return lambda
  }

  async function invoke(arn: string, event: unknown): Promise<unknown> {
    const [name = '', version = ''] = arn.split(':').slice(6)
    if (!invoked.has(arn)) invoked.set(arn, start(name, version))
    const outcome = await (await invoked.get(arn)!).invoke(event)
    return outcome.status === 'result' ? outcome.result : { errorMessage: outcome.reason }
  }

  /** Does what AWS would do after it has accepted a call. */
  async function follow(target: string, method: string, body: string): Promise<void> {
    if (method === 'GET' || body === '') return
    if (!target.startsWith(FUNCTIONS)) {
      const form = new URLSearchParams(body)
      const role = form.get('RoleName') ?? ''
      if (form.get('Action') === 'PutRolePolicy' && callers.has(role))
        proxy.assumeRole(callers.get(role)!, await account.readRole(role))
      return
    }
    const { ZipFile, Code, FunctionVersion } = JSON.parse(body)
    const zip = Buffer.from(ZipFile ?? Code?.ZipFile ?? '', 'base64')
    if (zip.length > 0) writeFileSync(toZip(createHash('sha256').update(zip).digest('base64')), zip)
    const name = /([\w-]+)\/aliases/.exec(target)?.[1]
    if (name === undefined) return
    const { folder, kind, options } = await unpack(name, FunctionVersion)
    await functions.deploy(folder, { [kind]: options })
  }

  async function serve(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    const { method = 'GET', url = '' } = incoming
    const body = (await readRequestBody(incoming)).toString()
    const target = decodeURIComponent(url)
    const arn = /^\/[\d-]+\/functions\/(.+)\/invocations/.exec(target)?.[1]
    if (arn !== undefined) {
      outgoing.end(JSON.stringify(await invoke(arn, JSON.parse(body))))
      return
    }
    const { authorization = '', 'content-type': type = 'application/json' } = incoming.headers
    const operation = incoming.headers['x-amz-target']?.toString()
    const headers = {
      authorization,
      'content-type': type,
      ...(operation && { 'x-amz-target': operation }),
    }
    const response = await applyRules({ method, target, operation, body }, () =>
      fetch(account.moto + url, { method, headers, body: body || null }),
    )
    const text = await response.text()
    if (response.ok) await follow(target, method, body)
    const passed = [...response.headers].filter(([name]) => /^(content-type|x-amzn-)/.test(name))
    outgoing.writeHead(response.status, Object.fromEntries(passed)).end(text)
  }

  const server = createServer((incoming, outgoing) => {
    serve(incoming, outgoing).catch((error: Error) => {
      console.error(incoming.url, error)
      outgoing.writeHead(400).end()
    })
  })
  workspace.onClose(() => closeServer(server))
  const url = `http://127.0.0.1:${await listenLocally(server)}`
  return { AWS_ENDPOINT_URL_LAMBDA: url, AWS_ENDPOINT_URL_IAM: url }
}
