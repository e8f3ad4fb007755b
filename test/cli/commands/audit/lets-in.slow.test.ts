import { mkdtemp, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { loadPublicGoodSeed } from '#cli/config/trust/seed.ts'
import { exception, rule, validating, where } from '#test/cli/common/lets-in/rows.ts'
import { countersign } from '#test/cli/harness.ts'
import { runningPod, writeAuditProject } from '#test/fakes/running.ts'
import { FULL_ONLY } from '#test/runner/full.ts'

const ROOT = new TextDecoder().decode(loadPublicGoodSeed().trustedRoot)
const BOTH = '--policies @next/policies --proposed-config @next/countersign.yaml'

interface Proposal {
  policies?: object[]
  config?: object
  prepare?: (at: (name: string) => string) => Promise<unknown>
}

/** Audits one Pod that passes, beside a copy of the project in `next`. `@` stands for their folder. */
async function whatIf(flags: string, { policies = [], config, prepare }: Proposal = {}) {
  const folder = await mkdtemp(path.join(tmpdir(), 'lets-in-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  const at = (name: string) => path.join(folder, name)
  const write = async (name: string, documents: object[], more = {}) => {
    const texts = [rule(), ...documents].map((each) => JSON.stringify(each))
    const trust = [{ trustedRoot: 'root.json' }]
    await writeAuditProject(at(name), 'localhost:1', texts, undefined, {}, { trust, ...more })
    await writeFile(at(`${name}/root.json`), ROOT)
  }
  await write('own', [])
  await write('next', policies, config)
  await writeFile(at('pod.json'), JSON.stringify(runningPod('web', [['web:1', 'web:1']])))
  await prepare?.(at)
  const line = `audit --config @own/countersign.yaml -f @pod.json ${flags}`
  return countersign(line.split(' ').map((each) => each.replace('@', `${folder}/`)))
}

const UNTOLD = /^Cannot tell what this change lets in\n {2}not compared {2}/.source

type Row = [name: string, flags: string, proposal: Proposal, start: string]

const expectStart = async (...[, flags, proposal, start]: Row) =>
  expect(await whatIf(flags, proposal)).toMatchObject({
    code: 0,
    out: expect.stringMatching(start),
  })

test.each<Row>([
  ['a what-if that has compared everything says so', BOTH, {}, '^Lets in nothing new\n\nprod '],
  ['one without a proposed config does not', '-p @next/policies', {}, `${UNTOLD}the config and`],
])('%s', expectStart)

const NEEDS_ITS_CONFIG = {
  policies: [exception({ images: undefined, ...where() }, 'rule', 'ValidatingPolicy')],
  config: { exceptions: { clusterWide: ['shop/legacy'] } },
}

test('policies that load only with their own config are compared, and not audited', async () => {
  expect(await whatIf(`${BOTH} -o markdown`, NEEDS_ITS_CONFIG)).toEqual({
    code: 2,
    out: expect.stringMatching(/^## What this change lets in\n.*EVERY NAMESPACE.*: not audited\n/s),
    err: expect.stringContaining('clusterWide: [shop/legacy]'),
  })
})

describe('a what-if', FULL_ONLY, () => {
  test.each([
    ['text', 'out'],
    ['json', 'err'],
  ] as const)('that is not audited has its lines for -o %s on std%s', async (format, stream) => {
    const ran = await whatIf(`${BOTH} -o ${format}`, NEEDS_ITS_CONFIG)
    expect([ran.code, ran[stream]]).toEqual([2, expect.stringMatching(/^What this change lets in/)])
  })

  test('prints the error of a broken policy once', async () => {
    const policies = [{ ...rule(validating('1 +')), metadata: { name: 'broken' } }]
    const { code, out, err } = await whatIf(BOTH, { policies })
    expect([code, out]).toEqual([2, expect.stringMatching(`${UNTOLD}the proposed files`)])
    expect(err.match(/spec\.validations\[0\]/g)).toHaveLength(1)
  })

  const outside = `${UNTOLD}.*does not load`
  test.each<Row>([
    [
      "compares nothing for the project's own folder",
      '-p @own/policies --proposed-config @next/countersign.yaml',
      {},
      `${UNTOLD}these are the project's own policies`,
    ],
    [
      "does not take the project's own config for compared",
      '-p @next/policies --proposed-config @own/countersign.yaml',
      {},
      `${UNTOLD}.* in the project's own folder`,
    ],
    [
      'notices that the proposed config names other policies',
      BOTH,
      { config: { policies: 'others' } },
      `${UNTOLD}the policies in others`,
    ],
    [
      'lists a loosening in the config, and exits as before',
      BOTH,
      { config: { revocation: { mode: 'skip' } } },
      '^What this change lets in\n  lets in  the config: revocation.mode is set to "skip"',
    ],
    [
      'lists an edited trusted root that no policy uses yet',
      BOTH,
      { prepare: (at) => writeFile(at('next/root.json'), ROOT.replace('rekor.', 'other.')) },
      '^Cannot tell .*\n  unclassified  the trusted root of https://tuf-repo-cdn.sigstore.dev changes',
    ],
    [
      'lists a key that is no part of a deployment',
      BOTH,
      { config: { exceptions: { maxDays: 900 } } },
      '^Cannot tell .*\n  unclassified  the config: exceptions.maxDays is set to 900\n\n',
    ],
    ['goes on without a config that does not load', BOTH, { config: { later: true } }, outside],
    [
      'reads no trusted root outside the proposed project',
      BOTH,
      { config: { trust: [{ trustedRoot: '../own/root.json' }] } },
      outside,
    ],
    [
      'follows no link out of the proposed project',
      BOTH,
      {
        prepare: async (at) => {
          await rm(at('next/root.json'))
          await symlink(at('own/root.json'), at('next/root.json'))
        },
      },
      outside,
    ],
    [
      'starts its JSON with the same',
      `${BOTH} -o json`,
      {},
      '^{\n  "letsIn": {\n    "isNothingNew": true',
    ],
    ['has it on its page', `${BOTH} -o html`, {}, '<h2>Lets in nothing new</h2>'],
  ])('%s', expectStart)

  test('reads no CA file outside the proposed project', async () => {
    const registries = { tls: [{ host: 'registry.test', caFile: '../pod.json' }] }
    const { err } = await whatIf(BOTH, { config: { registries } })
    expect(err).toContain('pod.json is outside the folder of the config')
  })

  test.each([
    ['--proposed-config @next/countersign.yaml', 'add --policies'],
    ['-p @next/policies --proposed-config @next/absent.yaml', 'no such file'],
  ])('refuses %s', async (flags, said) => {
    expect(await whatIf(flags)).toEqual({ code: 2, out: '', err: expect.stringContaining(said) })
  })

  test("keeps users' text in code spans and blocks in Markdown", async () => {
    const text = '``` @team <img> [a](b)\n## Lets in nothing new'
    const failing = rule({ validations: [{ expression: 'false', message: text.split('\n')[0] }] })
    const policies = [
      { ...failing, metadata: { name: 'fails' } },
      exception(
        { images: undefined, allowedValues: [text], expiresAt: undefined },
        'rule',
        'ValidatingPolicy',
      ),
    ]
    const { code, out } = await whatIf(`${BOTH} -o markdown`, { policies })
    expect([code, out]).toEqual([1, expect.stringContaining('    ``` @team')])
    expect(out.replace(/^````text\n.*\n````$/ms, 'BLOCK').replaceAll(/`[^`\n]+`/g, 'SPAN')).toBe(
      '## What this change lets in\n\n- ⚠️ **lets in** SPAN\n\n## What this change would deny: findings\n\nBLOCK\n',
    )
  })
})
