import type { Reviewed } from '#shared/report/event.ts'

/** Takes work that goes on once an answer is ready, and how long it may be waited for at most, milliseconds. It never rejects. */
export type AfterAnswer = (work: Promise<void>, leftMs: number) => void

/** Tells of answered reviews. Never throws, and nothing in it changes an answer. */
export type TellEvents = (reviewed: Reviewed, leftMs: number, after?: AfterAnswer) => void
