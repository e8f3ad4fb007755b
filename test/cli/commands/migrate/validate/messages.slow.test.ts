import { expect, test } from 'vitest'
import { denyIf, is, kinds, oldPolicy, pod, translated, widget, withImages } from './setup.ts'

const TAGGED = { pattern: { spec: { containers: [{ image: '!*:latest' }] } } }
const bad = withImages('a:latest')

test.each<[string, object, ReturnType<typeof pod>, string]>([
  ['the message, on one line', { ...TAGGED, message: 'Use\na tag.\n' }, bad, 'Use a tag.'],
  [
    'the rule and the field, without a message',
    TAGGED,
    bad,
    'rule check failed (spec.containers[].image)',
  ],
  [
    'the field that failed, of several',
    { message: 'Stay apart.', pattern: { spec: { '=(hostPID)': false, '=(hostIPC)': false } } },
    pod({ hostIPC: true }),
    'Stay apart. (spec.hostIPC)',
  ],
  [
    'the values of its variables',
    {
      ...TAGGED,
      message:
        "{{ request.operation }} of {{request.object.metadata.name}} by {{ request.object.metadata.labels.team || 'nobody' }}",
    },
    bad,
    'CREATE of web by nobody',
  ],
  [
    'a message that is one variable',
    { ...TAGGED, message: '{{ request.object.kind }}' },
    bad,
    'Pod',
  ],
  [
    'the variables that can be replaced',
    { ...TAGGED, message: '{{ request.namespace }}: {{ element }}' },
    bad,
    'shop: {{ element }}',
  ],
  [
    'the message of the condition that holds',
    {
      message: 'Stop',
      deny: {
        conditions: {
          any: [
            { ...is(1, 'Equals', 2), message: 'a' },
            { ...is('{{ request.name }}', 'Equals', 'web'), message: 'b' },
          ],
        },
      },
    },
    bad,
    'Stop; b',
  ],
  [
    'the variable that has no value',
    denyIf(is('{{ request.object.spec.priority }}', 'Equals', 1)),
    bad,
    'The rule needs a value for request.object.spec.priority, but a field is missing or has another type.',
  ],
])('a denial has %s', async (_, validate, object, message) => {
  const { decide } = await translated([oldPolicy(validate)])
  expect(await decide([object])).toEqual([`Policy old failed: ${message}`])
})

test.each([
  ['`100`', 'is 100.'],
  ["''", 'is .'],
])('the default %s of a field whose type is not known is shown', async (fallback, shown) => {
  const message = `The size is {{ request.object.spec.size || ${fallback} }}.`
  const { decide } = await translated([
    oldPolicy({ message, deny: {} }, { match: kinds('Widget') }),
  ])
  expect(await decide([widget({})])).toEqual([expect.stringContaining(shown)])
})
