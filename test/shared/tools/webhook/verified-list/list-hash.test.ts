import { expect, test } from 'vitest'
import { hashList, isWithin } from '#shared/tools/webhook/verified-list/list-hash.ts'
import { compiled } from '../policies.ts'

const policies = await compiled({ name: 'p' })
const signers = (await compiled({ name: 'signer' })).map((policy) => ({ policy, of: policies[0]! }))

test.each<[string, string[], typeof signers]>([
  ['a signer', [], signers],
  ['an exception', ['exempt'], []],
])('a hash that rests on %s does not fit a list without it', async (_, assumptions, signers) => {
  const without = await hashList(policies, 'a', [])
  const resting = await hashList(policies, 'a', assumptions, { signers })
  expect([isWithin(without, resting), isWithin(resting, without)]).toEqual([true, false])
})
