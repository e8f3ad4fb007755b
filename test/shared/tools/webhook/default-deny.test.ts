import { expect, test } from 'vitest'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { ALL, defaultDeny, generate, getNames, signer, timeout } from './default-deny-fixtures.ts'

test.each<[string, object[], object, string]>([
  ['block lists and scans leave it', [defaultDeny(), ...ALL], {}, 'a+deny b+c s'],
])('the webhook of default deny: %s', async (_, documents, cluster, groups) => {
  const { validating } = await generate(documents, cluster)
  expect(validating.webhooks.map(getNames).sort().join(' ')).toBe(groups)
})

async function findHash(documents: object[]) {
  const { lists } = await findVerifiedLists((await generate(documents, {})).subject)
  return lists.find(({ policies }) => policies.some(({ name }) => name === 'deny'))!.hash
}

test('the signers of other webhooks change that hash, and it does not grow with them', async () => {
  const apart = (names: string) => [
    defaultDeny(),
    ...[...names].map((it) => signer(it, timeout(5))),
  ]
  const hashes = await Promise.all(['a', 'b', 'abc'].map((names) => findHash(apart(names))))
  expect([new Set(hashes).size, hashes.map(({ length }) => length)]).toEqual([3, [32, 32, 32]])
})
