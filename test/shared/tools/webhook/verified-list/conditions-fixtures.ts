import { createChain } from '#cli/emulators/apiserver/server.ts'
import { getName, objectAt, objectsAt, stringAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { pastContext } from '#shared/tools/apiserver/server/stored.ts'
import { StatusError } from '#shared/tools/apiserver/status.ts'
import { readHooks } from '#shared/tools/apiserver/webhooks/hook.ts'
import { selectHook } from '#shared/tools/apiserver/webhooks/select.ts'
import { getWebhooks, MUTATING } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { NOT_LISTED } from '#shared/tools/webhook/verified-list/conditions.ts'
import { POD_RULE } from '../policies.ts'
import { listingBinding, listingRole } from './requests.ts'
import { type Settings, subjectOf } from './setup.ts'

export const NOW = Date.parse('2026-12-28T09:30:00Z')

export const listed = (hash: string) => [listingRole(hash, NOW), listingBinding()]

/** Returns a function that says what each webhook does with a request: `skipped`, `sent` or `refused`. */
export async function start(documents: object[], getRbac = listed, settings?: Settings) {
  const subject = await subjectOf(documents, settings)
  const { wanted } = await generateObjects(subject, 'token', undefined)
  const { lists } = await findVerifiedLists(subject)
  const { cluster } = await createChain(getRbac(lists[0]?.hash ?? '0'))
  const hooks = readHooks(
    wanted.map((object) => ({ object })),
    'validate',
    cluster.minor,
  )
  return (object: JsonObject | null, oldObject: JsonObject | null = null) => {
    const subject = object ?? oldObject
    const group = stringAt(subject, 'kind') === 'Pod' ? '' : 'rbac.authorization.k8s.io'
    const resource = `${stringAt(subject, 'kind').toLowerCase()}s`
    const stamp = (each: JsonObject | null) =>
      each && withMetadata(each, { creationTimestamp: '2026-12-28T09:30:00Z' })
    const request = {
      operation: object ? (oldObject ? 'UPDATE' : 'CREATE') : 'DELETE',
      resource: cluster.catalog.resource({ group, version: 'v1', resource }, '')!,
      namespace: stringAt(subject, 'metadata', 'namespace'),
      name: getName(subject),
      user: { username: 'somebody' },
      dryRun: false,
      object: stamp(object),
      oldObject: stamp(oldObject),
      options: null,
    } as const
    // By their names, validate comes before the configuration that pins.
    return hooks.toReversed().map((hook) => {
      try {
        return selectHook(hook, request, pastContext(cluster, NOW)) ? 'sent' : 'skipped'
      } catch (thrown) {
        if (thrown instanceof StatusError) return 'refused'
        throw thrown
      }
    })
  }
}

const asksList = (holder: JsonObject) =>
  objectsAt(holder, 'matchConditions').some(({ name }) => name === NOT_LISTED)

/** Each object with the start of its webhooks' names, and `?` where the list is asked. */
export async function summarize(documents: object[], settings?: Settings, stored?: JsonObject[]) {
  const subject = await subjectOf(documents, settings)
  const { wanted, warnings } = await generateObjects(subject, 'token', undefined, stored)
  const mark = (holder: JsonObject) => (asksList(holder) ? '?' : '')
  const lines = wanted.map((object) =>
    [
      getName(object) + mark(objectAt(object, 'spec')),
      ...getWebhooks(object).map((each) => stringAt(each, 'name').split(/[-.]/)[0] + mark(each)),
    ].join(' '),
  )
  return [...lines, ...warnings]
}

export const USUAL = [
  'zzz.mutate.countersign.dev ivpol?',
  'mutate.countersign.dev',
  'validate.countersign.dev ivpol?',
]

export const injector = (name: string, resource: string) => ({
  kind: MUTATING,
  metadata: { name },
  webhooks: [{ name: 'inject.example.com', rules: [{ ...POD_RULE, resources: [resource] }] }],
})
