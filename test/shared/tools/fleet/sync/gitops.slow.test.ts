import { expect, test } from 'vitest'
import { formatResult } from '#cli/commands/sync/report.ts'
import { objectAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { handOver } from '#shared/tools/fleet/sync/hand-over.ts'
import { removeWebhooks } from '#shared/tools/fleet/sync/sync.ts'
import { recorder } from '#test/cli/harness.ts'
import { hashOf } from '#test/fakes/review.ts'
import { TOKEN } from '#test/functions/policy-bundle/setup.ts'
import { type Scene, sync } from './messages-setup.ts'

// What a sync decides and says. test/cluster/parts/hand-over.ts checks what a real API server does.

const entry = (manager: string, operation = 'Apply') => ({
  manager,
  operation,
  fieldsV1: { 'f:webhooks': {} },
})
const [OURS, FLUX, ARGO] = [
  entry('countersign'),
  entry('kustomize-controller'),
  entry('argocd-controller', 'Update'),
]
const ownedBy = (...managedFields: JsonObject[]): Scene => ({
  applied: {},
  edit: (object) => withMetadata(object, { managedFields }),
})
/** As under the verified list, the mutating configuration has no webhooks for anybody to own. */
const sharedWithEmpty: Scene = {
  applied: {},
  edit(object) {
    if (object.kind !== 'MutatingWebhookConfiguration')
      return withMetadata(object, { managedFields: [OURS, FLUX] })
    const managedFields = [OURS, FLUX].map((each) => ({ ...each, fieldsV1: { 'f:metadata': {} } }))
    return withMetadata({ ...object, webhooks: [] }, { managedFields })
  },
}
const appliedOnClient = (inGit: (object: JsonObject) => JsonObject): Scene => ({
  applied: {},
  edit: (object) =>
    withMetadata(object, {
      managedFields: [OURS, ARGO],
      annotations: {
        ...objectAt(object, 'metadata', 'annotations'),
        'kubectl.kubernetes.io/last-applied-configuration': JSON.stringify(inGit(object)),
      },
    }),
})

const CHANGED = { cluster: { timeouts: { validateSeconds: 7 } } }
const ROTATED = 'n'.repeat(32)
const CHECK = { options: { mode: 'check' } } as const
/** A sync that writes fails, and one that does not never notices. */
const NO_WRITES = { forbidden: /^(PATCH|DELETE)/ }
const CONTROLLER = { server: 'https://cluster.test', tokenEnv: 'KUBE', sync: true }

// biome-ignore format: one row per line
test.each<[string, Scene, string, RegExp]>([
  ['leaves outdated webhooks to the tool', { ...ownedBy(FLUX), ...CHANGED }, 'drift', /Flux manages the webhooks.*commit them.*--take-back/],
  ['leaves them as the controller too', { ...ownedBy(FLUX), ...CHANGED, options: { isController: true } }, 'drift', /Flux manages the webhooks/],
  ['names what a commit removes only by pruning', { ...ownedBy(FLUX), applied: { webhooks: { companion: true, forceIgnore: true } }, cluster: { webhooks: { companion: false, forceIgnore: false } } }, 'drift', /If Flux does not prune, .* delete ValidatingAdmissionPolicy /],
  ['says so in a preview', { ...ownedBy(FLUX), ...CHANGED, ...CHECK }, 'drift', /Flux manages the webhooks/],
  ['leaves a new token to the tool', { ...ownedBy(FLUX), cluster: { tokens: [TOKEN, ROTATED].map(hashOf) }, options: { token: ROTATED, mode: 'check' } }, 'drift', /newest token into the Secret/],
  ['writes webhooks that it shares', { ...ownedBy(OURS, FLUX), ...CHANGED }, 'failed', /both sync and Flux.*--hand-over/],
  ['writes them beside an empty configuration too', sharedWithEmpty, 'failed', /both sync and Flux.*--hand-over/],
  ['would take back what is up to date', { ...ownedBy(ARGO), options: { mode: 'dry-run', takesBack: true } }, 'drift', /Argo CD must stop applying.*pruning/],
])('a sync %s', async (_, scene, status, warning) => {
  const result = await sync({ ...scene, ...NO_WRITES })
  expect([result.status, result.warnings.join('\n')]).toEqual([status, expect.stringMatching(warning)])
})

test('a sync says nothing of a tool that has applied what the files need', async () => {
  const { status, warnings } = await sync({ ...ownedBy(FLUX), ...CHECK })
  expect([status, warnings.join()]).toEqual(['unchanged', expect.not.stringContaining('Flux')])
})

test("an unknown CA is mended by a commit of this cluster's files", async () => {
  const { error } = await sync({ ...ownedBy(FLUX), failure: 'signed by unknown authority' })
  expect(error).toMatch(/webhooks\.caFile, and generate .*--cluster prod`.*commit them for Flux/)
})

test('a removal warns that the tool may apply the webhooks again', async () => {
  expect((await sync(ownedBy(FLUX), removeWebhooks)).warnings).toEqual([
    expect.stringMatching(/^Flux may apply/),
  ])
})

// biome-ignore format: one row per line
test.each<[string, Scene, RegExp]>([
  ['the cluster has no webhooks', {}, /has no webhooks/],
  ['they are static', { cluster: { webhooks: { flavour: 'static' } } }, /static webhooks/],
  ['a controller syncs', { ...ownedBy(FLUX), cluster: { controller: CONTROLLER } }, /remove clusters\[\].controller.sync/],
  ['no tool has applied them', ownedBy(OURS), /neither Argo CD nor Flux has applied Mutating.*with a placeholder for the token.*let your tool apply/],
  ['Argo CD has left no record', ownedBy(OURS, ARGO), /no record.*--take-back/],
  ['Helm applies on the client', ownedBy(OURS, entry('helm-controller', 'Update')), /needs serverSideApply/],
  ['Git lacks a webhook', appliedOnClient((each) => ({ ...each, webhooks: [] })), /Argo CD has not applied the webhook \S+ of Mutating/],
  ['Git lacks our labels', appliedOnClient((each) => withMetadata(each, { labels: {} })), /has not applied the labels/],
  ['somebody else writes', { ...appliedOnClient((each) => each), hasConflict: true }, /changed by somebody else/],
])('a hand-over is refused if %s', async (_, scene, error) => {
  const { status, ownership = [], ...result } = await sync(scene, handOver)
  expect([status, ownership, result.error]).toEqual(['failed', [], expect.stringMatching(error)])
})

test('a hand-over names each object and its new owner', async () => {
  const result = await sync(
    appliedOnClient((each) => each),
    handOver,
  )
  expect(formatResult(recorder().io, result, { showsDiff: false })).toBe(`prod: synced
  hand over MutatingWebhookConfiguration mutate.countersign.dev to Argo CD
  hand over ValidatingWebhookConfiguration validate.countersign.dev to Argo CD
`)
})
