import { expect } from 'vitest'
import { testVariants } from '#test/runner/variants.ts'
import { denyIf, expiring, is, kinds, oldException, oldPolicy, TTL, translated } from './setup.ts'

const PATTERN = { pattern: { spec: { '=(hostPID)': false } } }
const LABEL = "{{ request.object.metadata.labels.tier || '' }}"
const deny = (key: unknown, operator = 'Equals', value: unknown = 'a', rule = {}) =>
  oldPolicy(denyIf(is(key, operator, value)), rule)
const CONDITION = 'validate.deny.conditions.all[0]'
const foreach = (entry: object) =>
  oldPolicy({ foreach: [{ list: 'request.object.spec.containers', ...entry }] })

testVariants<[string, object | object[], string, string]>(
  [
    [
      'a call to the API server',
      deny('{{ count }}', 'Equals', 1, { context: [{ name: 'count', apiCall: {} }] }),
      CONDITION,
      'the context entry count, with its apiCall',
    ],
    [
      'the images of Kyverno',
      deny('{{ images.containers.a.tag }}'),
      CONDITION,
      'the variable images',
    ],
    ['another function', deny('{{ time_now() }}'), CONDITION, 'time_now()'],
    [
      'an expression that is no JMESPath',
      deny('{{ request.object.spec..a }}'),
      CONDITION,
      '"request.object.spec..a" is not JMESPath',
    ],
    [
      'a variable within a variable',
      deny('{{ request.object.data."{{ request.name }}" }}'),
      CONDITION,
      'a variable within a variable',
    ],
    [
      'a variable in the jmesPath of a variable',
      deny('{{ tier }}', 'Equals', 'a', {
        context: [{ name: 'tier', variable: { value: {}, jmesPath: '"{{ request.name }}"' } }],
      }),
      CONDITION,
      'a variable within a variable',
    ],
    [
      'a number that would be rounded',
      deny(LABEL, 'Equals', 2 ** 53 + 2),
      '',
      'more than 15 digits',
    ],
    [
      'too many defaults in one text',
      deny(
        [...'abcdefghij']
          .map((key) => `{{ request.object.metadata.labels.${key} || '-' }}`)
          .join(''),
      ),
      CONDITION,
      'such a long CEL expression',
    ],
    [
      'an existence anchor in a foreach whose errors are ignored',
      oldPolicy(
        {
          foreach: [
            {
              list: 'request.object.spec.containers',
              pattern: { '^(ports)': [{ name: 'a' }], name: 'b' },
            },
          ],
        },
        {},
        { failurePolicy: 'Ignore' },
      ),
      'validate',
      'failurePolicy: Ignore',
    ],
    [
      'an exception whose end is not known',
      [oldPolicy(PATTERN), expiring({ labels: { [TTL]: '1d' } })],
      '',
      'its expiry date is not known',
    ],
    [
      'a wildcard for a number in a foreach',
      foreach({ pattern: { ports: [{ containerPort: '*3' }] } }),
      'validate.foreach[0].pattern',
      'a number',
    ],
    ['an unknown operator', deny(LABEL, 'Near'), CONDITION, 'the operator Near'],
    [
      'a list with a whole number, which Kyverno finds different from the same list in a request',
      deny('{{ request.object.spec.securityContext.supplementalGroups }}', 'Equals', [2]),
      CONDITION,
      'a list or an object that has a whole number',
    ],
    [
      'a result that depends on the release',
      deny(LABEL, 'NotEquals'),
      CONDITION,
      'set --kyverno-version',
    ],
    [
      'a missing field in a foreach',
      foreach(denyIf(is('{{ element.tty }}', 'Equals', true))),
      'validate.foreach[0]',
      'set --kyverno-version',
    ],
    [
      'a reference',
      oldPolicy({ pattern: { spec: { a: '$(./../b)' } } }),
      'validate.pattern',
      'a reference',
    ],
    ['an unknown field', foreach({ patern: {} }), 'validate.foreach[0].patern', 'unknown field'],
    [
      'roles',
      oldPolicy(PATTERN, { exclude: { clusterRoles: ['admin'] } }),
      'exclude.clusterRoles',
      'do not include roles',
    ],
    [
      'a wildcard within a kind',
      oldPolicy(PATTERN, { match: kinds('Pod*') }),
      'match.any[0].resources.kinds[0]',
      'the wildcard in Pod*',
    ],
    [
      'exclusions from Pod Security',
      oldPolicy({ podSecurity: { level: 'baseline', exclude: [{}] } }),
      'validate.podSecurity.exclude',
      'exclusions',
    ],
    [
      'params',
      oldPolicy({ cel: { paramKind: {}, expressions: [] } }),
      'validate.cel.paramKind',
      'params',
    ],
    [
      'CEL that does not load',
      oldPolicy({ cel: { expressions: [{ expression: 'authorizer.a' }] } }),
      '',
      'would not load',
    ],
    [
      'signed manifests',
      oldPolicy({ manifests: { attestors: [] } }),
      'validate.manifests',
      'validate.manifests',
    ],
    [
      'an exception that cannot be translated',
      [oldPolicy(PATTERN), oldException({ match: { any: [{ clusterRoles: ['admin'] }] } })],
      '',
      'its exception at',
    ],
  ],
  ([name]) => name !== 'too many defaults in one text',
)('a rule with %s is omitted, and its place is named', async (_, documents, place, reason) => {
  const version = reason.includes('--kyverno-version') ? null : undefined
  const { code, policies, omitted, rules } = await translated([documents].flat(), version)
  const path = ['spec.rules[0]', place].filter(Boolean).join('.')
  expect({ code, policies, omitted, rules }).toMatchObject({
    code: 1,
    policies: [],
    omitted: [{ level: 'omitted', path, message: expect.stringContaining(reason) }],
    rules: [{ policy: 'old', name: 'check', type: 'validate', policies: [] }],
  })
})
