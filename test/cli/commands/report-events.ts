import { Fold, type FoldOptions } from '#cli/commands/report/fold.ts'
import type { PolicyEvent } from '#shared/events/event.ts'
import { eventWith } from '#test/fakes/sink.ts'

export const at = (minute: number) => `2026-11-30T10:${String(minute).padStart(2, '0')}:00.500Z`
export const web = eventWith().resource
export const node = { group: '', version: 'v1', resource: 'nodes', kind: 'Node', name: 'n1' }
export const fail = {
  status: 'fail',
  action: 'deny',
  verdict: 'deny',
  message: 'every image must be signed',
} as const

export function folded(events: readonly PolicyEvent[], options: FoldOptions = {}) {
  const fold = new Fold(options)
  for (const event of events) fold.add(event)
  return fold.results()
}

export const rows = (events: readonly PolicyEvent[], options?: FoldOptions) =>
  folded(events, options).map(({ cluster, policy, status }) => [cluster, policy, status])

export const HOSTILE = [
  '=HYPERLINK("http://evil.example","x")',
  '  =1+1',
  '@SUM(A1)',
  '+1',
  '-1',
  '\t=1',
  'a"b,c\r\nd',
  ']]><x>&amp;</testcase>\u0000\u001b[31m\ud800',
  'yes',
  '- a: &b *c',
  '---',
]

export const hostile = HOSTILE.map((message, index) =>
  eventWith({
    ...fail,
    policy: `p${index}`,
    message,
    properties: { [message]: message },
    images: [{ image: message, verifiedBy: [message] }],
  }),
)
