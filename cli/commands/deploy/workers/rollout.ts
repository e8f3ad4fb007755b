import { rm } from 'node:fs/promises'
import path from 'node:path'
import { CommandError } from '#cli/common/errors.ts'
import { isPlaceholder } from '#cli/common/placeholder.ts'
import { expandEndpoint } from '#shared/deployment/endpoints.ts'
import { listCalledAddresses, refuseLockouts } from '../called.ts'
import { isChecked, type Job } from '../job.ts'
import type { Rollout } from '../rollout.ts'
import { connectToVersion, nameVersions, type WorkerCalls } from './calls.ts'
import { ADDRESS_PATIENCE_MS, type WorkerVersion } from './edge.ts'
import { findDroppedAddresses, findTakenAddresses } from './routes.ts'
import { NotServingYet, waitUntilServing } from './serving.ts'
import { isSet, type Settings } from './settings.ts'
import {
  listServing,
  promoteVersion,
  refuseOtherDeployment,
  stageVersion,
  withdrawVersion,
} from './staging.ts'
import { createCheckKey, type Upload, type WorkerDeployment, type Wrangler } from './wrangler.ts'

/** The code that wrangler uploads. */
const BUNDLES = ['dist/worker', 'dist/controller-worker']

export interface WorkerRollout extends Required<Rollout> {
  /** The Worker's address, if this deployment has learnt it. */
  getEndpoint(): string | undefined
  /** Whether another version than the uploaded one gets traffic at this moment. */
  isReplaced(): Promise<boolean>
}

/**
 * Adds the new version to the Worker's deployment at 0% of the traffic, and moves it to 100% after
 * its check. Secrets belong to a version, so the serving version keeps its own.
 */
export function openWorkerRollout(job: Job, wrangler: Wrangler, settings: Settings): WorkerRollout {
  const { io, args, folder } = job
  // One Worker serves both phases.
  const written = expandEndpoint(job.config.endpoint).validate
  let endpoint = written
  const key = createCheckKey()
  let before: WorkerDeployment | undefined
  let serving: WorkerCalls | undefined
  let uploaded: Upload = {}
  /** The version that has the traffic, while the new one waits beside it. */
  let kept: string | undefined

  async function readServing(): Promise<string | undefined> {
    const ids = listServing(await wrangler.readDeployment())
    return ids.length === 0 ? undefined : nameVersions(ids)
  }

  async function isReplaced(): Promise<boolean> {
    const { version_id: id } = uploaded
    return typeof id === 'string' && (await readServing()) !== nameVersions([id])
  }

  /** Undefined if nothing was uploaded, or if the Worker has no address that is known. */
  function findUploaded(): WorkerVersion | undefined {
    const { worker_name: worker, version_id: id } = uploaded
    const address = (kept === undefined ? chooseEndpoint(uploaded) : undefined) ?? endpoint
    return !worker || !id || isPlaceholder(address) ? undefined : { endpoint: address, worker, id }
  }

  async function deployBeside(id: string): Promise<void> {
    const { source = 'wrangler' } = before ?? {}
    if (source !== 'wrangler' && isSet(args, '--strict'))
      throw new CommandError(
        `--strict: the Worker was last deployed from ${source}, not by wrangler`,
      )
    const version = { endpoint, worker: settings.worker, id }
    refuseLockouts(job, await findDroppedAddresses(job, settings, version))
    await settings.save()
    uploaded = await wrangler.uploadVersion(key)
    if (!uploaded.version_id) throw new CommandError('wrangler has uploaded no version')
    kept = id
    await stageVersion(wrangler, id, uploaded.version_id)
  }

  return {
    getEndpoint: () =>
      chooseEndpoint(uploaded) ?? (serving && endpoint !== written ? endpoint : undefined),
    isReplaced,
    readServing,
    findObstacle: async (cluster) => serving?.findObstacle?.(cluster),

    async findServing() {
      if (isPlaceholder(written)) {
        // Clusters may call the Worker although its recorded address was never committed.
        const called = await listCalledAddresses(job)
        endpoint =
          called.map(({ url }) => url.origin).find((each) => !isPlaceholder(each)) ?? written
      }
      before = isPlaceholder(endpoint) ? undefined : await wrangler.readDeployment()
      const [id] = listServing(before)
      if (id === undefined) return undefined
      if (isChecked(job)) refuseOtherDeployment(before, id)
      const version = { endpoint, worker: settings.worker, id }
      serving = await connectToVersion(job, version, await wrangler.readCheckKey(id))
      return serving
    },

    async deploy(keepsServing) {
      const [id] = listServing(before)
      if (keepsServing && id !== undefined) return deployBeside(id)
      if (isChecked(job) && !isPlaceholder(endpoint))
        refuseLockouts(job, await findTakenAddresses(job, settings))
      uploaded = await wrangler.deploy(key)
    },

    async findNew() {
      const found = findUploaded()
      if (found === undefined) return undefined
      const { findObstacle: _, ...version } = await connectToVersion(
        job,
        found,
        key,
        isChecked(job) ? ADDRESS_PATIENCE_MS : undefined,
      )
      const previous = kept
      if (previous === undefined) return version
      const promote = async () => {
        await promoteVersion(wrangler, previous, found.id)
        await wrangler.deployTriggers()
      }
      return { ...version, promote }
    },

    async waitUntilServing() {
      const version = findUploaded()
      if (version === undefined) return
      await waitUntilServing(io, version, key).catch(async (thrown) => {
        if (!(thrown instanceof NotServingYet && (await isReplaced().catch(() => false))))
          throw thrown
        throw new CommandError(
          `somebody else has replaced version ${version.id} in the meantime: merge their changes into your files, and deploy again`,
        )
      })
    },

    async discard() {
      const { version_id: id } = uploaded
      try {
        if (!id || !(await withdrawVersion(wrangler, id))) return
        // Cloudflare deletes no version, and builds the next one on the latest.
        io.err(
          `note: version ${id} gets no traffic, but stays the Worker's latest upload. Until a deployment succeeds, change secrets only in secrets.env: the dashboard and \`wrangler versions secret put\` would copy that version.\n`,
        )
      } finally {
        // A plain `wrangler deploy` would upload the rejected build.
        for (const bundle of BUNDLES)
          await rm(path.join(folder, bundle), { recursive: true, force: true })
      }
    },
  }
}

/**
 * Chooses the endpoint from the addresses that wrangler reported. A custom domain is preferred to
 * workers.dev.
 */
function chooseEndpoint({ targets = [] }: Upload): string | undefined {
  const [domain] = targets.flatMap((each) => /^([\w.-]+) \(custom domain\b/.exec(each)?.[1] ?? [])
  if (domain !== undefined) return `https://${domain}`
  return targets.find((each) => /^https:\/\/[\w.-]+\.workers\.dev$/.test(each))
}
