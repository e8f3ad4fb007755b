import { CommandError } from '#cli/common/errors.ts'
import { createConflictError, formatMove } from './aliases.ts'
import type { LambdaApi } from './api.ts'
import { type AtVersion, toName } from './functions.ts'
import { listRevoked } from './version.ts'

/**
 * Every deployment moves the aliases in this order. If two deployments race, the loser fails at the
 * first alias and moves none.
 */
const ORDER = ['mutate', 'validate', 'image-review', 'controller']

/** How often a move is tried if the alias has changed in another way, as by a new permission. */
const ATTEMPTS = 3

/**
 * Moves the aliases from `serving` to `checked`. Ctrl-C does not stop it halfway. If validate's
 * alias cannot be moved, mutate's is moved back, unless that would undo a revocation.
 */
export async function moveAliases(
  api: LambdaApi,
  serving: readonly AtVersion[],
  checked: readonly AtVersion[],
): Promise<void> {
  const moves = checked
    .flatMap((to) => serving.filter(({ arn }) => arn === to.arn).map((from) => ({ from, to })))
    .filter(({ from, to }) => from.version !== to.version)
    .sort((a, b) => rank(a.to).localeCompare(rank(b.to)))
  for (const [index, { from, to }] of moves.entries()) {
    try {
      await moveAlias(api, from, to)
    } catch (thrown) {
      if (!(thrown instanceof MoveFailed)) throw thrown
      const previous = moves[index - 1]
      const isSplit = to.kind === 'validate' && previous?.to.kind === 'mutate'
      const left = moves.slice(index).map((each) => each.to)
      const outcome =
        isSplit && previous.to.module === to.module
          ? await moveBack(api, previous, thrown, left)
          : 'Deploy again'
      throw new CommandError(`${thrown.message}. ${outcome}`, { cause: thrown })
    }
  }
}

function rank({ module = '', kind }: AtVersion): string {
  return `${module} ${ORDER.indexOf(kind)}`
}

/** Lambda has failed to move an alias. If `isUnmoved` is false, it may have moved it all the same. */
class MoveFailed extends CommandError {
  readonly isUnmoved: boolean

  constructor(cause: Error, isUnmoved: boolean) {
    super(cause.message, { cause })
    this.isUnmoved = isUnmoved
  }
}

/** Moves one alias, and only while it is on the version `from`. */
async function moveAlias(api: LambdaApi, from: AtVersion, to: AtVersion): Promise<void> {
  let failure: Error | undefined
  for (let attempt = 1; ; attempt++) {
    // A call may have moved the alias although its response was lost, so the alias is read again
    // after every failure.
    const alias = await api.readAlias(to).catch((thrown: Error) => {
      throw new MoveFailed(failure ?? thrown, failure === undefined)
    })
    if (alias?.version === to.version) return
    if (alias?.version !== from.version)
      throw createConflictError(`moved the alias of ${toName(from)}`)
    if (failure !== undefined) throw new MoveFailed(failure, true)
    if (attempt > ATTEMPTS) throw new MoveFailed(new Error(describeBusy(to)), true)
    try {
      if (await api.moveAlias(to, alias.revision)) return
    } catch (thrown) {
      if (!(thrown instanceof CommandError)) throw thrown
      failure = thrown
    }
  }
}

function describeBusy({ arn, alias }: AtVersion): string {
  return `somebody else keeps changing the alias ${alias} of ${arn}`
}

/**
 * Moves mutate back to the version that matches validate's, if that is safe. Returns the outcome as
 * a message for the user.
 */
async function moveBack(
  api: LambdaApi,
  { from, to }: { from: AtVersion; to: AtVersion },
  { isUnmoved }: MoveFailed,
  left: readonly AtVersion[],
): Promise<string> {
  const stay = (why: string) =>
    `Mutate has the new version, and was not moved back, because ${why}. Deploy again, or finish this deployment with ${left.map((each) => `\`${formatMove(each)}\``).join(' and ')}`
  if (!isUnmoved) return stay('validate may have the new version too')
  const revoked = await listRevoked(api, from, to)
  if (revoked === undefined)
    return stay('the previous version might accept a key, token or exception that you have removed')
  if (revoked.length > 0) return stay(`that would bring back ${revoked.join(', ')}`)
  try {
    await moveAlias(api, to, from)
    return `Mutate was moved back to ${toName(from)}, so that it matches validate. Deploy again`
  } catch (thrown) {
    if (!(thrown instanceof CommandError)) throw thrown
    return stay(`the attempt failed too (${thrown.message})`)
  }
}
