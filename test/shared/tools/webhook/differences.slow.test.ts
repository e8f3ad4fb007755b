import { describe, expect, test } from 'vitest'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { notPassingCondition } from '#shared/tools/webhook/verified-list/passing/condition.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { constraint, generate } from './generate-setup.ts'
import { exception, named, rule } from './verified-list/passing/documents.ts'
import { subjectOf } from './verified-list/setup.ts'

const FIRST = 'object.spec.containers[0]'
const AFFINITY = "object.spec.?affinity.orValue('')"
const NO_AUTOGEN = { autogen: { podControllers: { controllers: [] } } }

async function plan(documents: object[], kubernetes = '1.38') {
  const cluster = { kubernetes, api: { server: 'https://127.0.0.1', tokenEnv: 'A' } }
  const { passing, obstacles } = await findVerifiedLists(await subjectOf(documents, { cluster }))
  return {
    text: passing[0] ? notPassingCondition(passing[0]).expression : '',
    said: obstacles.map(({ message, fix }) => `${message}: ${fix}`),
  }
}

describe('a copied validation', () => {
  // biome-ignore format: one row per line
  testVariants([
    ['compares a boolean', 'object.spec.?hostNetwork.orValue(false) == false'],
    ['compares a label', "object.metadata.labels.all(k, object.metadata.labels[k] == 'a')"],
    ['has the string on the left', `'' == ${AFFINITY}`],
    ['compares a struct with null', 'object.spec.securityContext == null'],
    ['compares a struct with an empty map', 'object.spec.securityContext == {}'],
    ['compares two lists of strings', `${FIRST}.?args.orValue([]) == ['a']`],
    ['compares two maps of amounts', `${FIRST}.resources.limits == ${FIRST}.resources.requests`],
    ['compares two structs of one type', `${FIRST}.livenessProbe == ${FIRST}.readinessProbe`],
    ['compares two such structs that may be absent', `${FIRST}.?livenessProbe.orValue({}) != ${FIRST}.?readinessProbe.orValue({})`],
    ['compares the old and the new affinity', 'object.spec.?affinity.orValue({}) == oldObject.spec.?affinity.orValue({})'],
    ['compares the old and the new containers', 'object.spec.containers == oldObject.spec.containers'],
    ['looks up the keys of a literal', "{'a': 1}.all(k, k in object.metadata.labels)"],
    ['chooses a field in a loop', "['containers', 'initContainers'].all(k, object.spec[k].all(c, c.name == 'a'))"],
    ['has a branch for another kind', "(object.kind == 'Pod' ? object : object.spec.jobTemplate).spec.hostPID == true"],
    ['counts up to a size', 'lists.range(size(object.spec.containers)).all(i, i < 9)'],
  ], oneIn(5))('keeps its text if it %s', async (_, expression) => {
    expect((await plan([rule(expression, NO_AUTOGEN)])).text).toContain(`(${expression})`)
  })

  // biome-ignore format: one row per line
  testVariants([
    ['a struct with a string', `${AFFINITY} == ''`, `!(${AFFINITY} != '')`],
    ['a map with a list', 'object.metadata.labels == []', '!(object.metadata.labels != [])'],
    ["a struct's field with another type", "object.spec.os == {'name': 'a'} || object.spec.affinity == {'podAffinity': 1}", "object.spec.os == {'name': 'a'} || !(object.spec.affinity != {'podAffinity': 1})"],
    ['optionals', 'object.spec.?volumes == optional.of(1)', '!(object.spec.?volumes != optional.of(1))'],
    ['a field of a newer Kubernetes', "object.spec[?'later'].orValue(0) == 0", "!(object.spec[?'later'].orValue(0) != 0)"],
    ['a part of the request', "request.userInfo.groups == dyn('a')", "!(request.userInfo.groups != dyn('a'))"],
    ['a loop variable', "object.spec.containers.all(c, c == 'a')", "object.spec.containers.all(c, !(c != 'a'))"],
    ['operands in parentheses, twice', '(request.object.spec) == (1 == 2) == false', '!((object.spec) != (1 == 2)) == false'],
  ], oneIn(3))('has != where it compares %s', async (_, expression, copy) => {
    const [oldest, newest] = [await plan([rule(expression, NO_AUTOGEN)], '1.30'), await plan([rule(expression, NO_AUTOGEN)])]
    expect(oldest.text).toContain(`(${copy})`)
    expect(newest.text).toBe(oldest.text)
  })

  // biome-ignore format: one row per line
  test.each<[string, object[], string]>([
    ['a variable', [rule("variables.a == ''", named('variables', AFFINITY))], "(!(variables_a != ''))"],
    ['a template', [rule(`${AFFINITY} == ''`)], "(!(podOrTemplate.spec.?affinity.orValue('') != ''))"],
    ['a match condition', [rule('false', named('matchConditions', `${AFFINITY} == ''`))], "(!(podOrTemplate.spec.?affinity.orValue('') != ''))"],
    ['an exception', [rule('false'), exception(`${AFFINITY} == ''`)], "? object.spec : object.spec.template.spec).?affinity.orValue('') != ''))"],
  ])('has != in %s too', async (_, documents, copy) => {
    const { text, said } = await plan(documents)
    expect(text).toContain(copy)
    expect([said, text.includes("affinity.orValue('') ==")]).toEqual([[], false])
  })

  // biome-ignore format: one row per line
  testVariants([
    [`object.spec.securityContext == ${FIRST}.securityContext`, /compares whole objects.*one by one/, `object.spec.securityContext.runAsUser == ${FIRST}.securityContext.runAsUser`],
    [`object.spec.containers.all(c, c.resources != ${FIRST}.resources)`, /compares whole objects/, `object.spec.containers.all(c, c.resources.limits.cpu != ${FIRST}.resources.limits.cpu)`],
    ["[object.metadata.labels] != ['a']", /compares whole objects/, "[object.metadata.labels.a] != ['a']"],
    ['object.spec.securityContext in object.spec.containers.map(c, c.securityContext)', /compares whole objects/, 'object.spec.securityContext.runAsUser in object.spec.containers.map(c, c.securityContext.runAsUser)'],
    [`object.spec.containers.indexOf(${FIRST}) == 0`, /compares whole objects/, `object.spec.containers.map(c, c.name).indexOf(${FIRST}.name) == 0`],
    ['sets.intersects(object.spec.containers, object.spec.initContainers)', /compares whole objects/, 'sets.intersects(object.spec.containers.map(c, c.name), object.spec.initContainers.map(c, c.name))'],
    ['size(object.spec.volumes.distinct()) > 0', /compares whole objects/, 'size(object.spec.volumes.map(v, v.name).distinct()) > 0'],
    ['1 in object.metadata.labels', /key that may not be a string.*string\(\)/, 'string(1) in object.metadata.labels'],
    ['object.metadata.labels[?object.spec.priority].hasValue()', /key that may not be a string/, 'object.metadata.labels[?string(object.spec.priority)].hasValue()'],
    ['has(object.spec.containers[0u].name)', /index that may not be an int.*int\(\)/, 'has(object.spec.containers[int(0u)].name)'],
    [`optional.ofNonZeroValue(${FIRST}.resources).hasValue()`, /ofNonZeroValue.*size\(\)/, `size(${FIRST}.resources) > 0`],
    ['object.spec.hostPID.or(optional.of(true)).hasValue()', /calls or or orValue.*\.\?/, 'object.spec.?hostPID.or(optional.of(true)).hasValue()'],
    ['object.spec.?hostPID.or(object.spec.hostIPC).orValue(true) == true', /calls or or orValue/, 'object.spec.?hostPID.or(object.spec.?hostIPC).orValue(true) == true'],
    ['lists.range(-1) == []', /may be negative.*a constant/, 'lists.range(0) == []'],
    ["'%e'.format([1.5]) != ''", /%e.*1\.33.*%f/, "'%f'.format([1.5]) != ''"],
    [`${FIRST}.?args.orValue('').all(a, a != '')`, /empty string.*1\.38.*\[\]/, `${FIRST}.?args.orValue([]).all(a, a != '')`],
    ['!(double(object.metadata.labels.a) > 5.0)', /NaN.*int\(\)/, '!(int(object.metadata.labels.a) > 5)'],
  ], oneIn(4))('is not made of %s, and the advice works', async (expression, advice, corrected) => {
    expect(await plan([rule(expression)])).toEqual({ text: '', said: [expect.stringMatching(advice)] })
    expect((await plan([rule(corrected)])).said).toEqual([])
  })

  test('is not made of an exception with such a result', async () => {
    const { said } = await plan([rule('false'), exception('1 in object.metadata.labels')])
    expect(said).toEqual([
      expect.stringMatching(/key .* in the exception default\/p-e.*string\(\)/),
    ])
  })
})

describe("in a policy's webhook, the match condition", () => {
  const EVERYTHING = { apiGroups: ['*'], resources: ['*'] }
  const CUSTOM = { apiGroups: ['example.com'], resources: ['widgets'] }
  const CHANGES =
    'object.spec.?template.orValue(object.spec) != oldObject.spec.?template.orValue(oldObject.spec)'

  // biome-ignore format: one row per line
  testVariants<[string, object, string | undefined]>([
    [`${AFFINITY} == ''`, {}, `!(${AFFINITY} != '')`],
    [`${AFFINITY} == ''`, CUSTOM, `${AFFINITY} == ''`],
    ["request.userInfo.groups == dyn('a')", CUSTOM, "!(request.userInfo.groups != dyn('a'))"],
    ["object.metadata.name == 'a'", EVERYTHING, "object.metadata.name == 'a'"],
    ['object.spec == oldObject.spec', EVERYTHING, 'object.spec == oldObject.spec'],
    [CHANGES, EVERYTHING, CHANGES],
    ['double(object.metadata.name) > 1.0', {}, 'double(object.metadata.name) > 1.0'],
    ['1 in object.metadata.labels', {}, undefined],
    [`object.spec.securityContext != ${FIRST}.securityContext`, {}, undefined],
    ['object.spec.hostPID.or(optional.of(true)).hasValue()', {}, undefined],
  ], oneIn(3))('%s for %j is %s', async (expression, members, copy) => {
    const spec = { ...NO_AUTOGEN, matchConstraints: constraint({}, members), ...named('matchConditions', expression) }
    const { validating, notes } = await generate([{ isValidating: true, spec }], { minor: 34 })
    const own = validating.webhooks[0]?.matchConditions?.filter(({ name }) => /(^|-)a$/.test(name))
    expect(own?.map((each) => each.expression) ?? []).toEqual(copy ? [expect.stringContaining(copy)] : [])
    expect(notes.some(({ message }) => message.includes('by the function only'))).toBe(!copy)
  })
})
