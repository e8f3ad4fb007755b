import { CommandError, refuseInterrupted } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { wait } from '#shared/timeout.ts'
import type { Alias, LambdaApi } from './api.ts'
import { type AtVersion, isCalled, type LambdaFunction, parseArn, toName } from './functions.ts'

/** How long new provisioned instances may take, milliseconds. Terraform's provider waits as long. */
const PROVISIONING_TIMEOUT_MS = 15 * 60_000
/** The pause between two polls of a moving alias, milliseconds. It doubles up to the longest. */
const FIRST_PAUSE_MS = 50
const LONGEST_PAUSE_MS = 5000

/** A function, and where its alias sends the calls. */
export type Routed<Listed = LambdaFunction> = Listed & Alias

/** Asks Lambda and not the tool, because somebody may have moved an alias by hand. */
export async function readAliases<Listed extends LambdaFunction>(
  api: LambdaApi,
  functions: readonly Listed[],
): Promise<Routed<Listed>[]> {
  const read = async (each: Listed) => {
    const alias = await api.readAlias(each)
    return alias === undefined ? [] : [{ ...each, ...alias }]
  }
  return (await Promise.all(functions.map(read))).flat()
}

/** Such as `countersign-prod-mutate:4, countersign-prod-validate:4 (100% of the calls go to version 3)`. */
export function describeRoutes(functions: readonly Routed[]): string {
  const describe = (each: Routed) => {
    const shares = Object.entries(each.weights).map(
      ([version, weight]) =>
        ` (${Math.round(weight * 100)}% of the calls go to version ${version})`,
    )
    return toName(each) + shares.join('')
  }
  return functions.filter(isCalled).map(describe).join(', ')
}

/** Whether the alias sends calls to another version than the one that it names. */
function hasWeights({ weights }: Alias): boolean {
  return Object.keys(weights).length > 0
}

/**
 * Returns the aliases once each sends all calls to its own version. After an alias with provisioned
 * concurrency has moved, Lambda sends all calls to the earlier version until new instances are ready.
 */
export async function waitForAliases<Listed extends LambdaFunction>(
  { signal, err }: Io,
  api: LambdaApi,
  functions: readonly Listed[],
): Promise<Routed<Listed>[]> {
  const deadline = Date.now() + PROVISIONING_TIMEOUT_MS
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(pauseMs * 2, LONGEST_PAUSE_MS)) {
    const routes = await readAliases(api, functions)
    const moving = routes.filter(hasWeights)
    if (moving.length === 0) return routes
    if (Date.now() > deadline) {
      throw new CommandError(
        `Lambda has not started the provisioned instances of ${describeRoutes(moving)} within ${PROVISIONING_TIMEOUT_MS / 60_000} minutes. \`aws lambda get-provisioned-concurrency-config\` says why. ${adviseSingleVersion(moving)}`,
      )
    }
    if (pauseMs === FIRST_PAUSE_MS)
      err(`Waiting for Lambda to start the provisioned instances: ${describeRoutes(moving)}.\n`)
    await wait(pauseMs, signal).catch(() => refuseInterrupted(signal))
  }
}

/**
 * Throws if somebody has split an alias's calls between two versions. A weight of 1 is no split:
 * Lambda sets that itself while it starts provisioned instances.
 */
export function refuseSplitCalls(routes: readonly Routed[]): void {
  const split = routes.filter(({ weights }) => Object.values(weights).some((each) => each < 1))
  if (split.length === 0) return
  throw new CommandError(
    `an alias splits its calls between two versions: ${describeRoutes(split)}. ${adviseSingleVersion(split)}`,
  )
}

function adviseSingleVersion(routes: readonly Routed[]): string {
  const commands = routes.map((each) => `\`${formatMove({ ...each, version: 'VERSION' })}\``)
  return `Give all calls to one version with ${commands.join(' and ')}, and deploy again`
}

/** The command of AWS's CLI that gives all calls to this version. */
export function formatMove({ arn, alias, version }: AtVersion): string {
  const { region, name } = parseArn(arn)
  return `aws lambda update-alias --region ${region} --function-name ${name} --name ${alias} --function-version ${version} --routing-config '{}'`
}

/** The error for a conflict with a concurrent deployment. */
export function createConflictError(what: string): CommandError {
  return new CommandError(
    `another deployment has ${what} since this one began. Wait until it has ended, merge its changes, and deploy again`,
  )
}

/**
 * Throws if an alias points to a version that `expected` does not list for its function. Functions
 * that are not in `expected` are ignored.
 */
export function refuseMoved(routes: readonly Routed[], expected: readonly AtVersion[]): void {
  const moved = routes.filter(({ arn, version }) => {
    const versions = expected.filter((each) => each.arn === arn).map((each) => each.version)
    return versions.length > 0 && !versions.includes(version)
  })
  if (moved.length > 0)
    throw createConflictError(`given the traffic to ${moved.map(toName).join(', ')}`)
}
