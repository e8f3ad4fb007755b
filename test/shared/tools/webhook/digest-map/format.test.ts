import { expect, test } from 'vitest'
import { stringsAt } from '#shared/json/fields.ts'
import { formatMapRules, parseMap } from '#shared/tools/webhook/digest-map/format.ts'

const digest = `sha256:${'a'.repeat(64)}`
const WEB = { namespace: 'shop', owner: '1f', tag: 'own.test/web:1', digest }
const QUEUE = { ...WEB, namespace: 'tools', owner: '1e/queue-7' }
const REPORT = { ...WEB, owner: 'report' }

const toRule = (resource: string, ...resourceNames: string[]) => ({
  verbs: ['hint'],
  apiGroups: ['verified.countersign.dev'],
  resources: [resource],
  resourceNames,
})

test('the map has one rule for each first character of an owner, whatever the order of its tags', () => {
  const image = `own.test/web:1@${digest}`
  const rules = [
    toRule('owners-1', `shop 1f ${image}`, `tools 1e/queue-7 ${image}`),
    toRule('owners-r', `shop report ${image}`),
  ]
  expect(formatMapRules([REPORT, QUEUE, WEB])).toEqual(rules)
  expect(formatMapRules([WEB, REPORT, QUEUE])).toEqual(rules)
  expect(parseMap({ rules })).toEqual([WEB, QUEUE, REPORT])
})

test('owners that share a first character are spread over short rules', () => {
  const tags = Array.from({ length: 450 }, (_, at) => ({ ...WEB, owner: `report-${100 + at}` }))
  const rules = formatMapRules(tags)
  expect(rules.map((rule) => stringsAt(rule, 'resourceNames').length)).toEqual([200, 200, 50])
  expect(parseMap({ rules })).toEqual(tags)
})

test.each([
  ['a role without rules', null],
  ['a rule without resources', [{ verbs: ['get'], nonResourceURLs: ['/healthz'] }]],
  ['a name in the rule of other owners', [toRule('owners-2', `shop 1f web:1@${digest}`)]],
  ['a name without a digest', [toRule('owners-1', 'shop 1f web:1')]],
  ['a name with text after its digest', [toRule('owners-1', `shop 1f web:1@${digest} more`)]],
])('no tag is read from %s', (_, rules) => {
  expect(parseMap({ rules })).toEqual([])
})
