import type { Config } from '#shared/deployment/config.ts'
import { expandEndpoint, getClusterEndpoint } from '#shared/deployment/endpoints.ts'
import { adviseUpdate } from '#shared/tools/fleet/inspect/static-webhooks.ts'
import { isCalled, type LambdaFunction, parseArn } from './functions.ts'

/**
 * Says what to do if a deployment has deleted a URL that the clusters call, or has replaced a
 * function, as after a change of the stage or the region. Handing over to a second stage that
 * already exists does not count.
 */
export function describeReplaced(
  config: Config,
  before: readonly LambdaFunction[],
  after: readonly LambdaFunction[],
): string | undefined {
  const called: string[] = config.clusters.flatMap((cluster) =>
    Object.values(expandEndpoint(getClusterEndpoint(config, cluster))),
  )
  const lostUrls = before
    .flatMap(({ url }) => url ?? [])
    .filter((url) => called.includes(url) && !after.some((each) => each.url === url))
  const updates = new Set(config.clusters.map((cluster) => adviseUpdate(cluster)))
  const advice = `put the new URLs into the config's \`endpoint\`, deploy again, and ${[...updates].join(' and ')} at once`
  if (lostUrls.length > 0)
    return `this deployment has deleted ${lostUrls.join(' and ')}, which the clusters call, so their webhooks fail now: ${advice}`
  const isIn = (functions: readonly LambdaFunction[], { arn }: LambdaFunction) =>
    functions.some((each) => each.arn === arn)
  const replaced = before
    .filter((old) => isCalled(old) && !isIn(after, old))
    .flatMap((old) =>
      after
        .filter((next) => next.kind === old.kind && !isIn(before, next))
        .map((next) => `${describe(old)} by ${describe(next)}`),
    )
  if (replaced.length === 0) return undefined
  return `this deployment has replaced ${replaced.join(', and ')}, so the new functions were not checked before they could get traffic. If the clusters called Function URLs, ${advice}. Then run \`countersign status\``
}

function describe({ arn }: LambdaFunction): string {
  const { name, region } = parseArn(arn)
  return `${name} in ${region}`
}
