import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { objectsAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { listChanges } from '#shared/tools/fleet/inspect/cluster/applied.ts'
import {
  describeGitOpsTool,
  findGitOpsTool,
} from '#shared/tools/fleet/inspect/cluster/gitops-tool.ts'
import { listStuck } from '#shared/tools/fleet/inspect/cluster/stuck-entries.ts'
import { withGitOpsTool } from '#shared/tools/fleet/inspect/gitops-problems.ts'
import { examineWebhooks } from '#shared/tools/fleet/status/webhooks.ts'
import { minimal } from '#test/cli/config/parse-setup.ts'
import { configuration, type TOOLS, WANTED } from './gitops-setup.ts'

/** What a real API server stored after a sync had applied `SYNCED`, and each tool `COMMITTED`. */
const RECORDED: Record<keyof typeof TOOLS, JsonObject> = Object.fromEntries(
  readFileSync(new URL('gitops-recorded.jsonl', import.meta.url), 'utf8')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
    .map(({ tool, stored }) => [tool, stored]),
)

const wanted = [configuration(WANTED)]
const ARGO = RECORDED['Argo CD on the client']
const LEFT = [
  'webhook old.example.com',
  'caBundle of webhook kept.example.com',
  'match condition old of webhook kept.example.com',
]

/** Changes the entry of one field manager, or removes it. */
function withEntry(stored: JsonObject, manager: string, change?: JsonObject): JsonObject {
  const managedFields = objectsAt(stored, 'metadata', 'managedFields').flatMap((entry) => {
    if (entry.manager !== manager) return [entry]
    return change ? [{ ...entry, ...change }] : []
  })
  return withMetadata(stored, { managedFields })
}

const INSTANCE = { annotations: {}, labels: { 'app.kubernetes.io/instance': 'team_hooks' } }

test.each([
  ['Flux', RECORDED.Flux, "Flux's Kustomization flux-system/hooks"],
  ['Helm', RECORDED['Helm on the server'], "Flux's HelmRelease flux-system/hooks"],
  ['Argo CD on the server', RECORDED['Argo CD on the server'], "Argo CD's Application hooks"],
  ['Argo CD on the client', ARGO, "Argo CD's Application hooks"],
  [
    'Argo CD without managedFields',
    withMetadata(ARGO, { managedFields: [] }),
    "Argo CD's Application hooks",
  ],
  ['Argo CD with its label', withMetadata(ARGO, INSTANCE), "Argo CD's Application team/hooks"],
  ['Flux without labels', withMetadata(RECORDED.Flux, { labels: {} }), 'Flux'],
  ['a chart with the same label', configuration(WANTED, INSTANCE), undefined],
])('the tool is named for an object from %s', (_, stored, expected) => {
  const tool = findGitOpsTool(stored)
  expect(tool && describeGitOpsTool(tool)).toBe(expected)
})

const PLATFORM = {
  manager: 'admissionsenforcer',
  fieldsV1: {
    'f:webhooks': { 'k:{"name":"committed.example.com"}': { 'f:namespaceSelector': {} } },
  },
}
const withPlatform = withMetadata(RECORDED.Flux, {
  managedFields: [...objectsAt(RECORDED.Flux, 'metadata', 'managedFields'), PLATFORM],
})
const byKubectl = { manager: 'kubectl-edit', operation: 'Update' }

test.each<[string, JsonObject, string[]]>([
  ...Object.entries(RECORDED).map(([name, stored]): [string, JsonObject, string[]] => [
    `${name} after a sync`,
    stored,
    LEFT,
  ]),
  ['Flux beside a platform that owns a selector', withPlatform, LEFT],
  [
    'Flux after kubectl, whose fields it takes',
    withEntry(RECORDED.Flux, 'countersign', byKubectl),
    [],
  ],
  [
    'Argo CD after kubectl edit',
    withEntry(RECORDED['Argo CD on the server'], 'countersign', byKubectl),
    LEFT,
  ],
  [
    'Helm on the client, which cannot be told',
    withEntry(RECORDED['Helm on the server'], 'helm-controller', { operation: 'Update' }),
    [],
  ],
])('the entries that stay are named for %s', (_, stored, expected) => {
  expect(
    listStuck([stored], wanted)
      .flatMap(({ entries }) => entries)
      .sort(),
  ).toEqual(expected.toSorted())
})

test('objects that the tool has never applied are deleted, those that deny first', () => {
  const other = (kind: string) => ({ kind, metadata: { name: 'old' } })
  const stored = ['MutatingWebhookConfiguration', 'ValidatingAdmissionPolicyBinding'].map(other)
  expect(listStuck([RECORDED.Flux, ...stored], []).map(({ removal }) => removal)).toEqual([
    'delete validatingadmissionpolicybinding old',
    'delete mutatingwebhookconfiguration old',
  ])
})

function examine(stored: JsonObject, { unstated = [] as string[], isListed = true } = {}) {
  const config = parseConfig(minimal)
  const commands = { sync: 'sync', update: 'run `sync`', doctor: 'doctor', kubectl: 'kubectl' }
  const deployment = { config, policies: [], hash: '' }
  const run = withGitOpsTool(
    { deployment, cluster: config.clusters[0]!, hash: nodeHash, commands },
    [stored],
  )
  const listed = isListed ? { token: 'a', isSuperseded: false } : undefined
  const applied = { own: [stored], all: [stored], others: [], listed, caBundle: undefined }
  const changes = listChanges([stored], wanted)
  const { problems } = examineWebhooks(applied, wanted, { changes, unstated }, run)
  return Object.fromEntries(problems.map(({ level, type, fix }) => [`${level} ${type}`, fix]))
}

test('status advises a commit, a removal after it, and handing over', () => {
  expect(examine(ARGO)).toEqual({
    'fail webhooks-drifted': expect.stringMatching(
      /^generate .* commit them for Argo CD's Application hooks$/,
    ),
    'fail webhooks-stuck': expect.stringMatching(
      /^once Argo CD has applied .* run `kubectl patch mutatingwebhookconfiguration shared/,
    ),
    'note webhooks-shared': expect.stringContaining('run `sync --hand-over`'),
  })
})

test('status names an object that a commit removes only by pruning', () => {
  expect(examine(withMetadata(ARGO, { name: 'old' }))['fail webhooks-drifted']).toMatch(
    /If Argo CD does not prune, .* delete MutatingWebhookConfiguration old$/,
  )
})

test('status says nothing of a second manager once the webhooks are handed over', () => {
  expect(examine(withEntry(RECORDED.Flux, 'countersign'))).not.toHaveProperty(
    'note webhooks-shared',
  )
})

test('status advises no removal of what a flag may have generated', () => {
  expect(examine(ARGO, { unstated: ['set webhooks.caFile'] })).not.toHaveProperty(
    'fail webhooks-stuck',
  )
})

test("status advises a revoked token's replacement in the tool's Secret", () => {
  expect(examine(RECORDED.Flux, { isListed: false })['fail token']).toContain(
    "the Secret from which Flux's Kustomization flux-system/hooks",
  )
})
