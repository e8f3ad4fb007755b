import { createHash } from 'node:crypto'
import { rm } from 'node:fs/promises'
import path from 'node:path'
import { SERVING_FILE } from '#cli/common/build/requirements/types.ts'
import { CommandError } from '#cli/common/errors.ts'
import { ENDPOINT } from '#cli/config/schema/endpoint.ts'
import { readBytesIfThere } from '#cli/files/read.ts'
import { writeWhole } from '#cli/files/write.ts'
import type { Deployed, Job } from './job.ts'
import { createConflictError } from './lambda/aliases.ts'
import { deployToLambda, refuseUnchecked } from './lambda/deploy.ts'
import { type AtVersion, parseArn } from './lambda/functions.ts'
import type { LambdaTemplate, Promotion } from './lambda/template.ts'
import { nameLeftKeys } from './resume/keys.ts'
import { type Resumed, resume, withImports } from './resume/resume.ts'
import {
  type Instance,
  listModuleFunctions,
  type ModuleFunction,
  parseState,
} from './terraform-state.ts'
import { chooseProgram, hasSavedPlan, planReserved, runApply, runInit } from './terraform-tool.ts'

/** Builds, and applies main.tf. The endpoint is its output `endpoint`. */
export async function deployTerraform(job: Job): Promise<Deployed> {
  const program = await chooseProgram(job)
  if (hasSavedPlan(job.args)) refuseUnchecked(job, 'a saved plan', `${program} apply PLAN`)
  return deployToLambda(job, new TerraformModule(job, program))
}

class TerraformModule implements LambdaTemplate<ModuleFunction> {
  readonly target = 'terraform'
  readonly plainCommand: string
  readonly #job: Job
  readonly #program: string
  /** The path of serving.json in each build folder that the Terraform state refers to. */
  readonly #servingFiles = new Set<string>()
  #resumed: Resumed | undefined

  constructor(job: Job, program: string) {
    this.#job = job
    this.#program = program
    this.plainCommand = `${program} apply`
  }

  async prepare(): Promise<void> {
    if (this.#job.isRepeat) return
    await runInit(this.#job, this.#program)
    // Any change of the state would make a saved plan stale.
    if (!hasSavedPlan(this.#job.args)) this.#resumed = await resume(this.#job, this.#program)
  }

  async listFunctions(options = { cleansUp: false }): Promise<ModuleFunction[]> {
    return this.#noteFunctions(await this.#readState(options))
  }

  async #readState(options = { cleansUp: false }): Promise<Instance[]> {
    return parseState(await this.#job.tools.read(this.#program, ['state', 'pull'], options))
  }

  #noteFunctions(state: readonly Instance[]): ModuleFunction[] {
    const functions = listModuleFunctions(state)
    for (const { zip } of functions)
      this.#servingFiles.add(path.resolve(this.#job.folder, zip, '..', SERVING_FILE))
    return functions
  }

  /**
   * Terraform releases its lock after the apply, so another apply may have written the state since.
   * The hashes of the code are compared with our own zip files to detect that.
   */
  async listPublished(): Promise<ModuleFunction[]> {
    const state = await this.#readState()
    if (this.#resumed !== undefined) await nameLeftKeys(this.#job.io, this.#resumed, state)
    const functions = this.#noteFunctions(state)
    for (const { zip, codeHash, arn } of functions) {
      const own = await readBytesIfThere(path.resolve(this.#job.folder, zip))
      if (own === undefined || codeHash === undefined) continue
      if (createHash('sha256').update(own).digest('base64') !== codeHash)
        throw createConflictError(`replaced the code of ${parseArn(arn).name}`)
    }
    return functions
  }

  readReserved(region: string): Promise<number | undefined> {
    return planReserved(this.#job, this.#program, region)
  }

  /** The module's serving.tf reads these files. */
  async hold(serving: readonly AtVersion<ModuleFunction>[]): Promise<void> {
    const entries = serving.map(({ arn, version, statements }) => {
      const { region, name } = parseArn(arn)
      return [`${region}/${name}`, { version, statements }]
    })
    const content = JSON.stringify(Object.fromEntries(entries))
    await writeWhole([...this.#servingFiles].map((file) => ({ file, content })))
  }

  async release(): Promise<void> {
    for (const file of this.#servingFiles) await rm(file, { force: true })
  }

  async apply(kept: readonly AtVersion<ModuleFunction>[]): Promise<void> {
    await (kept.length > 0 ? this.hold(kept) : this.release())
    const imports = this.#resumed?.imports.splice(0) ?? []
    await withImports(this.#job, imports, () => runApply(this.#job, this.#program))
  }

  /**
   * Moves the aliases through Lambda's API. An apply would remove the previous version's
   * permissions before it moved the aliases, while that version still serves.
   */
  async promote({ checked, moveAliases }: Promotion<ModuleFunction>): Promise<void> {
    const { io } = this.#job
    // If somebody else has applied since, the roles may no longer have the permissions that were
    // checked.
    if (!(await this.#isLastApplied(checked)))
      throw createConflictError('published another version, or changed its permissions,')
    await moveAliases()
    if (!checked.some(({ statements }) => statements.some(({ Sid }) => Sid?.startsWith('Serving'))))
      return
    // If another deployment has applied since, one more apply would remove its permissions. That
    // deployment removes the previous version's permissions itself.
    if (!(await this.#isLastApplied(checked))) return
    io.out(
      'The aliases have moved. One more apply removes the permissions of the previous version.\n',
    )
    // The aliases stay held, so that this apply gives no traffic to anything that has changed since.
    await this.apply(checked.map((each) => ({ ...each, statements: [] }))).catch((cause: Error) => {
      throw new CommandError(
        `${cause.message}. The new version has the traffic, but its roles may still have the permissions of the previous version. Deploy again to remove them`,
        { cause },
      )
    })
  }

  async #isLastApplied(checked: readonly ModuleFunction[]): Promise<boolean> {
    const describe = (functions: readonly ModuleFunction[]) =>
      JSON.stringify(functions.map(({ arn, latest, statements }) => [arn, latest, statements]))
    return describe(await this.listFunctions()) === describe(checked)
  }

  async readEndpoint(): Promise<Deployed['endpoint']> {
    const text = await this.#job.tools.read(this.#program, ['output', '-json'], { cleansUp: true })
    return ENDPOINT.safeParse(JSON.parse(text).endpoint?.value).data
  }
}
