import { toAdmissionError } from '../../../errors.ts'
import type { JsonObject } from '../../../json.ts'
import { describeObject, getContent } from '../inspect/cluster/objects.ts'
import { type DryRunOptions, testWebhooks } from '../inspect/dry-run/send.ts'
import { planWrites } from './plan.ts'
import { ConcurrentWriteError, Writer } from './writer.ts'

export interface RollOutOptions extends DryRunOptions {
  /** Reads our objects as they are now. */
  read: () => Promise<JsonObject[]>
}

/** `none`: nothing had been written. `skipped`: somebody else has written since. */
export type Rollback = 'done' | 'none' | 'skipped' | 'failed'

/** Writes what differs and tests the result. If either fails, it rolls the cluster back. */
export async function rollOut(
  stored: readonly JsonObject[],
  wanted: readonly JsonObject[],
  options: RollOutOptions,
): Promise<{ untested: string[] } | { error: string; rollback: Rollback }> {
  const { client, platform, settle, read } = options
  const before = stored.map((each) => getContent(each, { platform, wanted }))
  const stages = planWrites(before, wanted)
  const writer = new Writer(client, stored, { platform, wanted })
  try {
    await writer.run(stages, settle)
    if (wanted.length === 0) return { untested: [] }
    if (stages.length === 0) return { untested: await testWebhooks(stored, options) }
    await settle()
    const current = await read()
    const overwritten = writer.findOverwritten(current)
    if (overwritten !== undefined) throw new ConcurrentWriteError(overwritten)
    return { untested: await testWebhooks(current, options) }
  } catch (thrown) {
    const error = toAdmissionError(thrown, 'syncing').message
    if (stages.length === 0) return { error, rollback: 'none' }
    if (thrown instanceof ConcurrentWriteError) return { error, rollback: 'skipped' }
    const { rollback, text } = await rollBack(before, writer, options)
    return { error: `${error}; ${text}`, rollback }
  }
}

async function rollBack(
  before: readonly JsonObject[],
  writer: Writer,
  { client, platform, settle, read }: RollOutOptions,
): Promise<{ rollback: Rollback; text: string }> {
  try {
    const current = await read()
    const overwritten = writer.findOverwritten(current)
    if (overwritten !== undefined) {
      const text = `the cluster was not rolled back, because somebody has changed ${describeObject(overwritten)} in the meantime`
      return { rollback: 'skipped', text }
    }
    const expected = { platform, wanted: before }
    const stages = planWrites(
      current.map((each) => getContent(each, expected)),
      before,
    )
    if (stages.length === 0) return { rollback: 'none', text: 'nothing was changed' }
    await new Writer(client, current, expected).run(stages, settle)
    return { rollback: 'done', text: 'the cluster was rolled back' }
  } catch (thrown) {
    const { message } = toAdmissionError(thrown, 'rolling the cluster back')
    return { rollback: 'failed', text: `the cluster could not be rolled back: ${message}` }
  }
}
