// An AWS account for `countersign deploy --target terraform` or `aws`, which can run in this process.
import { mkdirSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { CALLER, type FakeBuild, FakeLambda, REGION } from './service.ts'
import { FakeTools, type ToolCall } from './tools.ts'

/** The variables that the tools read. */
const VARIABLES = ['OUTPUTS_FILE', 'SERVING_VERSIONS', 'CHECKED_VERSIONS', 'PACKAGED_AT'].map(
  (name) => `COUNTERSIGN_${name}`,
)

/**
 * A tool hands its call to this process, and prints the response. The
 * shell's own TCP saves the start of Node, which would take longer than all the rest of a deployment.
 */
const renderTool = (port: number) => `#!/bin/bash
exec 3<> /dev/tcp/127.0.0.1/${port}
LC_ALL=C
printf -v body '%s\\n' "$PWD" ${VARIABLES.map((name) => `"$${name}"`).join(' ')} "\${0##*/}" "$@"
printf 'POST /tool HTTP/1.0\\r\\ncontent-length: %d\\r\\n\\r\\n%s' \${#body} "$body" >&3
read -r _ status _ <&3
while read -r header <&3 && [ "$header" != $'\\r' ]; do :; done
IFS= read -r -d '' output <&3
[ "$status" = 200 ] || { printf '%s\\n' "$output" >&2; exit 1; }
printf %s "$output"
`

export type LambdaAccount = Awaited<ReturnType<typeof startLambdaAccount>>

/** `build` plays `countersign build` for the project in a folder. */
export async function startLambdaAccount(build: (folder: string) => Promise<FakeBuild>) {
  const lambda = new FakeLambda()
  const tools = new FakeTools(lambda, build)

  async function runTool(body: string): Promise<string> {
    const [folder = '', ...lines] = body.replace(/\n$/, '').split('\n')
    const env = Object.fromEntries(VARIABLES.map((name) => [name, lines.shift()]))
    const call = { command: lines.slice(0, 2).join(' '), args: lines.slice(2), folder, env }
    account.toolCalls.push(call)
    await account.beforeTool?.(call)
    const output = await tools.run(call)
    await account.afterTool?.(call)
    return output
  }

  async function serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = await text(request)
    if (request.url === '/tool') return void response.end(await runTool(body))
    const { status, json, error } = await lambda.answer(request, body)
    const headers = { 'content-type': 'application/json', 'x-amzn-errortype': error ?? [] }
    response.writeHead(status, headers).end(JSON.stringify(json))
  }

  const server = createServer((request, response) => {
    serve(request, response).catch((error: Error) => response.writeHead(400).end(error.message))
  })
  const port = await listenLocally(server)
  type ToolHook = ((call: ToolCall) => unknown) | undefined
  const account = {
    lambda,
    tools,
    toolCalls: [] as ToolCall[],
    /** These run around each tool. They may wait, or change the account. If one throws, the tool fails. */
    beforeTool: undefined as ToolHook,
    afterTool: undefined as ToolHook,
    /** A call that fails is sent three times, which takes a quarter of a second. */
    env: {
      AWS_ENDPOINT_URL_LAMBDA: `http://127.0.0.1:${port}`,
      AWS_ACCESS_KEY_ID: CALLER.accessKeyId,
      AWS_SECRET_ACCESS_KEY: CALLER.secretAccessKey,
      AWS_REGION: REGION,
      AWS_MAX_ATTEMPTS: '3',
    },
    /** Puts npm, tofu, cdk and osls into a folder of the PATH. */
    install(bin: string): void {
      mkdirSync(bin, { recursive: true })
      for (const name of ['npm', 'tofu', 'cdk', 'osls'])
        writeFileSync(path.join(bin, name), renderTool(port), { mode: 0o700 })
    },
    close: () => closeServer(server),
  }
  return account
}
