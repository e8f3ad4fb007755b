import { beforeAll, expect, test, vi } from 'vitest'
import type { History } from '#cli/commands/report/inventory/types.ts'
import { BREAK_GLASS_LABEL, BREAK_GLASS_RECORDERS } from '#shared/tools/webhook/selectors.ts'
import { countersign } from '#test/cli/harness.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { pod } from './objects.ts'
import { DEFAULT_DENY, exception } from './policies.ts'
import { guardBreakGlass } from './rbac.ts'
import { images, ns, stage } from './suite.ts'

const NAMESPACES = '/api/v1/namespaces'
const JANE = { 'impersonate-user': 'jane', 'impersonate-group': 'system:masters' }
const DOWN = { mutate: 'down', validate: 'down' } as const

async function setLabel(value: string | null, where = ''): Promise<void> {
  const body = { metadata: { labels: { [BREAK_GLASS_LABEL]: value } } }
  const path = `${NAMESPACES}/${ns.name}${where}`
  const { code, text } = await stage.plane.send('PATCH', path, body, undefined, JANE)
  expect(code, text).toBe(200)
}

/** Admission knows policies and labels from caches, so this asks until a Pod is recorded. */
function waitUntilRecorded(): Promise<void> {
  return vi.waitFor(async () => {
    // The second attempt is a conflict, which is annotated and stores nothing.
    await stage.plane.send('POST', ns.pathOf('Pod'), pod('registry.test/probe', { name: 'probe' }))
    expect(ns.audited()).toContain(`${BREAK_GLASS_RECORDERS.pods}/pod=probe`)
  }, 30_000)
}

function setDebuggers(name: string, ...list: string[]): Promise<string> {
  const spec = { ephemeralContainers: list.map((image, at) => ({ name: `debug-${at}`, image })) }
  return stage.plane.api('PATCH', `${ns.pathOf('Pod')}/${name}/ephemeralcontainers`, { spec })
}

/** The report of this test's namespace, from these lines of validate and the whole audit log. */
async function report(lines: readonly string[]) {
  const { workspace, plane } = stage
  const events = plane.audit().map((each) => `${JSON.stringify(each)}\n`)
  const { code, out, err } = await countersign([
    'report',
    workspace.write('validate.log', `${lines.join('\n')}\n`),
    `--audit-log=prod-eu=${workspace.write('api-server.log', events.join(''))}`,
    '--inventory',
    '--output=json',
  ])
  expect(code, err).toBe(0)
  const history: History = JSON.parse(out)
  const isOwn = ({ namespace }: { namespace: string }) => namespace === ns.name
  return {
    gaps: history.gaps.filter(({ type }) => type === 'log').map(({ message }) => message),
    changes: history.breakGlass.filter(isOwn).map(({ user, change }) => `${user} ${change}`),
    places: history.images
      .flatMap(({ image, places }) => places.filter(isOwn).map((each) => ({ image, ...each })))
      .filter(({ name }) => name !== 'probe'),
  }
}

/** No audit runs in these tests, as for Pods that come and go between two runs. */
export function testRecord(): void {
  beforeAll(async () => {
    await guardBreakGlass(stage.plane.api)
    // This namespace exists, so the request is annotated and stores nothing.
    const metadata = { name: 'default', labels: { [BREAK_GLASS_LABEL]: 'true' } }
    await vi.waitFor(async () => {
      await stage.plane.send('POST', NAMESPACES, { metadata })
      expect(JSON.stringify(stage.plane.audit())).toContain(`${BREAK_GLASS_RECORDERS.label}/change`)
    }, 30_000)
  })

  testVariants([
    ['with', [DEFAULT_DENY], ['default-deny', 'signed']],
    ['without', [], ['signed']],
  ] as const)('it has every Pod, %s default deny', async (_, others, names) => {
    const { signed, unsigned, alsoUnsigned } = images
    const policyRefs = names.map((name) => ({ kind: 'ImageValidatingPolicy', name }))
    const vendor = exception('vendor', { policyRefs, images: [unsigned.tag] })
    await stage.install({ policies: [stage.policy('signed'), ...others, vendor] })
    await ns.create(pod(signed.tag, { name: 'signed' }))
    await ns.create(pod(unsigned.tag, { name: 'exempt' }))
    expect(ns.audited()).not.toContain('break-glass')

    await stage.functions.while(DOWN, async () => {
      await setLabel('true')
      await waitUntilRecorded()
      const initContainers = [{ name: 'init', image: 'registry.test/init:1' }]
      await ns.create(pod(alsoUnsigned.tag, { name: '', generateName: 'fix-' }, { initContainers }))
      await setDebuggers('signed', 'registry.test/shell:1')
      await setDebuggers('signed', 'registry.test/shell:1', 'registry.test/shell:1')
      const pods = ns.pathOf('Pod')
      await stage.plane.api('PATCH', `${pods}/exempt`, { metadata: { labels: { a: 'b' } } })
      await stage.plane.api('POST', `${pods}?dryRun=All`, pod('registry.test/dry-run:1'))
      await ns.refuseCreation(pod('registry.test/conflict:1', { name: 'signed' }))
      await setLabel('true')
      await setLabel(null, '?dryRun=All')
      await setLabel('false')
      await setLabel(null, '/status')
    })

    const under = { source: 'audit-log', exclusion: 'break-glass', user: 'admin' }
    const generated = { ...under, name: expect.stringMatching(/^fix-\w{5}$/) }
    const identities = [expect.stringMatching(/key sha256:[0-9a-f]{64}/)]
    const exempt = names.map((policy) => ({
      image: unsigned.tag,
      state: 'exempt',
      policies: [{ policy, exceptions: ['default/vendor'] }],
    }))
    // The API server and the function write their lines after they have answered.
    await vi.waitFor(async () => {
      expect(await report(stage.functions.get('validate').lines)).toMatchObject({
        gaps: [],
        changes: ['added', 'changed', 'removed'].map((change) => `admin as jane ${change}`),
        places: [
          { image: alsoUnsigned.tag, ...generated },
          { image: 'registry.test/init:1', ...generated },
          { image: 'registry.test/shell:1', ...under, name: 'signed' },
          ...exempt,
          { image: signed.tag, state: 'signed', policies: [{ policy: 'signed', identities }] },
        ],
      })
    }, 10_000)
  })

  test('a Pod is admitted if its images cannot be listed, and is a gap', FULL_ONLY, async () => {
    await setLabel('true')
    await waitUntilRecorded()
    // Comparing so many images with those before an update costs more than an expression may.
    const containers = Array.from({ length: 1200 }, (_, at) => ({
      name: `c${at}`,
      image: `i${at}`,
    }))
    await ns.create(pod('', { name: 'large' }, { containers }))
    await setDebuggers('large', 'registry.test/hidden:1')
    await vi.waitFor(async () => {
      expect((await report([])).gaps).toEqual([expect.stringContaining(`${ns.name}/large`)])
    }, 10_000)
  })
}
