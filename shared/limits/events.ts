import { KIB, MIB } from './units.ts'

/** Images, and reasons, of one decision that its log line holds: log services cut or refuse a line past 256 KiB. */
export const MAX_RECORDED = 50

/** One text in a log line, characters. */
export const MAX_RECORDED_CHARS = 1024

/** Audit annotations of one policy that an event holds: each with `MAX_RECORDED_CHARS`, so that all of it stays below 256 KiB. */
export const MAX_EVENT_PROPERTIES = 20

/** Reasons that an event holds, each with an image and a text of `MAX_RECORDED_CHARS`: likewise. */
export const MAX_EVENT_REASONS = 20

/**
 * Events queued for one sink, about a kilobyte each: a sink that is down must not fill the
 * function's memory.
 */
export const MAX_QUEUED_EVENTS = 1000

/** Events of one delivery, unless the config says otherwise. */
export const DEFAULT_EVENT_BATCH = 100

/** `countersign report`: one record of a log, characters: an event of the largest size inside the JSON of somebody's log shipper. Larger JSON is read member by member. */
export const REPORT_MAX_RECORD_CHARS = 2 * MIB

/** `countersign report`: one compressed batch of a subscription once unpacked, bytes: Kinesis takes 1 MiB of gzip, and logs shrink about thirty times. */
export const REPORT_MAX_BATCH_BYTES = 64 * MIB

/** `countersign report`: levels of JSON, text and compression around an event. A subscription through Kinesis has ten. */
export const REPORT_MAX_NESTING = 24

/** `countersign report --html`: policies, clusters, images, registries or workloads that one table counts apart, under a kilobyte each in memory. */
export const MAX_TALLIED_NAMES = 100_000

/** `countersign report --html`: recent reviews that are remembered at least, to count an event once however often it was delivered; about 400 bytes each. */
export const REMEMBERED_REVIEWS = 100_000

/** Entries of one PutEvents call, and their bytes: EventBridge's own bounds. */
export const EVENTBRIDGE_MAX_ENTRIES = 10
export const EVENTBRIDGE_MAX_BYTES = 256 * KIB

/** One delivery to a sink without an answer, milliseconds. */
export const SINK_TIMEOUT_MS = 5000

/** The answer of a sink that is read, bytes: PutEvents says which entries it took. */
export const MAX_SINK_ANSWER_BYTES = 64 * KIB
