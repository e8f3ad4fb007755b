import { CommandError } from '#cli/common/errors.ts'
import { nameVersions } from './calls.ts'
import type { WorkerDeployment, Wrangler } from './wrangler.ts'

// Cloudflare has no conditional update that would detect a concurrent deployment. So the Worker's
// deployment is read before each change, and a version at 0% of the traffic acts as a lock that is
// held by the command that added it.

const MESSAGES = {
  staged: 'countersign deploy is checking the version without traffic',
  promoted: 'countersign deploy has checked this version',
  withdrawn: 'countersign deploy has withdrawn a version',
}

/** After this time, minutes, a version without traffic counts as left behind by a killed command. */
const ABANDONED_AFTER_MINUTES = 15

export function listServing(deployment: WorkerDeployment | undefined): string[] {
  const shares = deployment?.versions.filter(({ percentage }) => percentage > 0) ?? []
  return shares.map((each) => each.version_id)
}

function isStaged(deployment: WorkerDeployment | undefined, id: string): boolean {
  const shares = deployment?.versions ?? []
  return shares.some(({ version_id, percentage }) => version_id === id && percentage === 0)
}

/** Throws `CommandError` unless `serving` alone has the traffic, and no other command checks a version. */
export function refuseOtherDeployment(
  deployment: WorkerDeployment | undefined,
  serving: string,
  own?: string,
): void {
  const now = listServing(deployment)
  if (now.length > 1) {
    throw new CommandError(
      'two versions share the traffic, and Cloudflare does not allow a third. Send all traffic to one version with `npx wrangler versions deploy`',
    )
  }
  if (now[0] !== serving) {
    throw new CommandError(
      `somebody else has deployed ${nameVersions(now)} in the meantime: merge their changes into your files, and deploy again`,
    )
  }
  if (own !== undefined && isStaged(deployment, own)) return
  const { created_on: since = '', annotations } = deployment ?? {}
  const isRecent = Date.now() - Date.parse(since) < ABANDONED_AFTER_MINUTES * 60_000
  if (isRecent && annotations?.['workers/message'] === MESSAGES.staged) {
    throw new CommandError(
      `another deployment has been checking its version since ${since}: wait until it has ended. If it was killed, run \`npx wrangler rollback ${serving}\`, or wait ${ABANDONED_AFTER_MINUTES} minutes`,
    )
  }
}

/** Adds the new version beside the serving one, without traffic. */
export function stageVersion(wrangler: Wrangler, serving: string, id: string): Promise<void> {
  return wrangler.deployVersions([`${serving}@100`, `${id}@0`], MESSAGES.staged, async () =>
    refuseOtherDeployment(await wrangler.readDeployment(), serving, id),
  )
}

export function promoteVersion(wrangler: Wrangler, serving: string, id: string): Promise<void> {
  return wrangler.deployVersions([`${id}@100`], MESSAGES.promoted, async () => {
    const deployment = await wrangler.readDeployment()
    refuseOtherDeployment(deployment, serving, id)
    if (isStaged(deployment, id)) return
    throw new CommandError(
      `somebody else has withdrawn version ${id} in the meantime: deploy again`,
    )
  })
}

/**
 * Takes the version out of the deployment if it is there without traffic, because whoever knows its ID
 * could still call it. Returns false if it has traffic.
 */
export async function withdrawVersion(wrangler: Wrangler, id: string): Promise<boolean> {
  const deployment = await wrangler.readDeployment()
  const [serving] = listServing(deployment)
  if (serving !== undefined && isStaged(deployment, id))
    await wrangler.rollBack(serving, MESSAGES.withdrawn)
  return !listServing(deployment).includes(id)
}
