import { CommandError } from '#cli/common/errors.ts'
import { isPlaceholder } from '#cli/common/placeholder.ts'
import { deployChecked } from '../check.ts'
import type { Job } from '../job.ts'
import type { NewVersion, Rollout } from '../rollout.ts'
import { prepareCalls } from './calls.ts'
import type { Upload, Wrangler } from './wrangler.ts'

/**
 * Adds the new version to the Worker's deployment without traffic, checks it, and then gives it all.
 * Secrets belong to a version, so the serving one keeps its own. Returns any address that wrangler named.
 */
export async function deployWorker(job: Job, wrangler: Wrangler): Promise<string | undefined> {
  const { io } = job
  const calls = await prepareCalls(job)
  let serving: string[] = []
  let uploaded: Upload = {}
  /** The version that has the traffic, while the new one waits beside it. */
  let kept: string | undefined

  const rollout: Rollout = {
    findObstacle: calls.findObstacle,

    async findServing() {
      // No cluster calls a Worker whose address is not recorded.
      serving = isPlaceholder(calls.endpoint) ? [] : await wrangler.listServing()
      if (serving.length === 0) return undefined
      return { name: `version ${serving.join(' and ')}`, send: calls.connect(calls.endpoint) }
    },

    async deploy(keepsServing) {
      if (!keepsServing) {
        uploaded = await wrangler.deploy()
        return
      }
      if (serving.length > 1) {
        throw new CommandError(
          'two versions share the traffic, and Cloudflare allows no third: give one of them all of it with `npx wrangler versions deploy`',
        )
      }
      uploaded = await wrangler.uploadVersion()
      kept = serving[0]
      await wrangler.deployVersions([`${kept}@100`, `${uploaded.version_id}@0`])
    },

    async findNew() {
      const { worker_name: worker, version_id: id, targets = [] } = uploaded
      const endpoint = kept === undefined ? chooseEndpoint(targets) : undefined
      const address = endpoint ?? calls.endpoint
      if (!worker || !id || isPlaceholder(address)) return undefined
      const state = await calls.waitFor(address, { worker, version: id })
      if (state !== 'answers' && serving.length === 0) return undefined
      if (state === 'absent') {
        throw new CommandError(
          `version ${id} of Worker ${worker} does not answer at ${address}. If that address leads to another Worker, set \`deployCheck: warn\` in the config for this deployment`,
        )
      }
      const toVersion = (version: string) => ({
        name: `version ${version}`,
        send: calls.connect(address, { worker, version }),
      })
      const version: NewVersion = toVersion(id)
      if (kept === undefined) return version
      version.promote = async () => {
        await wrangler.deployVersions([`${id}@100`])
        kept = undefined
        uploaded = await wrangler.deploySettings()
        Object.assign(version, toVersion(uploaded.version_id ?? id))
      }
      return version
    },
  }
  try {
    await deployChecked(job, rollout)
  } finally {
    if (kept !== undefined) await withdraw(kept)
  }
  return chooseEndpoint(uploaded.targets ?? [])

  /** Whoever knows the ID of a version without traffic can still call it. */
  async function withdraw(previous: string): Promise<void> {
    await wrangler
      .deployVersions([`${previous}@100`], true)
      .catch(({ message }: Error) =>
        io.err(`warning: the new version stays in the deployment, without traffic: ${message}\n`),
      )
  }
}

/** A domain of the user's comes before the address on workers.dev. */
function chooseEndpoint(targets: readonly string[]): string | undefined {
  const [domain] = targets.flatMap((each) => /^([\w.-]+) \(custom domain\b/.exec(each)?.[1] ?? [])
  if (domain !== undefined) return `https://${domain}`
  return targets.find((each) => /^https:\/\/[\w.-]+\.workers\.dev$/.test(each))
}
