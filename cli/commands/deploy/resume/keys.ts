import * as z from 'zod'
import { CommandError, refuseInterrupted } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { parseArn } from '../lambda/functions.ts'
import { type Instance, selectOwn } from '../terraform-state.ts'
import { openKms } from './kms.ts'
import type { Resumed } from './resume.ts'

/** The most keys without an alias that are read. Each takes a call, and the user is waiting. */
const MAX_READ_KEYS = 50

/** A key that this deployment has left behind is younger than this, milliseconds. */
const DEPLOYMENT_MS = 3_600_000

const KEY = z.object({ arn: z.string(), key_id: z.string(), description: z.string() })
type Key = z.infer<typeof KEY>

/**
 * Names the keys that KMS has created although its response was lost. The provider then creates
 * another, in the same apply or the next. Nothing is deleted, because another state may own such a key.
 */
export async function nameLeftKeys(io: Io, before: Resumed, after: readonly Instance[]) {
  const known = listKeys(before.state).map(({ arn }) => arn)
  const keys = listKeys(selectOwn(after))
  const suspects = keys.filter(({ arn }) => before.wasUnfinished || !known.includes(arn))
  // A key that the user has given up has no alias either, and is older than this deployment.
  const since = before.wasUnfinished ? 0 : Date.now() - DEPLOYMENT_MS
  for (const region of new Set(suspects.map(({ arn }) => parseArn(arn).region))) {
    await searchRegion(io, region, keys, since).catch((thrown: Error) => {
      refuseInterrupted(io.signal)
      // After a deployment without any failure, such a key is too rare to trouble the user.
      if (!before.wasUnfinished) return
      io.err(
        `note: a failed deployment may have left a KMS key behind, and the search for it is incomplete: ${thrown.message}. Look in ${region} for a key without an alias whose description starts with "Countersign"\n`,
      )
    })
  }
}

function listKeys(state: readonly Instance[]): Key[] {
  return state
    .filter(({ resource }) => resource === 'aws_kms_key.this')
    .flatMap(({ attributes }) => KEY.safeParse(attributes).data ?? [])
}

async function searchRegion(io: Io, region: string, own: readonly Key[], since: number) {
  const kms = openKms(io, region)
  const aliased = (await kms.listAliases()).map(({ TargetKeyId }) => TargetKeyId)
  const used = new Set([...aliased, ...own.map(({ key_id }) => key_id)])
  const others = (await kms.listKeyIds()).filter((id) => !used.has(id))
  let failure: unknown
  for (const id of others.slice(0, MAX_READ_KEYS)) {
    // The policy of somebody else's key may forbid the call, which must not hide the later keys.
    const key = await kms.describeKey(id).catch((thrown: unknown) => {
      refuseInterrupted(io.signal)
      failure = thrown
      return undefined
    })
    if (!key?.Enabled || !own.some(({ description }) => description === key.Description)) continue
    const created = key.CreationDate ?? new Date(0)
    if (created.getTime() < since) continue
    io.err(
      `note: the KMS key ${key.Arn}, created at ${created.toISOString()}, has no alias and is not in the state. Keep it if you have removed it from a state yourself, because a policy or a signer may still use it. If a deployment failed at that time and left it behind, run \`aws kms schedule-key-deletion --region ${region} --key-id ${id}\`\n`,
    )
  }
  if (failure !== undefined) throw failure
  if (others.length > MAX_READ_KEYS)
    throw new CommandError(`more than ${MAX_READ_KEYS} keys have no alias`)
}
