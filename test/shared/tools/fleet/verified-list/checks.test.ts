import { expect, test } from 'vitest'
import { Checks } from '#shared/tools/fleet/verified-list/checks.ts'
import type { EntryVerdict } from '#shared/tools/fleet/verified-list/verdicts.ts'
import type { ImageList } from '#shared/tools/webhook/verified-list/lists.ts'

// A refresh verifies an entry once for each Pod that needs it, in a random order.

const VERDICTS = {
  'a pass': { status: 'pass' },
  'an outage': { status: 'unavailable', message: 'down' },
  'a time limit': { status: 'rejected', message: 'too old', passesUntil: 1 },
  'a rewrite': { status: 'rejected', message: 'rewritten', isRewritten: true },
} satisfies Record<string, EntryVerdict>

type Name = keyof typeof VERDICTS

async function verifyInOrder(...names: Name[]) {
  const verify = async () => VERDICTS[names.shift()!]
  const checks = new Checks(new Map([[{ hash: 'a' } as ImageList, verify]]), {
    namespaces: undefined,
    span: { from: 0, until: 2 },
    signal: new AbortController().signal,
  })
  checks.addStored([{ hash: 'a', name: 'web', until: 1 }])
  while (names.length > 0) await checks.listTasks()[0]!.run()
  return checks.listResults()[0]?.verdict
}

test.each<[Name, Name]>([
  ['a rewrite', 'a time limit'],
  ['a rewrite', 'an outage'],
  ['a rewrite', 'a pass'],
  ['a time limit', 'an outage'],
  ['a time limit', 'a pass'],
])('%s counts for an entry, also before or after %s', async (worse, other) => {
  expect(await verifyInOrder(worse, other)).toBe(VERDICTS[worse])
  expect(await verifyInOrder(other, worse)).toBe(VERDICTS[worse])
})
