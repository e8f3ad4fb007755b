import { describe, expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { findFailingFields, MAX_FAILING_FIELDS } from '#shared/tools/scan/attribution/fields.ts'
import { creationOf, programsFor } from './attributed.ts'
import { attributed, PARAMS, THING, VARIABLES } from './fields-fixtures.ts'

const RULES: Record<string, [expression: string, fields: string][]> = {
  'only what fails is at fault': [
    ['object.n == 1 && !object.on && object.mode.size() > 3', 'on=false mode'],
    ['!(object.on || object.n != 2)', 'on=false n=2'],
    ['object.jobs.all(j, j.safe)', 'jobs[1].safe=true'],
    ['!object.jobs.exists(j, j.ports.exists(p, p == 22))', 'jobs[1].ports[1]'],
    ['object.jobs.exists(j, !j.safe) == false', 'jobs[1].safe=true'],
    ['object.jobs.all(i, j, i == 0 || j.ports.size() == 5)', 'jobs[1].ports'],
    ["object.metadata.labels.all(k, v, v == 'prod')", 'metadata.labels.env=prod'],
    ["object.metadata.labels.all(k, k == 'prod')", 'metadata.labels.env'],
    ["!('b' in object.tags)", 'tags[1]'],
    ['object.jobs.exists_one(j, j.ports.size() > 0)', 'jobs[0].ports jobs[1].ports'],
  ],
  'a list that lacks an item is at fault itself': [
    ["object.jobs.exists(j, j.name == 'z')", 'jobs'],
    ["object.jobs.exists_one(j, j.name == 'z')", 'jobs'],
    ["'z' in object.tags", 'tags'],
    ["'z' in object.?extra.orValue([])", 'extra'],
    ['variables.unsafe.size() > 1', 'jobs'],
    ['object.jobs[7].safe == true', 'jobs'],
  ],
  'values are followed': [
    ['variables.all.all(j, has(j.safe) && j.safe)', 'jobs[1].safe=true hooks[0].safe=true'],
    ['variables.isOff', 'on=false'],
    ['variables.spec.a == 1', 'spec.a=1'],
    ['size(variables.unsafe) == 0', 'jobs[1].safe=true'],
    ['1 > size(variables.unsafe)', 'jobs[1].safe=true'],
    ['variables.unsafe.map(j, j.name) == []', 'jobs[1].safe=true'],
    ['variables.unsafe.all(j, has(j.reason))', 'jobs[1].reason'],
    ['object.jobs.map(j, j.safe).all(s, s)', 'jobs[1].safe=true'],
    ['object.jobs.map(j, j.ports).flatten().all(p, p > 22)', 'jobs[1].ports[1]'],
    ['[object.jobs, object.hooks].all(list, list.all(object, has(object.safe)))', 'hooks[0].safe'],
    ['object.on ? object.n == 2 : object.mode == 2', 'n=2'],
    ['has(object.a) ? object.a == 2 : false', 'a=2'],
    ['object.on ? false : true', 'on=false'],
    ['object.?a.b.orValue(false) == true', 'a.b=true'],
    ['object.?a.orValue(object.n) == 2', 'n=2'],
    ['object.?a == optional.of(true)', 'a=true'],
    ['object.?a.hasValue()', 'a'],
    ['object.?jobs.optMap(l, l[1].safe).orValue(true) == true', 'jobs[1].safe=true'],
    ['object.?jobs.optMap(l, l.all(j, j.safe)).orValue(true)', 'jobs[1].safe'],
    ["object.metadata.labels[?'a/b'].orValue('') == 'c'", 'metadata.labels[a/b]=c'],
    ['params.labels.all(k, k in variables.labels)', 'metadata.labels.team'],
    ['params.labels.filter(k, !(k in variables.labels)).size() == 0', 'metadata.labels.team'],
    ["object.mode.split('a').all(part, part == 'l')", 'mode'],
    ["object.metadata.labels.transformMap(k, v, v + 'x').env == 'x'", 'metadata.labels'],
  ],
  'an error is the fault of the missing key': [
    ['object.a.b > object.n', 'a.b'],
    ['!has(object.a.b)', 'a'],
    ['object.extra.all(x, x)', 'extra'],
    ['(object.jobs + object.extra).all(j, true)', 'extra'],
    ['variables.all.filter(j, j.safe).size() > 0', 'hooks[0].safe'],
    ['object.hooks.exists(h, h.safe)', 'hooks[0].safe'],
    ["'team' in object.metadata.annotations", 'metadata.annotations.team'],
    ['object.mode.startsWith(params.absent)', ''],
  ],
  'guards and exemptions are not at fault': [
    ["object.kind != 'Thing'", ''],
    ["['Thing'].all(k, object.kind != k) || !object.on", 'on=false'],
    ["object.kind == 'Other' && object.a == 1 || object.kind == 'Thing' && object.n == 2", 'n=2'],
    ["!object.on || object.metadata.namespace == 'kube-system'", 'on=false'],
    ["request.userInfo.username == 'root' || !object.on", 'on=false'],
    ["'exempt' in variables.labels || !object.on", 'on=false'],
    ["object.n == 2 || 'exempt' in variables.labels", 'n=2'],
    ["object.jobs.all(j, j.name == 'proxy' || j.safe)", 'jobs[1].safe=true'],
    ['!has(object.n) || object.n == 2', 'n=2'],
  ],
  'one choice gives a fix': [
    ['object.on != true', 'on=false'],
    ["'strict' == object.mode", 'mode=strict'],
    ["object.mode in ['strict']", 'mode=strict'],
    ['object.n == params.n', 'n=3'],
    ['!has(object.n)', '-n'],
    ['(object.a == 1 || object.n == 2) && !object.on', 'on=false n a'],
  ],
  'anything less gives none': [
    ['object.n == 2 || object.n == 3', 'n'],
    ['object.n >= params.n', 'n'],
    ['!has(object.n) || object.n < params.absent', 'n'],
    ['!has(object.n) || object.n > 1', 'n'],
    ['!has(object.n) || !has(object.on)', 'n on'],
    ['object.mode in params.modes', 'mode'],
    ['params.modes.exists(m, object.mode == m)', 'mode'],
    ["!object.on || 'reason' in variables.labels", 'on metadata.labels.reason'],
    ['object.?a.orValue(object.?b.orValue(0)) == 1', 'a b'],
    ['object.mode == object.metadata.name', 'mode metadata.name'],
    ['object.mode == request.userInfo.username', 'mode'],
    ['object.n == 2 && object.n < 2', 'n'],
    ['object.n == 2 && object.n < 2 && has(object.a)', 'n a'],
    ['object.n == 2 && params.n == 0', 'n'],
    ['object.jobs.filter(j, has(j.safe)).size() <= 1', 'jobs[0].safe jobs[1].safe'],
  ],
  'no fix changes identity or drops data': [
    ["object.metadata.namespace == 'prod'", 'metadata.namespace'],
    ["object.jobs.all(j, j.name == 'a')", 'jobs[1].name'],
    ["object.selector.app == 'web'", 'selector.app'],
    ['!has(object.jobs) && !has(object.mode)', 'jobs mode'],
    ["object.mode == ''", 'mode'],
    ["object.tags == 'a'", 'tags'],
    ["object.tags.all(t, t == 'a')", 'tags[1]'],
    ['object.mode.a == 1', 'mode.a'],
  ],
}

describe.each(Object.entries(RULES))('%s', (_, rows) => {
  test.each(rows)('%s is attributed to %j', (expression, fields) => {
    expect(attributed(expression)).toBe(fields)
  })
})

test.each([
  ['a zero value that it drops', 'object.spec.hostPID == false', 'spec.hostPID'],
  ['a zero value that may be absent', '!object.spec.?hostPID.orValue(false)', 'spec.hostPID=false'],
  ['a default that returns', '!has(object.spec.enableServiceLinks)', 'spec.enableServiceLinks'],
  ['a value of the wrong type', "object.spec.hostPID == 'no'", 'spec.hostPID'],
  ['an unknown field', 'object.spec.hostPid == true', 'spec.hostPid'],
])('a fix has to survive the API server: %s', (_, expression, fields) => {
  expect(attributed(expression, { apiVersion: 'v1', kind: 'Pod', spec: { hostPID: true } })).toBe(
    fields,
  )
})

test('an explanation does not depend on the objects that were explained before', () => {
  const changes: JsonObject[] = [
    { on: false },
    { n: '1' },
    { a: { b: 0 } },
    { mode: 'l' },
    { tags: ['b', 'a'] },
    { extra: [{}] },
    {
      jobs: [
        { name: 'proxy', safe: false, ports: [22] },
        { name: 'b', safe: true, ports: [443, 80] },
      ],
    },
    { metadata: { name: 'web', namespace: 'shop', labels: { team: 'dev' } } },
  ]
  const inputs = [
    creationOf(THING, PARAMS),
    creationOf(THING, { ...PARAMS, n: 4 }),
    ...changes.map((change) => creationOf({ ...THING, ...change }, PARAMS)),
  ]
  for (const [expression] of Object.values(RULES).flat()) {
    const programs = programsFor(expression, expression.includes('variables') ? VARIABLES : [])
    const shared = inputs.map((input) => findFailingFields({ programs, index: 0, input }))
    // Nothing is shared between kinds.
    const alone = inputs.map((input) => {
      const matched = { ...input.matched, kind: { ...input.matched.kind } }
      return findFailingFields({ programs, index: 0, input: { ...input, matched } })
    })
    expect(shared, expression).toEqual(alone)
  }
})

describe('bounds', () => {
  const large = { jobs: Array.from({ length: 3000 }, () => ({ safe: false })) }

  test('a long list of fields is cut, and then is not a complete fix', () => {
    const fields = attributed('object.jobs.all(j, j.safe)', large).split(' ')
    expect(fields).toHaveLength(MAX_FAILING_FIELDS)
    expect(fields.slice(-2)).toEqual(['jobs[48].safe=true', 'jobs[49].safe'])
  })

  test('work that the validation skipped ends with the budget', () => {
    const cubic = 'object.jobs.all(a, object.jobs.all(b, object.jobs.all(c, !c.safe)))'
    expect(attributed(`object.?a.orValue(0) == 1 && ${cubic}`, large)).toBe('a')
  })

  test.each([
    ['conditions', '!object.on', '$ && $', '$', 'on'],
    ['lists', 'dyn([object.n])', 'dyn([$, $])', 'string($) == ""', 'n'],
  ])('variables that double their %s end', (_, first, next, last, fields) => {
    const variables = Array.from({ length: 41 }, (_, i) => ({
      name: `v${i}`,
      expression: i === 0 ? first : next.replaceAll('$', `variables.v${i - 1}`),
    }))
    expect(attributed(last.replace('$', 'variables.v40'), THING, PARAMS, variables)).toBe(fields)
  })
})
