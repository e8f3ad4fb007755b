import { rmSync } from 'node:fs'
import { cp, mkdtemp, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { runInNewContext } from 'node:vm'
import { formatWithIndex } from '#cli/common/build/embed.ts'
import { badInput } from '#cli/common/errors.ts'
import { functionUrl } from '#cli/common/local/function-url.ts'
import { patchProcess } from '#cli/common/local/lambda-process.ts'
import { readTextIfThere } from '#cli/files/read.ts'
import { overrideFetch } from '#functions/adapters/network-node.ts'
import type { App } from '#functions/middleware/http.ts'
import type { LambdaHandler } from '#functions/runtimes/lambda/handler.ts'
import type { Phase } from '#shared/admission/response.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { parseDeployment } from '#shared/deployment/embedded.ts'
import type { FetchPort } from '#shared/ports.ts'

export type PhaseApps = Record<Phase, App> & { close(): void }

const ENTRY = 'index.mjs'

/** The lock file of a bundle starts with the version that has built it. */
const BUILT_BY = /"version": "(\d+)\.(\d+)\./

/** Bundles before 0.10.0 may misread the deployment, or call the network past `--registry`. */
const OLDEST_MINOR = 10

/** The config and policies that the bundles in a folder were built with. Throws `CONFIG_INVALID`. */
export async function loadBuiltDeployment(folder: string): Promise<Deployment> {
  const mutate = await readEntry(folder, 'mutate')
  const validate = await readEntry(folder, 'validate')
  await refuseTooOld(folder)
  if (mutate.literal !== validate.literal)
    throw badInput(`--bundles ${folder}: mutate and validate are from different builds`)
  // The literal has JavaScript's escapes, and comes from code that is about to be run anyway.
  return parseDeployment(String(runInNewContext(mutate.literal)))
}

async function refuseTooOld(folder: string): Promise<void> {
  const lock = await readTextIfThere(path.join(folder, 'lambda', 'validate', 'package-lock.json'))
  const [, major, minor] = BUILT_BY.exec(lock ?? '') ?? []
  if (Number(major) > 0 || Number(minor) >= OLDEST_MINOR) return
  throw badInput(`--bundles ${folder}: these functions are too old; run countersign build again`)
}

/** The code of an entry, split around the string literal that holds its deployment. */
async function readEntry(folder: string, phase: Phase) {
  const file = path.join(folder, 'lambda', phase, ENTRY)
  const code = (await readTextIfThere(file)) ?? ''
  const start = code.search(/['"`]\{\\?"config\\?":/)
  let end = start + 1
  while (end < code.length && code[end] !== code[start]) end += code[end] === '\\' ? 2 : 1
  if (start < 0 || end >= code.length)
    throw badInput(
      `--bundles: no function bundle at ${file}; name the --out folder of countersign build`,
    )
  return {
    before: code.slice(0, start),
    literal: code.slice(start, end + 1),
    after: code.slice(end + 1),
  }
}

/**
 * Runs copies of the Lambda bundles with `deployment` in place of their own. They take their
 * variables and their `fetch` from the process, so both are replaced until `close`.
 */
export async function startBundles(
  folder: string,
  deployment: Deployment,
  ports: { env: NodeJS.ProcessEnv; fetch: FetchPort },
): Promise<PhaseApps> {
  const copies = await mkdtemp(path.join(tmpdir(), 'countersign-simulate-'))
  const patched = patchProcess(ports.env)
  const quietly = <T>(work: () => T) => patched.run(() => undefined, work)
  overrideFetch(ports.fetch)
  const close = () => {
    overrideFetch(undefined)
    patched.restore()
    rmSync(copies, { recursive: true, force: true })
  }
  const start = async (phase: Phase) => {
    const { before, after } = await readEntry(folder, phase)
    const entry = path.join(copies, phase, ENTRY)
    // If a link were copied, the next line would overwrite the real bundle through it.
    await cp(path.join(folder, 'lambda', phase), path.dirname(entry), {
      recursive: true,
      dereference: true,
    })
    await writeFile(entry, before + JSON.stringify(await formatWithIndex(deployment)) + after)
    const { handler }: { handler: LambdaHandler } = await quietly(
      () => import(pathToFileURL(entry).href),
    )
    return functionUrl((event) => quietly(() => handler(event, {})))
  }
  try {
    return { mutate: await start('mutate'), validate: await start('validate'), close }
  } catch (thrown) {
    close()
    throw thrown
  }
}
