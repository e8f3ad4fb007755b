import { existsSync } from 'node:fs'
import { expect, test } from 'vitest'
import { CONFIG, PROJECT, saved } from './saved-project.ts'

const DEFAULTS = 'defaults: "0.10"\n'

async function lint(added: string, flags = '--config @/countersign.yaml') {
  const { run } = await saved({ ...PROJECT, 'countersign.yaml': CONFIG + added })
  return run(`lint ${flags}`)
}

test.each([
  ['a config with only the required keys gets no note', '', []],
  ['one with defaults gets a note', DEFAULTS, [['defaults']]],
  [
    'one note names all retired keys, and no other',
    'staleWebhooks: deny\npin: workloads\ntrialUntilDeny: false\n',
    [['staleWebhooks', 'trialUntilDeny']],
  ],
])('%s, and passes --strict', async (_, added, keys) => {
  const { code, out, err } = await lint(added, '--config @/countersign.yaml --strict -o json')
  const notes = (err.match(/^note: .*/gm) ?? []).map((note) =>
    note.match(/\w+(?=` has no effect)/g),
  )
  expect([code, notes, JSON.parse(out).findings]).toEqual([0, keys, []])
})

test('the note names the config, says when the key can go, and where its page is', async () => {
  const { err } = await lint(DEFAULTS, '@')
  expect(err).toMatch(/^note: @\/countersign.yaml: .*\n {2}→ Delete the key once .* is upgraded/m)
  const folder = /^The pages named docs\/… are in (.+)$/m.exec(err)?.[1]
  expect(existsSync(`${folder}/guides/upgrading.md`)).toBe(true)
})

test('linting one policy says nothing about the config', async () => {
  expect((await lint(DEFAULTS, '@/policies/a.yaml --config @/countersign.yaml')).err).toBe('')
})
