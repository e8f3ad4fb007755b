import * as z from 'zod'
import {
  DEFAULT_EVENT_BATCH,
  DEFAULT_WRITES_PER_MINUTE,
  MAX_QUEUED_EVENTS,
} from '#shared/limits/events.ts'
import {
  AWS_REGION,
  checkFields,
  checkFieldsOfKind,
  ENV_NAME,
  HTTPS_URL,
  type Issue,
  integer,
  listBy,
  set,
  text,
} from './values.ts'

const HEADER_NAME = text(
  /^(?!(?:[Hh]ost|[Cc]onnection|[Tt]ransfer-[Ee]ncoding|[Cc]ontent-[A-Za-z]+)$)[A-Za-z0-9-]{1,64}$/,
  'expected a header name other than Host, Connection, Transfer-Encoding and Content-…',
)
const BUS_HINT = 'expected the name or the ARN of an event bus'
/** The classic API, which the sink calls, does not serve these buses. */
const BUS_V2_HINT =
  'an event-busv2 has an API of its own, which Countersign does not call: name a classic event bus, and give it a rule that forwards to this one'
const BUS = z
  .string()
  .regex(/^(arn:aws[a-z-]*:events:[a-z0-9-]+:[0-9]{12}:event-bus\/)?[A-Za-z0-9._/-]{1,256}$/, {
    error: ({ input }) => (String(input).includes(':event-busv2/') ? BUS_V2_HINT : BUS_HINT),
  })
  .meta({ patternErrorMessage: BUS_HINT })
const SOURCE = text(
  /^(?!aws\.)[A-Za-z0-9._/-]{1,256}$/,
  'expected letters, digits, ., _, / and -, not starting with aws.',
)

const HEADER = z.strictObject({
  name: HEADER_NAME.describe('Name of the header.'),
  valueEnv: ENV_NAME.describe('Environment variable with the whole value.'),
})

const SINK = z.strictObject({
  kind: z
    .enum(['http', 'eventbridge', 'kubernetes'])
    .describe(
      'http: POST to an endpoint of yours. eventbridge: PutEvents to an event bus. kubernetes: Events and reports in the cluster that asked, through clusters[].events.',
    ),
  url: HTTPS_URL.exactOptional().describe(
    'http: the URL to send events to. Redirects are not followed.',
  ),
  format: z
    .enum(['ndjson', 'json', 'cloudevents'])
    .exactOptional()
    .describe(
      'http: one JSON object per line, a JSON array, or a CloudEvents batch. Defaults to ndjson.',
    ),
  headers: listBy(['name'], HEADER)
    .max(10)
    .exactOptional()
    .describe('http: request headers, such as Authorization.'),
  bus: BUS.exactOptional().describe(
    'eventbridge: name or ARN of a classic event bus. The function needs events:PutEvents.',
  ),
  region: AWS_REGION.exactOptional().describe(
    'eventbridge: region of the bus. Defaults to the region of the ARN, kms.region or the function.',
  ),
  source: SOURCE.exactOptional().describe(
    'eventbridge: Source of the entries. Defaults to countersign.',
  ),
  reports: z
    .enum(['auto', 'openreports', 'policyreport', 'none'])
    .exactOptional()
    .describe(
      'kubernetes: the API for reports of what was admitted with findings. Defaults to auto, the one whose CRD is installed.',
    ),
  perMinute: integer(1, MAX_QUEUED_EVENTS)
    .exactOptional()
    .describe(
      `kubernetes: maximum Events, and reports, per minute, cluster and instance. Defaults to ${DEFAULT_WRITES_PER_MINUTE}.`,
    ),
})

const SINK_FIELDS = {
  http: { known: ['url', 'format', 'headers'], required: ['url'] },
  eventbridge: { known: ['bus', 'region', 'source'], required: ['bus'] },
  kubernetes: { known: ['reports', 'perMinute'], required: [] },
}

function checkSink({ kind, ...fields }: Record<string, unknown>): Issue[] {
  if (kind !== 'http' && kind !== 'eventbridge' && kind !== 'kubernetes') return []
  return checkFieldsOfKind(`kind: ${kind}`, fields, SINK_FIELDS[kind])
}

export const EVENTS = z.strictObject({
  log: z
    .boolean()
    .default(true)
    .describe('Write each event to the log, where `countersign report` reads it.'),
  include: set(z.enum(['fail', 'error', 'warn', 'skip', 'pass']))
    .min(1)
    .exactOptional()
    .describe('Results to emit events for. Defaults to all. Reports need all of them.'),
  phases: set(z.enum(['mutate', 'validate', 'image-review']))
    .min(1)
    .exactOptional()
    .describe('Phases to emit events for. Defaults to all.'),
  batch: integer(1, MAX_QUEUED_EVENTS)
    .default(DEFAULT_EVENT_BATCH)
    .describe('Maximum events per delivery. EventBridge takes at most ten.'),
  sinks: z
    .array(SINK.check(checkFields(checkSink)))
    .max(5)
    .default([])
    .describe('Destinations for events, in addition to the log.'),
})
