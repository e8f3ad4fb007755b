import type { Job } from '../job.ts'
import { CHECKED, type Rollout, type Version } from '../rollout.ts'
import { LambdaApi } from './api.ts'
import { type AtVersion, LATEST, type LambdaFunction, toName } from './functions.ts'

/** IAM takes a few seconds to apply a changed policy. Milliseconds. */
const IAM_DELAY_MS = 10_000

/** What differs between Terraform and CloudFormation. */
export interface LambdaTemplate<Deployed extends LambdaFunction> {
  listFunctions(): Promise<Deployed[]>
  /** Runs the tool, which leaves the aliases of `kept` on those versions, with their rights. */
  apply(kept: readonly AtVersion<Deployed>[]): Promise<void>
  /** Moves the aliases to these versions, and takes away the rights that were kept. */
  promote(functions: readonly AtVersion<Deployed>[], api: LambdaApi): Promise<void>
}

/** Publishes new versions, which direct invocations can check before the aliases move. */
export function openLambdaRollout<Deployed extends LambdaFunction>(
  job: Job,
  template: LambdaTemplate<Deployed>,
  profile?: string,
): Rollout {
  const api = new LambdaApi(job.io, profile)
  let serving: AtVersion<Deployed>[] = []
  let kept: AtVersion<Deployed>[] = []

  // Lambda is asked and not the tool, because somebody may have moved an alias by hand.
  async function readAliases(functions: readonly Deployed[]) {
    const read = async (each: Deployed) => {
      const version = each.alias === undefined ? LATEST : await api.readAlias(each)
      return version === undefined ? [] : [{ ...each, version }]
    }
    return (await Promise.all(functions.map(read))).flat()
  }

  return {
    async findServing() {
      serving = await readAliases(await template.listFunctions())
      return serving.length === 0 ? undefined : toVersion(api, serving)
    },
    async deploy(keepsServing) {
      const hasAliases = serving.every(({ alias }) => alias !== undefined)
      if (keepsServing && !hasAliases) {
        job.io.err(
          'warning: the functions have no alias, so the new version gets traffic before it is checked (docs/guides/aws.md#keep-the-urls)\n',
        )
      }
      kept = keepsServing && hasAliases ? serving : []
      await template.apply(kept)
    },
    async findNew() {
      const functions = await template.listFunctions()
      if (functions.length === 0) return undefined
      const published = functions.map((each) => ({ ...each, version: each.latest ?? LATEST }))
      const version = { ...toVersion(api, published), settleMs: IAM_DELAY_MS }
      // A saved plan, or a module that reads another build, moves the aliases all the same.
      const hasMoved = (await readAliases(functions)).some(({ arn, version }) =>
        kept.some((each) => each.arn === arn && each.version !== version),
      )
      if (kept.length === 0 || hasMoved) return version
      return { ...version, promote: () => template.promote(published, api) }
    },
  }
}

function toVersion(api: LambdaApi, functions: readonly AtVersion[]): Version {
  const called = functions.filter(({ kind }) => kind !== 'controller')
  return {
    name: called.map(toName).join(', '),
    describe: () => Promise.all(called.map((each) => api.invoke(each, { countersign: 'trusted' }))),
    async send({ name: cluster }, pod) {
      const ask = async (each: AtVersion) =>
        CHECKED.parse(await api.invoke(each, { countersign: 'check', cluster, pod }))
      // The function for image reviews takes no Pod.
      const replies = await Promise.all(
        called.filter(({ kind }) => kind !== 'image-review').map(ask),
      )
      return {
        allowed: replies.every(({ allowed }) => allowed),
        message: replies.find(({ message }) => message)?.message ?? '',
        warnings: replies.map(({ warnings }) => warnings).join('\n'),
      }
    },
  }
}
