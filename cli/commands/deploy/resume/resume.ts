import { rm } from 'node:fs/promises'
import path from 'node:path'
import { refuseInterrupted } from '#cli/common/errors.ts'
import { quoteForShell } from '#cli/common/output/shell.ts'
import { writeWhole } from '#cli/files/write.ts'
import type { Job } from '../job.ts'
import {
  findBeside,
  hasInModule,
  type Instance,
  parseState,
  selectOwn,
  toAddress,
} from '../terraform-state.ts'
import { planCreated, SILENT } from '../terraform-tool.ts'
import { listMissing, type Missing } from './missing.ts'

type Import = Pick<Missing, 'address' | 'id'>

/** What `resume` has found in the state. */
export interface Resumed {
  /** The instances of our modules. */
  state: Instance[]
  /** Whether an earlier apply has stopped before its end. */
  wasUnfinished: boolean
  /** What the next apply has to import. */
  imports: Import[]
}

/** It is beside main.tf during one apply. */
const IMPORTS_FILE = 'countersign-imports.tf.json'

const FUNCTION = 'aws_lambda_function.this'

/** By resource with `prevent_destroy`: what the module creates only once that resource is complete. */
const NEXT_RESOURCE: Record<string, string> = {
  'aws_kms_key.this': 'aws_kms_alias.this',
  'aws_kms_alias.this': FUNCTION,
  'aws_lambda_function_url.this': 'aws_lambda_permission.url',
  'aws_apigatewayv2_domain_name.this': 'aws_apigatewayv2_api_mapping.this',
}

/**
 * Looks at what a failed apply has left, and prepares the next apply to finish the deployment. It
 * changes nothing in AWS. Returns undefined if the state cannot be read, which a later step reports.
 */
export async function resume(job: Job, program: string): Promise<Resumed | undefined> {
  // A deployment that was killed may have left it.
  await rm(path.join(job.folder, IMPORTS_FILE), { force: true })
  const state = await job.tools
    .runQuietly(program, ['state', 'pull'], SILENT)
    .then((text) => selectOwn(parseState(text)))
    .catch(() => refuseInterrupted(job.io.signal))
  if (!state) return undefined
  await untaintHalfMade(job, program, state)
  const missing = listMissing(job.io, state)
  const imports = await findUnrecorded(job, program, missing)
  const lacksFunctions = state.some((each) => !hasInModule(state, each, FUNCTION))
  return { state, imports, wasUnfinished: lacksFunctions || missing.length > 0 }
}

/**
 * The tool taints a resource whose creation fails halfway, and `prevent_destroy` then refuses every
 * plan. Once it is untainted, the apply reads it, and corrects or adds whatever it lacks.
 */
async function untaintHalfMade({ io, tools }: Job, program: string, state: readonly Instance[]) {
  for (const instance of state) {
    const next = NEXT_RESOURCE[instance.resource]
    if (!instance.isTainted || next === undefined) continue
    const address = toAddress(instance)
    const wasComplete =
      next === FUNCTION ? hasInModule(state, instance, next) : findBeside(state, instance, next)
    if (wasComplete) {
      io.err(
        `warning: ${address} is tainted, but it may be in use, so the plan will refuse to replace it. To keep it, run \`${program} untaint ${quoteForShell(address)}\`. To replace it, see docs/guides/terraform.md#give-up-a-url-or-a-key\n`,
      )
      continue
    }
    await tools.runQuietly(program, ['untaint', address])
    io.err(`note: untainted ${address}, so that this deployment finishes what a failed one began\n`)
  }
}

/** If AWS's response is lost, the state lacks a resource that AWS refuses to create again. */
async function findUnrecorded(job: Job, program: string, missing: readonly Missing[]) {
  const { io } = job
  const warn = (why: string, { address, id }: Import) => {
    refuseInterrupted(io.signal)
    io.err(
      `warning: ${why}. If the apply fails because ${id} exists, add an \`import\` block with \`to = ${address}\` and \`id = "${id}"\` to main.tf, and deploy again\n`,
    )
  }
  const found: Import[] = []
  for (const each of missing) {
    const id = await each.find().catch((thrown: Error) => warn(thrown.message, each))
    if (typeof id === 'string') found.push({ address: each.address, id })
  }
  if (found.length === 0) return []
  // What the user has removed from the state in order to give it up must stay out.
  const created = await planCreated(job, program)
  if (created === undefined)
    for (const each of found) warn(`the state lacks ${each.address}, and the plan has failed`, each)
  return found.filter(({ address }) => created?.includes(address))
}

/**
 * Runs an apply that also imports these resources. The command `import` would not do, because it
 * fails while other resources of the module are still missing.
 */
export async function withImports(
  { io, folder }: Job,
  imports: readonly Import[],
  apply: () => Promise<void>,
): Promise<void> {
  if (imports.length === 0) return apply()
  const file = path.join(folder, IMPORTS_FILE)
  const blocks = imports.map(({ address, id }) => ({ to: address, id }))
  await writeWhole([{ file, content: JSON.stringify({ import: blocks }) }])
  for (const { address } of imports)
    io.err(`note: the plan imports ${address}, which exists in AWS but is not in the state\n`)
  await apply().finally(() => rm(file, { force: true }))
}
