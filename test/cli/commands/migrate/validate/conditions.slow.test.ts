import { expect, test } from 'vitest'
import {
  controller,
  denyIf,
  is,
  kinds,
  oldPolicy,
  play,
  pod,
  type Row,
  widget,
  withImages,
} from './setup.ts'

const deny = (...all: object[]) => oldPolicy(denyIf(...all))
const LABEL = "{{ request.object.metadata.labels.tier || '' }}"
const tier = (value: string) => pod({}, { labels: { tier: value } })
const CONTAINERS = 'request.object.spec.[containers, initContainers][]'
const ports = (...hostPorts: (number | undefined)[]) =>
  pod({
    containers: [
      {
        name: 'a',
        image: 'a',
        ports: hostPorts.map((hostPort) => ({ containerPort: 1, hostPort })),
      },
    ],
  })

test.each<Row>([
  ['a deny without conditions', oldPolicy({ deny: {} }), [widget({})], [pod()]],
  [
    'a default, and a wildcard in the value',
    deny(is(LABEL, 'Equals', 'gold*')),
    [pod(), tier('a')],
    [tier('golden')],
  ],
  [
    'a default replaces an empty value too',
    deny(is("{{ request.object.metadata.labels.tier || 'none' }}", 'Equals', 'none')),
    [tier('a')],
    [pod(), tier('')],
  ],
  [
    'a missing field without a default denies',
    deny(is('{{ request.object.metadata.labels.tier }}', 'Equals', 'gold')),
    [tier('a')],
    [pod(), tier('gold')],
  ],
  [
    'a missing field admits under failurePolicy: Ignore',
    oldPolicy(
      denyIf(is('{{ request.object.metadata.labels.tier }}', 'Equals', 'gold')),
      {},
      { failurePolicy: 'Ignore' },
    ),
    [pod(), tier('a')],
    [tier('gold')],
  ],
  [
    'a missing field is not reached after a condition that is false',
    deny(is(LABEL, 'Equals', 'gold'), is('{{ request.object.spec.priority }}', 'LessThan', 5)),
    [pod(), pod({ priority: 5 }, { labels: { tier: 'gold' } })],
    [tier('gold')],
  ],
  [
    'a missing field is reached before a condition that is false',
    deny(is('{{ request.object.spec.priority }}', 'LessThan', 5), is(LABEL, 'Equals', 'gold')),
    [pod({ priority: 1 })],
    [pod()],
  ],
  [
    'any and all together',
    oldPolicy({
      deny: {
        conditions: {
          any: [is(LABEL, 'Equals', 'a'), is(LABEL, 'Equals', 'b')],
          all: [is('{{ request.namespace }}', 'AnyIn', ['sh*'])],
        },
      },
    }),
    [tier('c'), pod({}, { namespace: 'lab', labels: { tier: 'a' } })],
    [tier('a'), tier('b')],
  ],
  [
    'a number differs from a word since 1.19',
    deny(is(LABEL, 'NotEquals', 'gold')),
    [tier('gold')],
    [tier('a'), tier('10')],
  ],
  [
    'a number does not differ from a word before 1.19',
    deny(is(LABEL, 'NotEquals', 'gold')),
    [tier('gold'), tier('10')],
    [tier('a')],
    '1.18',
  ],
  [
    'a quantity in a text',
    deny(is(LABEL, 'GreaterThan', '1Gi')),
    [tier('1024Mi'), tier('a'), pod()],
    [tier('2G')],
  ],
  [
    'a duration in a text',
    deny(is(LABEL, 'GreaterThan', '8h')),
    [tier('480m'), tier('28800')],
    [tier('481m'), tier('28801')],
  ],
  [
    'a version in a text',
    deny(is(LABEL, 'LessThan', '1.10.0')),
    [tier('1.10.1'), tier('old')],
    [tier('1.9.0')],
  ],
  [
    'a range, for a projection over several lists',
    deny(is(`{{ ${CONTAINERS}.ports[].hostPort }}`, 'AnyNotIn', '5000-6000')),
    [pod(), ports(undefined, 5000)],
    [ports(5000, 80), controller('Deployment', ports(80))],
  ],
  [
    'a length, also of a filter',
    deny(
      is(
        "{{ request.object.spec.containers[?ends_with(image, ':latest')] | length(@) }}",
        'GreaterThan',
        1,
      ),
    ),
    [withImages('a:latest', 'b:1')],
    [withImages('a:latest', 'b:latest')],
  ],
  [
    'whether nested lists have an item',
    deny(is('{{ length(request.object.spec.containers[].ports[]) }}', 'GreaterThan', 0)),
    [pod()],
    [ports(80)],
  ],
  [
    'the keys of a map',
    deny(is('{{ request.object.metadata.labels.keys(@) }}', 'AnyNotIn', ['tier', 'app*'])),
    [tier('a')],
    [pod({}, { labels: { team: 'a' } }), pod()],
  ],
  [
    'a backslash in a regular expression is no escape of JMESPath',
    deny(
      is(
        String.raw`{{ regex_match('^\d\\$', request.object.spec.hostname || '') }}`,
        'Equals',
        true,
      ),
    ),
    [pod({ hostname: '1$' })],
    [pod({ hostname: '1\\' })],
  ],
  [
    'a variable of the context, with its default',
    oldPolicy(denyIf(is('{{ tier }}', 'AnyNotIn', ['gold', 'free'])), {
      context: [
        { name: 'unused', apiCall: { urlPath: '/api' } },
        {
          name: 'tier',
          variable: { jmesPath: 'request.object.metadata.labels.tier', default: 'free' },
        },
      ],
    }),
    [pod(), tier('gold')],
    [tier('a')],
  ],
  [
    'a field below null is null, which no operator holds for',
    oldPolicy(
      { deny: {} },
      {
        match: kinds('Widget'),
        preconditions: [is('{{ request.object.spec.size.unit }}', 'NotEquals', true)],
      },
    ),
    [widget({ size: null }), widget({ size: [] }), widget({ size: { unit: true } })],
    [widget({ size: {} }), widget({ size: { unit: 1 } })],
  ],
  [
    'a field of any type against a number',
    oldPolicy(denyIf(is('{{ request.object.spec.size || `100` }}', 'GreaterThan', 3)), {
      match: kinds('Widget'),
    }),
    [3, '2.5', 'big', [9]].map((size) => widget({ size })),
    [3.5, '4', '4s', null].map((size) => widget({ size })),
  ],
  [
    'a long chain of defaults',
    deny(
      is(
        `{{ ${[...'abcdefghijkl'].map((key) => `request.object.metadata.labels.${key}`).join(' || ')} || '' }}`,
        'Equals',
        'gold',
      ),
    ),
    [pod(), pod({}, { labels: { b: 'a', l: 'gold' } })],
    [pod({}, { labels: { a: '', l: 'gold' } })],
  ],
  [
    'a list in JSON',
    deny(is(LABEL, 'AnyIn', '["gold", "free"]')),
    [pod(), tier('a')],
    [tier('free')],
  ],
  [
    'a precondition reads the template of a controller',
    oldPolicy({ deny: {} }, { preconditions: [is(LABEL, 'Equals', 'gold')] }),
    [pod(), controller('CronJob', pod())],
    [tier('gold'), controller('CronJob', tier('gold'))],
  ],
  [
    'a precondition on a missing field denies',
    oldPolicy(
      { pattern: { spec: {} } },
      { preconditions: [is('{{ request.object.spec.priority }}', 'Equals', 1)] },
    ),
    [pod({ priority: 0 }), pod({ priority: 1 })],
    [pod()],
  ],
])('%s', async (...row) => {
  const { got, expected } = await play(row)
  expect(got).toEqual(expected)
})
