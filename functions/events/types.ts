import type { Reviewed } from '#shared/reports/event.ts'

/**
 * Registers work that continues after the response is ready. The runtime may wait at most `leftMs`
 * for it. `work` never rejects.
 */
export type AfterAnswer = (work: Promise<void>, leftMs: number) => void

/** Emits the events of a completed review. Never throws and never affects the response. */
export type EmitEvents = (reviewed: Reviewed, leftMs: number, after?: AfterAnswer) => void
