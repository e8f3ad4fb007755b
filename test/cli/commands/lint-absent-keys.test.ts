import { existsSync } from 'node:fs'
import { expect, test } from 'vitest'
import { CONFIG, PROJECT, saved } from './saved-project.ts'

const ALL = ['pin', 'stalewebhooks', 'trialuntildeny', 'deploycheck']
const OTHER_CLUSTER = `  - { name: other, tokens: ["${'b'.repeat(64)}"] }\n`

async function lint(added: string, flags = '--config @/countersign.yaml') {
  const { run } = await saved({ ...PROJECT, 'countersign.yaml': CONFIG + added })
  return run(`lint ${flags}`)
}

test.each([
  ['a config without the keys gets a note for each', '', ALL],
  [
    'a key that is set gets none',
    'staleWebhooks: evaluate\n',
    ['pin', 'trialuntildeny', 'deploycheck'],
  ],
  [
    'the older values are a choice',
    'pin: workloads\nstaleWebhooks: deny\ntrialUntilDeny: false\ndeployCheck: warn\n',
    [],
  ],
  ['pin may be set for every cluster instead', '    pin: workloads\n', ALL.slice(1)],
  ['pin is absent while one cluster lacks it', `    pin: pods\n${OTHER_CLUSTER}`, ALL],
])('%s', async (_, added, anchors) => {
  const { code, err } = await lint(added)
  const noted = err.match(/(?<=^note: .*docs\/guides\/upgrading\.md#)\w+$/gm) ?? []
  expect([code, noted]).toEqual([0, anchors])
})

test('a note names the config, the key and what happens without it', async () => {
  expect((await lint('', '@')).err).toContain(
    'note: @/countersign.yaml: without `trialUntilDeny: true`, a policy that only audits can still block Pods while the functions are down. See ',
  )
})

test('the notes say where their pages are', async () => {
  const folder = /^The pages named docs\/… are in (.+)$/m.exec((await lint('', '@')).err)?.[1]
  expect(existsSync(`${folder}/guides/upgrading.md`)).toBe(true)
})

test('notes are no findings, even with --strict', async () => {
  const { code, out, err } = await lint('', '--config @/countersign.yaml --strict -o json')
  expect([code, err.match(/^note: /gm)?.length]).toEqual([0, ALL.length])
  expect(JSON.parse(out)).toEqual({ files: 1, policies: 1, errors: 0, warnings: 0, findings: [] })
})

test('linting one policy says nothing about the config', async () => {
  expect((await lint('', '@/policies/a.yaml --config @/countersign.yaml')).err).toBe('')
})
