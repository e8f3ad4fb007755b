import { rm } from 'node:fs/promises'
import path from 'node:path'
import { REQUIREMENTS_FILE } from '#cli/common/build/requirements/types.ts'
import { refuseInterrupted } from '#cli/common/errors.ts'
import type { Job } from '../job.ts'
import type { NewVersion, Rollout, Version } from '../rollout.ts'
import {
  createConflictError,
  describeRoutes,
  readAliases,
  refuseMoved,
  refuseSplitCalls,
  waitForAliases,
} from './aliases.ts'
import { LambdaApi } from './api.ts'
import { type AtVersion, LATEST, type LambdaFunction } from './functions.ts'
import { adviseOnMemory } from './memory.ts'
import { moveAliases } from './move.ts'
import { checkQuota } from './quota.ts'
import { describeReplaced } from './replaced.ts'
import type { LambdaTemplate } from './template.ts'
import { toVersion } from './version.ts'

/** IAM takes a few seconds to apply a changed policy. Milliseconds. */
export const IAM_DELAY_MS = 10_000

/** Publishes new versions, which direct invocations can check before the aliases move. */
export class LambdaRollout<Listed extends LambdaFunction> implements Rollout {
  /** True once the tool has run to its end. */
  isApplied = false
  /** Why the new version got traffic before its check, although the serving one was to keep it. */
  bypass: string | undefined

  readonly #job: Job
  readonly #template: LambdaTemplate<Listed>
  readonly #api: LambdaApi
  readonly #mustPassCheck: boolean
  /** The functions as the tool has last listed them. */
  #functions: Listed[] | undefined
  #serving: AtVersion<Listed>[] | undefined
  #kept: AtVersion<Listed>[] = []
  /**
   * Whether a plain `tofu apply` or `osls deploy` could give the unchecked build traffic:
   * - `open`: it could.
   * - `held`: it cannot, because of `template.hold`.
   * - `settled`: there is no need to prevent it, for example because the build has passed.
   */
  #build: 'open' | 'held' | 'settled'

  constructor(job: Job, template: LambdaTemplate<Listed>) {
    this.#job = job
    this.#template = template
    this.#api = new LambdaApi(job.io, template.profile)
    this.#mustPassCheck = job.config.deployCheck !== 'warn'
    this.#build = this.#mustPassCheck ? 'open' : 'settled'
  }

  /** The ARN of one of the functions, once they are listed. */
  getArn(): string | undefined {
    return this.#functions?.[0]?.arn
  }

  async findServing(): Promise<Version | undefined> {
    this.#functions = await this.#template.listFunctions()
    let routes = await readAliases(this.#api, this.#functions)
    if (this.#mustPassCheck) {
      // The check compares with one serving version, and can keep only one serving.
      refuseSplitCalls(routes)
      routes = await waitForAliases(this.#job.io, this.#api, this.#functions)
      // The hold is written now, so that a plain deploy cannot give the unchecked build traffic
      // even if this process is killed.
      if (routes.length > 0) await this.#template.hold(routes)
      this.#build = routes.length > 0 ? 'held' : 'settled'
    }
    this.#serving = routes
    return routes.length === 0 ? undefined : toVersion(this.#api, routes)
  }

  async readServing(): Promise<string | undefined> {
    const functions = this.#functions?.length
      ? this.#functions
      : await this.#template.listFunctions({ cleansUp: true })
    return describeRoutes(await readAliases(this.#api, functions)) || undefined
  }

  async deploy(keepsServing: boolean): Promise<void> {
    await checkQuota(this.#job, this.#template, this.#functions)
    const serving =
      this.#mustPassCheck && this.#serving ? await this.#confirmServing(this.#serving) : []
    const hasAliases = serving.every(({ alias }) => alias !== undefined)
    if (keepsServing && !hasAliases) {
      this.#job.io.err(
        'warning: the functions have no alias, so the new version gets traffic before it is checked (docs/guides/aws.md#keep-the-urls)\n',
      )
    }
    this.#kept = keepsServing && hasAliases ? serving : []
    try {
      await this.#template.apply(this.#kept)
    } catch (thrown) {
      const { io } = this.#job
      const advice = adviseOnMemory(thrown, this.#template.target, !this.#serving?.length)
      if (advice !== undefined && !io.signal.aborted) io.err(`${advice}\n`)
      throw thrown
    }
    this.#api.forgetLimits()
    this.isApplied = true
  }

  /**
   * Reads the functions again, and throws if somebody else has deployed. Minutes may have passed
   * since `findServing`, and the roles may have changed too.
   */
  async #confirmServing(before: readonly AtVersion[]): Promise<AtVersion<Listed>[]> {
    this.#functions = await this.#template.listFunctions()
    const routes = await readAliases(this.#api, this.#functions)
    if (routes.some(({ arn }) => !before.some((each) => each.arn === arn)))
      throw createConflictError('created functions')
    refuseMoved(routes, before)
    return routes
  }

  async findNew(): Promise<NewVersion | undefined> {
    const functions = await this.#template.listPublished()
    this.#functions = functions
    if (functions.length === 0) return undefined
    const published = functions.map((each) => ({ ...each, version: each.latest ?? LATEST }))
    const version = { ...toVersion(this.#api, published), settleMs: IAM_DELAY_MS }
    this.bypass = describeReplaced(this.#job.config, this.#serving ?? [], functions)
    const routes = await readAliases(this.#api, functions)
    refuseMoved(routes, this.#kept.length > 0 ? [...this.#kept, ...published] : published)
    const isAt = (versions: readonly AtVersion[], { arn, version }: AtVersion) =>
      versions.some((each) => each.arn === arn && each.version === version)
    const kept = routes.filter(({ arn }) => this.#kept.some((each) => each.arn === arn))
    const isStaged = kept.some((each) => !isAt(published, each))
    if (!kept.every((each) => isAt(this.#kept, each))) {
      this.bypass ??=
        'the aliases were moved before the new version was checked, so an unchecked version may be serving. Either another deployment moved them, or the deployment tool did not keep them on the previous version. Run `countersign status` now'
    }
    if (kept.length > 0 && (isStaged || this.bypass === undefined))
      return { ...version, promote: () => this.#promote(published) }
    await this.#settle()
    return version
  }

  async #promote(checked: readonly AtVersion<Listed>[]): Promise<void> {
    const { io } = this.#job
    const serving = this.#kept
    const waitForChecked = async () =>
      refuseMoved(await waitForAliases(io, this.#api, checked), checked)
    refuseMoved(await readAliases(this.#api, checked), [...serving, ...checked])
    await this.#template.promote({
      serving,
      checked,
      moveAliases: async () => {
        refuseInterrupted(io.signal)
        await moveAliases(this.#api, serving, checked)
        // The build has passed. It stays on hold because the previous version needs its permissions
        // until Lambda has moved all calls.
        await this.#template.hold(checked)
        this.#build = 'settled'
        await waitForChecked()
      },
    })
    await waitForChecked()
    await this.#settle()
  }

  async #settle(): Promise<void> {
    this.#build = 'settled'
    await this.#template.release()
  }

  async discard(): Promise<void> {
    const { io, folder } = this.#job
    const build = this.#build
    if (build === 'settled') return
    this.#build = 'settled'
    // The serving versions are unknown, so the aliases cannot be held on them. Deleting this file
    // blocks the build instead, because neither template deploys without it.
    if (build === 'open') await rm(path.join(folder, 'dist', REQUIREMENTS_FILE), { force: true })
    io.err(
      `note: a plain \`${this.#template.plainCommand}\` will not send traffic to this build. To deploy with that command, without a check, run \`npm run build\` first.\n`,
    )
  }
}
