import { KIB, MIB } from './units.ts'

/** Images, and reasons, in one log line. Log services cut or reject lines over 256 KiB. */
export const MAX_RECORDED = 50

/** One text in a log line, characters. */
export const MAX_RECORDED_CHARS = 1024

/** Audit annotations per policy in an event. At `MAX_RECORDED_CHARS` each, it fits 256 KiB. */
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

/**
 * Events, and reports, that one instance writes to one cluster in a minute, unless the config says
 * otherwise. Events last an hour, so this keeps a few megabytes in etcd.
 */
export const DEFAULT_WRITES_PER_MINUTE = 60

/**
 * `countersign report`: one record of a log, characters: an event of the largest size inside a log
 * shipper's JSON. Larger JSON is read member by member.
 */
export const REPORT_MAX_RECORD_CHARS = 2 * MIB

/**
 * `countersign report`: one compressed batch of a subscription once unpacked, bytes: Kinesis takes
 * 1 MiB of gzip, and logs shrink about thirty times.
 */
export const REPORT_MAX_BATCH_BYTES = 64 * MIB

/** Levels of JSON, text and compression around a logged event. Kinesis delivery has ten. */
export const REPORT_MAX_NESTING = 24

/** Distinct keys in one table of `report --html`. Each takes under a kilobyte of memory. */
export const MAX_TALLIED_NAMES = 100_000

/** Reviews that `report --html` remembers, at 400 bytes each, to drop duplicate deliveries. */
export const REMEMBERED_REVIEWS = 100_000

/** Entries of one PutEvents call, and their bytes: EventBridge's own bounds. */
export const EVENTBRIDGE_MAX_ENTRIES = 10
export const EVENTBRIDGE_MAX_BYTES = 256 * KIB

/** Timeout of one delivery to a sink, milliseconds. */
export const SINK_TIMEOUT_MS = 5000

/** A sink's response, bytes: PutEvents says which entries it took. */
export const MAX_SINK_RESPONSE_BYTES = 64 * KIB
