import { logError } from '#functions/adapters/log.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { Reviewed } from '#shared/events/from-review.ts'
import type { EmitEvents } from './emit.ts'

/**
 * The event emitter for a config, or undefined if events are disabled. Its code is loaded after the
 * first review has been decided, so that it does not delay a cold start.
 */
export function createLazyEvents(config: Config, platform: Platform): EmitEvents | undefined {
  const { events } = config
  if (events === undefined || !(events.log || events.sinks.length > 0)) return undefined
  let emit: EmitEvents | undefined
  const first = async (reviewed: Reviewed, leftMs: number): Promise<void> => {
    try {
      const { createEvents } = await import('./emit.ts')
      emit ??= createEvents(config, platform)
      let rest: Promise<void> | undefined
      emit?.(reviewed, leftMs, (work) => {
        rest = work
      })
      await rest
    } catch (thrown) {
      logError(platform.log, thrown, 'emitting events')
    }
  }
  return (reviewed, leftMs, after) => {
    if (emit !== undefined) return emit(reviewed, leftMs, after)
    const work = first(reviewed, leftMs)
    after?.(work, leftMs)
  }
}
