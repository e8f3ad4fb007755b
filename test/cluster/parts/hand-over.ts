import { describe, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { getName, objectAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { handOver } from '#shared/tools/fleet/sync/hand-over.ts'
import type { SyncOptions } from '#shared/tools/fleet/sync/types.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { openGuide } from './guide.ts'
import { type Fleet, type Observer, TOKENS } from './sync.ts'
import { succeeded } from './workspace.ts'

// kubectl applies as each tool does, under its field manager and with its marks.

const ARGO = { annotations: { 'argocd.argoproj.io/tracking-id': 'webhooks:any' } }
const SERVER_SIDE = '--server-side --force-conflicts'
const TOOLS = {
  Flux: {
    flags: `${SERVER_SIDE} --field-manager=kustomize-controller`,
    marks: { labels: { 'kustomize.toolkit.fluxcd.io/name': 'webhooks' } },
  },
  'Argo CD on the client': { flags: '--field-manager=argocd-controller', marks: ARGO },
  'Argo CD on the server': {
    flags: `${SERVER_SIDE} --field-manager=argocd-controller`,
    marks: ARGO,
  },
  'a script': { flags: `${SERVER_SIDE} --field-manager=script`, marks: {} },
}

type Tool = keyof typeof TOOLS
type Action = 'Deny' | 'Audit'

export function testHandOver(getFleet: () => Fleet): void {
  const printed = new Map<Action, JsonObject[]>()
  const stored = () => getFleet().one.objects()
  const contents = async () =>
    (await stored()).map(({ metadata, ...rest }) => ({ ...rest, status: undefined }))
  const give = (options: Partial<SyncOptions> = {}, observe?: Observer) =>
    getFleet().sync(options, observe, handOver)
  const check = () => getFleet().sync({ mode: 'check' })

  function write(action: Action): void {
    const fleet = getFleet()
    const policies = [fleet.policy('signed', { validationActions: [action] })]
    fleet.write({ policies, webhooks: { companion: true } })
  }

  /** Changes the files, and applies their webhooks as the tool. */
  async function commit(tool: Tool, action: Action, select = (_: JsonObject) => true) {
    const { project, one } = getFleet()
    write(action)
    if (!printed.has(action)) {
      const { stdout } = await project.countersign(
        'webhooks --cluster one --token-file tokens/one.token',
      )
      printed.set(
        action,
        parseAllDocuments(stdout).map((each) => each.toJS()),
      )
    }
    const { flags, marks } = TOOLS[tool]
    const mark = (object: JsonObject, field: string) => ({
      ...objectAt(object, 'metadata', field),
      ...objectAt(marks, field),
    })
    const items = (printed.get(action) ?? []).filter(select).map((each) =>
      withMetadata(each, {
        labels: mark(each, 'labels'),
        annotations: mark(each, 'annotations'),
      }),
    )
    succeeded(await one.kubectl(`apply ${flags} -f -`, { apiVersion: 'v1', kind: 'List', items }))
  }

  async function install(): Promise<void> {
    write('Deny')
    expect(await getFleet().sync()).toMatchObject({ status: 'synced' })
  }

  async function expectRefusal(named: string): Promise<void> {
    const writes: string[] = []
    const result = await give({}, ({ method, path }) => {
      if (method !== 'GET' && !path.includes('dryRun=All')) writes.push(path)
    })
    expect(result).toMatchObject({ status: 'failed', error: expect.stringContaining(named) })
    expect(result.error).not.toContain(TOKENS.one)
    expect(writes).toEqual([])
  }

  /** Companion policies that Git has dropped are left to the tool's pruning, which kubectl lacks. */
  async function expectWebhooksOfGit(): Promise<void> {
    const { changes, error } = await check()
    expect([error, changes.filter(({ action }) => action !== 'delete')]).toEqual([undefined, []])
  }

  const story = (tool: Tool) => async () => {
    await install()
    const before = await contents()
    await expectRefusal('validate.countersign.dev')
    await commit(tool, 'Deny', (each) => getName(each) !== 'validate.countersign.dev')
    await expectRefusal('validate.countersign.dev')
    await commit(tool, 'Deny')
    const ownership = before.map(() => ({ action: 'hand-over' }))
    expect(await give({ mode: 'dry-run' })).toMatchObject({ status: 'drift', ownership })
    expect(await give()).toMatchObject({ status: 'synced', ownership })
    expect(await give()).toMatchObject({ status: 'unchanged', ownership: [] })
    expect(await contents()).toEqual(before)
    expect(await check()).toMatchObject({ status: 'unchanged' })

    write('Audit')
    expect(await getFleet().sync()).toMatchObject({ status: 'drift' })
    expect(await contents()).toEqual(before)
    await commit(tool, 'Audit')
    await expectWebhooksOfGit()

    write('Deny')
    expect(await getFleet().sync({ takesBack: true })).toMatchObject({ status: 'synced' })
    expect(await contents()).toEqual(before)
    expect(JSON.stringify(await stored())).not.toMatch(/argocd|fluxcd|kustomize-controller/)
  }

  describe('handing over', () => {
    for (const tool of ['Flux', 'Argo CD on the client'] as const)
      test(`${tool} can remove webhooks afterwards, until they are taken back`, story(tool))

    test('Argo CD on the server can do so too', FULL_ONLY, story('Argo CD on the server'))

    test(
      'a webhook that Git has dropped is named, and taking back removes it',
      FULL_ONLY,
      async () => {
        await install()
        const old = (await stored()).flatMap(({ webhooks = [] }) => webhooks).at(-1)?.name ?? ''
        await commit('Flux', 'Deny')
        await commit('Flux', 'Audit')
        await expectRefusal(old)
        const follow = openGuide(getFleet().project, 'gitops.md', { 'prod-eu': 'one' })
        await follow('Take the webhooks back')
        await commit('Flux', 'Audit')
        await follow('Hand the webhooks over to Git')
        expect(await check()).toMatchObject({ status: 'unchanged' })
      },
    )

    test('an interrupted hand-over goes on', FULL_ONLY, async () => {
      await install()
      await commit('Flux', 'Deny')
      const interrupted = await give({}, ({ method, path }) => {
        if (method === 'PATCH' && !path.includes('dryRun')) throw new Error('interrupted')
      })
      expect(interrupted.status).toBe('failed')
      expect((await give()).ownership).toHaveLength((await stored()).length - 1)
    })

    test('a webhook that a third field manager owns stops it', FULL_ONLY, async () => {
      await commit('a script', 'Deny')
      await commit('Argo CD on the server', 'Deny')
      await expectRefusal('script')
      expect(await getFleet().sync({ takesBack: true })).toMatchObject({ status: 'synced' })
      await commit('Argo CD on the server', 'Deny')
      expect(await give()).toMatchObject({ status: 'synced' })
    })
  })
}
