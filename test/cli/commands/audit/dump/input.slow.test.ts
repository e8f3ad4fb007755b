import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { stringify } from 'yaml'
import type { JsonObject } from '#shared/json.ts'
import { audit, folder, run, signedPod, unsignedPod, useDumps, world } from './setup.ts'

useDumps()

describe('input', () => {
  test.each<[string, (pod: JsonObject) => string]>([
    ['a List in YAML', (pod) => stringify({ apiVersion: 'v1', items: [pod], kind: 'List' })],
    ['a single Pod', (pod) => JSON.stringify(pod)],
    [
      'a raw PodList',
      ({ kind: _, apiVersion, ...pod }) =>
        JSON.stringify({ kind: 'PodList', apiVersion, items: [pod] }),
    ],
  ])('%s is read', async (_, write) => {
    expect((await run(write(unsignedPod('web')))).code).toBe(1)
  })

  test.each<[string, string, string[], RegExp]>([
    ['an empty dump', '', [], /dump\.json is empty/],
    ['an empty list', '{"apiVersion": "v1", "kind": "List", "items": []}', [], /no Pods in/],
    [
      'one page of a list',
      '{"kind": "PodList", "apiVersion": "v1", "metadata": {"continue": "a"}, "items": [{}]}',
      [],
      /only one page/,
    ],
    [
      'a dump that is cut off',
      '{"apiVersion": "v1", "kind": "List", "items": [{"kind"',
      [],
      /dump\.json:1/,
    ],
    ['an unknown cluster', '', ['--cluster', 'test'], /has no cluster test; it has prod/],
    ['a missing policy folder', '', ['--policies', 'absent'], /absent/],
  ])('%s exits with 2', async (_, text, args, message) => {
    expect(await run(text, { args })).toEqual({
      code: 2,
      out: '',
      err: expect.stringMatching(message),
    })
  })

  test('an empty file beside a good one exits with 2', async () => {
    const empty = path.join(folder, 'empty.json')
    await writeFile(empty, '')
    expect((await run([signedPod('web')], { args: ['-f', empty] })).code).toBe(2)
  })

  test.each([[{}], [{ containers: [{ name: 'a' }] }], [{ containers: [{ image: 'No Image' }] }]])(
    'a Pod with the spec %j is never clean',
    async (spec) => {
      expect((await audit([{ ...signedPod('web'), spec }])).found).toEqual(['web unknown'])
    },
  )

  test('a registry that is down makes every result unknown', async () => {
    world.registry.failures.add({ kind: 'down' })
    const { found, code } = await audit([signedPod('a'), unsignedPod('b')])
    expect({ found, code }).toEqual({ found: ['a unknown', 'b unknown'], code: 2 })
  })
})
