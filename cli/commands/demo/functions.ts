import { randomUUID } from 'node:crypto'
import { rmSync } from 'node:fs'
import { cp, mkdtemp, readdir } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import type { BundleName } from '#cli/common/build/compiled.ts'
import { bundleFunctions } from '#cli/common/build/functions.ts'
import { functionUrl } from '#cli/common/local/function-url.ts'
import { type LambdaProcess, patchProcess } from '#cli/common/local/lambda-process.ts'
import type { DevCertificates } from '#cli/emulators/tls.ts'
import type { LambdaHandler } from '#functions/runtimes/lambda/handler.ts'
import { startNodeServer } from '#functions/runtimes/node.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'

/** The Lambda functions of a deployment, as `countersign build` writes them. */
export interface BuiltFunctions {
  /** Starts fresh instances with empty caches. `preloaded` also imports all lazy chunks. */
  start(options?: { preloaded?: boolean }): Promise<RunningFunctions>
  remove(): void
}

/** The running functions, each with its own module state, served over TLS. */
export interface RunningFunctions {
  /** Each URL is `https://127.0.0.1:<port>`. */
  mutate: string
  validate: string
  imageReview: string
  /** Finds the log record of a request. */
  findLogRecord(uid: string): Readonly<Record<string, unknown>> | undefined
  close(): Promise<void>
}

const NAMES: readonly BundleName[] = ['lambda/mutate', 'lambda/validate', 'lambda/image-review']

/** Builds into a temporary folder. Until that is removed, `env` is set in this process. */
export async function buildFunctions(
  deployment: Deployment,
  { certificates, env }: { certificates: DevCertificates; env: NodeJS.ProcessEnv },
): Promise<BuiltFunctions> {
  const outDir = await mkdtemp(path.join(tmpdir(), 'countersign-demo-'))
  const patched = patchProcess(env)
  const remove = () => {
    patched.restore()
    rmSync(outDir, { recursive: true, force: true })
  }
  try {
    await bundleFunctions({ deployment, outDir, names: NAMES })
  } catch (thrown) {
    remove()
    throw thrown
  }
  return {
    start: ({ preloaded = false } = {}) => startFunctions(outDir, patched, certificates, preloaded),
    remove,
  }
}

async function startFunctions(
  outDir: string,
  patched: LambdaProcess,
  tls: DevCertificates,
  preloaded: boolean,
): Promise<RunningFunctions> {
  const lines: string[] = []
  const serve = async (name: BundleName) => {
    const run = <T>(work: () => T) => patched.run((line) => lines.push(line), work)
    const handler = await run(() => importHandler(path.join(outDir, name), preloaded))
    const app = functionUrl((event) => run(() => handler(event, {})))
    return startNodeServer({ app, tls, host: '127.0.0.1' })
  }
  const [mutate, validate, imageReview] = await Promise.all([
    serve('lambda/mutate'),
    serve('lambda/validate'),
    serve('lambda/image-review'),
  ])
  return {
    mutate: `https://127.0.0.1:${mutate.port}`,
    validate: `https://127.0.0.1:${validate.port}`,
    imageReview: `https://127.0.0.1:${imageReview.port}`,
    findLogRecord: (uid) =>
      lines
        .map((line): Record<string, unknown> => JSON.parse(line))
        .findLast((each) => each.uid === uid),
    close: async () => {
      await Promise.all([mutate.close(), validate.close(), imageReview.close()])
    },
  }
}

/** Imports from a copy of the folder, which bypasses Node's module cache for a cold instance. */
async function importHandler(bundle: string, preloaded: boolean): Promise<LambdaHandler> {
  const copy = `${bundle}-${randomUUID()}`
  await cp(bundle, copy, { recursive: true })
  const load = (name: string) => import(pathToFileURL(path.join(copy, name)).href)
  const loaded: { handler: LambdaHandler } = await load('index.mjs')
  if (preloaded)
    await Promise.all((await readdir(copy)).filter((name) => name.endsWith('.mjs')).map(load))
  return loaded.handler
}
