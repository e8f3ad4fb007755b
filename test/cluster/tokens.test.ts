// @module-tag full

import { readFileSync, rmSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import type { SyncResult } from '#shared/tools/fleet/sync/types.ts'
import { countersign } from '#test/cli/harness.ts'
import { hashOf } from '#test/fakes/review.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { DRY_RUN_SAYS } from '#test/sentences/sync.ts'
import { TOKEN_SAYS } from '#test/sentences/tokens.ts'
import { openGuide } from './parts/guide.ts'
import { MISSING, SEARCH_PATH } from './parts/programs.ts'
import { type Fleet, startFleet, TOKENS } from './parts/sync.ts'
import { Workspace } from './parts/workspace.ts'

const { one: OLD, rotated: NEW } = TOKENS
const RIGHT = { signed: 'admitted', unsigned: 'denied' }
const WAYS_OUT = ['sync', 'tokens revoke', '--yes']
const NOT_DEPLOYED = TOKEN_SAYS.savedIsNotDeployed('one')

const warningOf = (words: RegExp) => expect.arrayContaining([expect.stringMatching(words)])

/** The commands that an output tells the user to run, and `--yes` if it offers that. */
const listAdvice = (said: string) => said.match(/(?<=`countersign )(sync|tokens \w+)|--yes/g) ?? []

describe.skipIf(MISSING.length > 0)('the tokens of a cluster', () => {
  const workspace = new Workspace()
  const inside = (name: string) => path.join(workspace.folder, name)
  let fleet: Fleet

  /** Runs a command about the cluster `one`. With `answer`, it runs on a terminal. */
  async function run(line: string, answer?: string) {
    const questions: string[] = []
    const ask = async (question: string) => (questions.push(question) && answer) || ''
    const args = line.split(' ').map((word) => word.replace(/^@/, `${workspace.folder}/`))
    const target = ['--cluster', 'one', '--config', inside('countersign.yaml')]
    const env = { PATH: SEARCH_PATH, HOME: workspace.folder }
    const { code, out, err } = await countersign([...args, ...target], {
      env,
      ...(answer && { ask }),
    })
    expect(out + err + questions.join()).not.toMatch(new RegExp(`${OLD}|${NEW}`))
    return { code, out, err, said: out + err, questions }
  }
  async function sync(line = 'sync') {
    const { code, out } = await run(`${line} -o json`)
    const [result]: SyncResult[] = JSON.parse(out).clusters
    return { code, ...result }
  }
  const list = (tokens: string[], more: object = {}) =>
    fleet.write({ one: { tokens: tokens.map(hashOf), ...more } })
  const listed = () => parse(readFileSync(inside('countersign.yaml'), 'utf8')).clusters[0].tokens
  const applied = async () => {
    const urls = JSON.stringify(await fleet.one.objects()).matchAll(/\/v1\/one\/(\w+)\//g)
    return [...new Set([...urls].map(([, token]) => token))]
  }
  const save = (token: string) => workspace.write('tokens/one.token', token)

  async function apply(token: string): Promise<void> {
    list([token])
    expect(await fleet.sync({ token })).toMatchObject({ tested: true })
  }

  beforeAll(async () => {
    fleet = await startFleet(workspace)
  })
  afterAll(() => workspace.close())
  // The functions accept OLD and NEW, in that order.
  beforeEach(async () => {
    await fleet.one.clear()
    rmSync(inside('tokens'), { recursive: true, force: true })
  })

  test.each([
    ['a newer one that is listed first', OLD, [NEW, OLD], NEW],
    ['the older one', NEW, [OLD, NEW], OLD],
  ])(
    'sync writes the token that it is given, and the next sync keeps it: %s',
    async (_, before, tokens, given) => {
      await apply(before)
      list(tokens)
      save(before)
      workspace.write('given', given)
      expect(await sync('sync --token-file @given')).toMatchObject({
        code: 0,
        status: 'synced',
        warnings: warningOf(TOKEN_SAYS.givenIsOlder),
      })
      await run('sync')
      expect([await applied(), await fleet.one.verdicts()]).toEqual([[given], RIGHT])
    },
  )

  test.each([
    ['is newer', OLD, [OLD, NEW], NEW, NEW, { code: 0, status: 'synced' }],
    [
      'is older',
      NEW,
      [OLD, NEW],
      OLD,
      NEW,
      { code: 0, warnings: warningOf(TOKEN_SAYS.savedIsOlder('one')) },
    ],
    [
      'is revoked',
      NEW,
      [NEW],
      OLD,
      NEW,
      { code: 0, warnings: warningOf(TOKEN_SAYS.savedIsRevoked('one')) },
    ],
    [
      'belongs to outdated files',
      NEW,
      [OLD],
      OLD,
      NEW,
      { code: 2, status: 'failed', error: expect.stringMatching(NOT_DEPLOYED) },
    ],
    [
      'is not deployed',
      OLD,
      [OLD, 'later'],
      'later',
      OLD,
      { code: 1, status: 'drift', warnings: warningOf(NOT_DEPLOYED) },
    ],
  ])('sync with a saved token that %s', async (_, before, tokens, saved, after, result) => {
    await apply(before)
    list(tokens)
    save(saved)
    expect(await sync()).toMatchObject(result)
    expect(await applied()).toEqual([after])
  })

  test('sync asks through the cluster whether a saved token is deployed, where it cannot call the functions', async () => {
    await apply(OLD)
    list([OLD, 'later'], { bearer: [hashOf('bearer')] })
    save('later')
    const warnings = warningOf(NOT_DEPLOYED)
    expect(await sync()).toMatchObject({ code: 1, status: 'drift', warnings })
    expect(await applied()).toEqual([OLD])
  })

  test.each([
    ['itself', {}, DRY_RUN_SAYS.caNotTrusted],
    ['from the API server', { bearer: [hashOf('bearer')] }, DRY_RUN_SAYS.caUnknownToCluster],
  ])('sync names a private CA that it learns of %s', async (_, more, says) => {
    list([OLD], { webhooks: {}, ...more })
    save(OLD)
    expect(await run('sync')).toMatchObject({ code: 2, said: expect.stringMatching(says) })
    expect(await applied()).toEqual([])
  })

  test.each([
    [
      'takes the applied token before an outdated file',
      NEW,
      {},
      OLD,
      0,
      TOKEN_SAYS.savedIsOutdated('one'),
    ],
    [
      'takes the saved token of a cluster that is down',
      NEW,
      { context: 'down' },
      NEW,
      0,
      TOKEN_SAYS.usingSaved,
    ],
    [
      'is not green while the applied token is revoked',
      OLD,
      {},
      NEW,
      2,
      TOKEN_SAYS.webhooksAreRevoked('one'),
    ],
  ])('doctor %s', async (_, before, more, saved, code, says) => {
    await apply(before)
    list([NEW], more)
    save(saved)
    expect(await run('doctor --calls 1')).toMatchObject({ code, said: expect.stringMatching(says) })
  })

  test.each([
    ['refuses without a terminal', OLD, '', undefined, 0, [OLD, NEW], WAYS_OUT],
    ['stops at a no', OLD, '', 'n', 1, [OLD, NEW], WAYS_OUT],
    ['goes on after a yes', OLD, '', 'y', 1, [NEW], ['sync']],
    ['goes on with --yes', OLD, ' --yes', 'n', 0, [NEW], ['sync']],
    ['does not ask about a token that is not applied', NEW, '', 'n', 0, [NEW], []],
    ['--unused keeps the older token in use', OLD, ' --unused', 'n', 0, [OLD], ['tokens rotate']],
    ['--unused keeps the newer token in use', NEW, ' --unused', 'n', 0, [NEW], []],
    ['--all asks on a terminal', NEW, ' --all', 'n', 1, [OLD, NEW], []],
  ])('revoke %s', async (_, before, flags, answer, asked, kept, advice) => {
    await apply(before)
    list([OLD, NEW])
    const { code, err, said, questions } = await run(`tokens revoke${flags}`, answer)
    expect(listAdvice(said)).toEqual(advice)
    // It warns if it could not tell which token the cluster uses.
    if (code === 0) expect(err).toBe('')
    expect([code, questions.length]).toEqual([kept.length === 2 ? 2 : 0, asked])
    expect(listed()).toEqual(kept.map(hashOf))
  })

  test.each([
    ['is down', { context: 'down' }, TOKEN_SAYS.webhooksUnread],
    ['does not let the user list webhooks', { context: 'guest' }, TOKEN_SAYS.webhooksUnread],
    ['has no webhooks', {}, TOKEN_SAYS.noWebhooks],
    ['has image reviews', { imageReview: true }, TOKEN_SAYS.inApiServerFile],
  ])('revoke needs --yes for a cluster that %s, and --unused refuses', async (_, more, why) => {
    list([OLD, NEW], more)
    const said = expect.stringMatching(why)
    expect(await run('tokens revoke --unused')).toMatchObject({ code: 2, said })
    expect(await run('tokens revoke')).toMatchObject({ code: 2, said })
    expect(await run('tokens revoke --yes')).toMatchObject({ code: 0, said })
    expect(listed()).toEqual([hashOf(NEW)])
  })

  test('revoke --all does not stop a script', async () => {
    await apply(OLD)
    expect((await run('tokens revoke --all')).code).toBe(0)
    expect(listed()).not.toContain(hashOf(OLD))
  })

  test('the sync that revoke --yes names moves the cluster before the deployment', async () => {
    await apply(OLD)
    list([OLD, NEW])
    save(NEW)
    await follow((await run('tokens revoke --yes')).said.replace(/^ +\d\. Deploy.*/m, ''))
    expect([await applied(), await fleet.one.verdicts()]).toEqual([[NEW], RIGHT])
  })

  // The remaining tests deploy other tokens, so they come last.
  test('the guide rotates a token, and shows what each command prints', async () => {
    const step = openGuide(fleet.project, 'rotating.md', {
      'prod-eu': 'one',
      'https://admission.example.com': fleet.functions.url,
    })
    await apply(OLD)
    await step('Add a new token')
    await fleet.project.deploy()
    await step('Give the cluster the new token')
    await step('Revoke the old token')
    expect((await applied()).map((token = '') => hashOf(token))).toEqual(listed())
    expect(await fleet.one.verdicts()).toEqual(RIGHT)
  })

  test(
    'after a lost token, the advice and the printed steps rotate, and the cluster is never locked out',
    FULL_ONLY,
    async () => {
      await apply(OLD)
      list([OLD, hashOf('lost')])
      const refusal = await run('tokens rotate')
      await fleet.project.countersign(/`countersign (.*?)`/.exec(refusal.said)![1]!)
      const { said } = await run('tokens rotate')
      await follow(said)
      const token = readFileSync(inside('tokens/one.token'), 'utf8').trim()
      expect([await applied(), listed()]).toEqual([[token], [hashOf(token)]])
    },
  )

  /** Takes the numbered steps of a command's output, and checks the cluster after each. */
  async function follow(output: string): Promise<void> {
    for (const [, step = ''] of output.matchAll(/^ +\d\. (.*)/gm)) {
      if (step.startsWith('Deploy')) await fleet.project.deploy()
      else await fleet.project.countersign(/`countersign (.*?)`/.exec(step)![1]!)
      expect(await fleet.one.verdicts()).toEqual(RIGHT)
    }
  }
})
