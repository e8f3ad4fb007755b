import { mkdirSync, readdirSync, renameSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { writeProject } from '#test/cli/commands/bundle-project.ts'
import { scratch } from '#test/cli/commands/simulate/scratch.ts'
import { imagePolicy } from '#test/cli/commands/simulate/signed-project.ts'
import { countersign } from '#test/cli/harness.ts'
import { POD } from '#test/shared/tools/apiserver/input/manifests.ts'

const FOLDER = "my (new) prój #1 50% $x 'q' & [a]?"
const FILE = 'team a/signed "images" `$x` \\ #2 ü.json'

test('odd names of a project and its policies reach no file name of a bundle, and break none', async () => {
  const { at } = scratch({ pod: [POD] })
  const inside = (name: string) => at(path.join(FOLDER, name))
  mkdirSync(inside('our policies/team a'), { recursive: true })
  const policies = [imagePolicy('never', 'false')]
  await writeProject(inside(''), { policies, members: { policies: 'our policies' } })
  renameSync(inside('policies.json'), inside(`our policies/${FILE}`))
  const run = (...args: string[]) => countersign([...args, '--config', inside('countersign.yaml')])

  const signed = inside('signed policies.json')
  expect((await run('bundle', '--key', inside('policies.key'), '--out', signed)).code).toBe(0)
  expect((await run('bundle', '--inspect', signed)).out).toContain('valid bundle')

  await writeProject(inside(''), { bundle: null, members: { policies: 'our policies' } })
  const out = inside('out %20 #')
  expect((await run('build', '--out', out)).code).toBe(0)
  const names = readdirSync(out, { recursive: true, encoding: 'utf8' })
  expect(names).toContain('worker/index.mjs')
  expect(names.filter((name) => !/^[\w./-]+$/.test(name))).toEqual([])

  const answered = await countersign(['simulate', '-f', at('pod'), '--bundles', out, '-o', 'json'])
  expect([answered.code, answered.out]).toEqual([1, expect.stringContaining('failed: not so')])
})
