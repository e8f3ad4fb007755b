import { createChain } from '#cli/emulators/apiserver/server.ts'
import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { pastContext } from '#shared/tools/apiserver/server/stored.ts'
import { readHooks } from '#shared/tools/apiserver/webhooks/hook.ts'
import { selectHook } from '#shared/tools/apiserver/webhooks/select.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { toListedName } from '#shared/tools/webhook/verified-list/filter/apply.ts'
import { listingBinding, listingRole, ownedPod } from './requests.ts'
import { imagePolicy, type Settings, subjectOf } from './setup.ts'

export const NOW = Date.parse('2026-12-28T09:30:00Z')
export const DIGEST = `@sha256:${'a'.repeat(64)}`

export const covering = (globs: readonly string[], spec: object = {}, name = 'p') =>
  imagePolicy({ matchImageReferences: globs.map((glob) => ({ glob })), ...spec }, name)

export const exempting = (images?: readonly string[], spec: object = {}, name = 'e') => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name, namespace: 'default' },
  spec: { policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'p' }], images, ...spec },
})

export const toSpec = (images: readonly string[]) => ({
  containers: images.map((image, at) => ({ name: `c${at}`, image })),
})

/** The list of these documents, with the name that a refresh gives a Pod and the one that the webhooks ask for. */
export async function openFilter(documents: readonly (object | string)[], settings?: Settings) {
  const subject = await subjectOf(documents, settings)
  const list = (await findVerifiedLists(subject)).lists[0]!
  const getName = (images: readonly string[]) => toListedName(list, 'default', toSpec(images), NOW)!

  /** For each of the specs, whether both image webhooks skip its Pod if the list has these names. */
  async function findSkipped(names: string[], specs: readonly JsonObject[]) {
    const { wanted } = await generateObjects(subject, 'token', undefined)
    const role = listingRole(list.hash, NOW, { resourceNames: names })
    const { cluster } = await createChain([role, listingBinding()])
    const inputs = wanted.map((object) => ({ object }))
    const hooks = readHooks(inputs, 'validate', cluster.minor).filter(({ name }) =>
      name.includes('ivpol'),
    )
    return specs.map((spec) => {
      const request = {
        operation: 'CREATE',
        resource: cluster.catalog.resource({ group: '', version: 'v1', resource: 'pods' }, '')!,
        namespace: 'default',
        name: 'web',
        user: { username: 'somebody' },
        dryRun: false,
        object: withMetadata(ownedPod(spec), { creationTimestamp: '2026-12-28T09:30:00Z' }),
        oldObject: null,
        options: null,
      } as const
      const fates = hooks.map((hook) => !selectHook(hook, request, pastContext(cluster, NOW)))
      if (new Set(fates).size !== 1) throw new Error(`the webhooks disagree: ${fates}`)
      return fates[0]
    })
  }

  return { list, getName, findSkipped }
}
