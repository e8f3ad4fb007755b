import { describe, expect, test } from 'vitest'
import { LINT } from './saved-names-setup.ts'
import { POLICY, PROJECT, SECOND, saved } from './saved-project.ts'

describe('a file in the policy folder that is not read', () => {
  test.each([
    ['b.YAML', 'rename it to b.yaml'],
    ['b.Yml', 'rename it to b.yaml'],
    ['b.JSON', 'rename it to b.yaml'],
    ['team/b.yaml.txt', 'rename it to b.yaml'],
    ['b.yaml ', 'rename it to b.yaml'],
    ['b.txt', 'rename it to b.yaml'],
    ['b', 'rename it to b.yaml'],
    ['b.yalm', 'rename it to b.yaml'],
    ['b.yaml.rtf', 'save it as plain text in b.yaml'],
  ])('is named if it is "%s", and the project still loads', async (name, fix) => {
    const { run } = await saved({ ...PROJECT, [`policies/${name}`]: SECOND })
    expect(await run(LINT)).toMatchObject({
      code: 0,
      out: `@/policies/${name}: warning: is skipped and will not be deployed: only names that end in .yaml, .yml or .json, in lower case, are read; ${fix}\n1 file, 1 policy: no errors, 1 warning\n`,
    })
  })

  test('is named by a build that finds no policy', async () => {
    const { run } = await saved({
      'countersign.yaml': PROJECT['countersign.yaml'],
      'policies/a.yaml.txt': POLICY,
    })
    expect(await run('build --config @/countersign.yaml --out @/dist')).toMatchObject({
      code: 2,
      err: expect.stringContaining('@/policies/a.yaml.txt  is skipped'),
    })
  })
})

test('an empty policy file is named', async () => {
  const { run } = await saved({ ...PROJECT, 'policies/b.yaml': '\n' })
  expect((await run(LINT)).out).toContain('@/policies/b.yaml: warning: is empty')
})
