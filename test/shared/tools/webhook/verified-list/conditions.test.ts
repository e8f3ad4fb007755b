import { describe, expect, test } from 'vitest'
import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { mergePatch } from '#shared/tools/apiserver/merge/merge-patch.ts'
import { policyDocument } from '../policies.ts'
import { injector, listed, NOW, start, summarize, USUAL } from './conditions-fixtures.ts'
import {
  CREATIONS,
  listingBinding,
  listingRole,
  ownedPod,
  RBAC_RULE,
  RBAC_WRITES,
  STORED,
  UPDATES,
} from './requests.ts'
import { imagePolicy } from './setup.ts'

const ask = await start([imagePolicy()])

describe('the condition', () => {
  test.each(CREATIONS)('sees the creation of %s', (_, pod, fate) => {
    expect(ask(pod)).toEqual([fate, fate])
  })

  test.each(UPDATES)('sees an update that %s', (_, patch, fate) => {
    expect(ask(mergePatch(STORED, patch), STORED)).toEqual([fate, fate])
  })

  test.each<[string, (hash: string) => JsonObject[], string[]]>([
    [
      'has expired',
      (hash) => [listingRole(hash, NOW - 7_200_000), listingBinding()],
      ['skipped', 'sent'],
    ],
    ['has another hash', () => listed('0'), ['sent', 'sent']],
    [
      'is granted by another binding',
      (hash) => [listingRole(hash, NOW), withMetadata(listingBinding(), { name: 'other' })],
      ['sent', 'sent'],
    ],
  ])('skips no validation if the role %s', async (_, getRbac, fates) => {
    expect((await start([imagePolicy()], getRbac))(ownedPod())).toEqual(fates)
  })
})

describe('a policy about roles', async () => {
  const spec = { matchConstraints: { resourceRules: [RBAC_RULE] } }
  const ask = await start([policyDocument({ isValidating: true, spec })])

  test.each(RBAC_WRITES)('sees the creation of %s', (_, object, fate) => {
    expect(ask(object)).toEqual([fate])
  })
})

describe('the configurations', () => {
  test('do not ask it if a Pod webhook sorts later, and say why', async () => {
    expect(await summarize([imagePolicy()], {}, [injector('zzzz', 'pods')])).toEqual([
      ...USUAL.map((line) => line.replace('?', '')),
      expect.stringMatching(/inject.example.com of zzzz; .* before zzz.mutate.countersign.dev$/),
    ])
  })
})
