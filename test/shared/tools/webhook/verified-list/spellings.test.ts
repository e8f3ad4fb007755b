import { expect, test } from 'vitest'
import { getWebhooks } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { createPassingTest } from '#shared/tools/webhook/verified-list/passing/explain.ts'
import { covering, DIGEST, exempting, NOW, openFilter } from './filter-setup.ts'
import { exception, named, rule } from './passing/documents.ts'
import { subjectOf, withCondition } from './setup.ts'
import { defaultDeny, generate, POLICY, podOf } from './twin-fixtures.ts'

// The API server sees a name with the digest that mutate has added, and the functions do not.

const every = (test: string) => `object.spec.containers.all(c, ${test})`
const NO_LATEST = every("!c.image.endsWith(':latest')")
const [LATEST, RELEASE] = [`own.test/web:latest${DIGEST}`, `own.test/web:1${DIGEST}`]
const OF_VARIABLES = named('variables', 'object.spec.containers.map(c, c.image)')

// biome-ignore format: one row per line
test.each<[string, object[], string, string]>([
  ['a ban of latest, for a release', [rule(NO_LATEST)], RELEASE, ''],
  ['a ban of latest, for that tag', [rule(NO_LATEST)], LATEST, 'not-passed'],
  ['a ban through a variable', [rule("variables.a.all(i, i != 'own.test/web:latest')", OF_VARIABLES)], LATEST, 'not-passed'],
  ['a ban that cuts the digest off', [rule(every("c.image.split('@')[0].split(':')[1] != 'latest'"))], RELEASE, ''],
  ['a ban that takes the name apart', [rule(every("c.image.split(':')[1] != 'latest'"))], LATEST, 'obstacle'],
  ['a ban from which the Pod is exempt', [rule(NO_LATEST), exception("request.namespace == 'default'")], LATEST, ''],
  ['a rule that requires a digest', [rule(every("c.image.contains('@')"))], LATEST, ''],
  ['a condition that the digest makes false', [rule('false', withCondition(every("!c.image.contains('@')")))], RELEASE, 'not-passed'],
  ['an exception that the digest makes true', [rule('false'), exception(NO_LATEST)], LATEST, 'not-passed'],
])('the copy of %s', async (_, documents, image, fault) => {
  const { passing } = await findVerifiedLists(await subjectOf([covering(['*'], {}, 'pinning'), ...documents]))
  const faults = passing[0] && createPassingTest(passing[0])(podOf(image), { username: 'a' }, NOW)
  expect(faults?.map(({ kind }) => kind).join() ?? 'obstacle').toBe(fault)
})

test.each<[string, string, object[], boolean]>([
  ['a tag is not copied', NO_LATEST, [POLICY], false],
  ['a tag is copied if nothing pins', NO_LATEST, [], true],
  [
    'a tag is copied beside a trial',
    NO_LATEST,
    [covering(['*'], { validationActions: ['Audit'] })],
    true,
  ],
  ['a registry is copied', every("c.image.startsWith('own.test/')"), [POLICY], true],
])('a match condition about %s', async (_, expression, others, isCopied) => {
  const documents = [rule('false', withCondition(expression), 'rule'), ...others]
  const { wanted } = await generate(documents, { replacements: undefined })
  expect(JSON.stringify(wanted.flatMap(getWebhooks)).includes(expression)).toBe(isCopied)
})

test.each<[string, object, string[], boolean]>([
  ['stays in the entry if mutate may have added it', POLICY, ['@*'], false],
  ['is left out if each tag is exempt too', POLICY, [':*', '@*'], true],
  ['is left out if nothing pins', { ...defaultDeny(), metadata: { name: 'p' } }, ['@*'], true],
])('a digest under an exception for any digest %s', async (_, policy, ends, isLeftOut) => {
  const { getName } = await openFilter([policy, exempting(ends.map((end) => `own.test/web${end}`))])
  expect(getName([RELEASE]) === getName([])).toBe(isLeftOut)
})
