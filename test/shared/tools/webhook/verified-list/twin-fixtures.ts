import { createChain } from '#cli/emulators/apiserver/server.ts'
import { stringAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { pastContext, toCreateRequest } from '#shared/tools/apiserver/server/stored.ts'
import { readHooks } from '#shared/tools/apiserver/webhooks/hook.ts'
import { selectHook } from '#shared/tools/apiserver/webhooks/select.ts'
import { getWebhooks } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { printedBlock } from '#test/fakes/block.ts'
import { covering, exempting, NOW, toSpec } from './filter-setup.ts'
import { listingBinding, listingRole, ownedPod } from './requests.ts'
import { subjectOf } from './setup.ts'

export const GLOBS = ['own.test/*']

export const POLICY = covering(GLOBS)

export const VENDOR = exempting(['own.test/vendor/*'])

export const TAG = 'own.test/vendor/proxy:1'

export const BLOCK = printedBlock([`sha256:${'b'.repeat(64)}`], ['blocked.test/web'])

export const defaultDeny = (spec: object = {}, globs = ['*']) => {
  const validationConfigurations = { required: true, mutateDigest: false, verifyDigest: false }
  const own = { validations: [{ expression: 'true' }], validationConfigurations }
  const apart = { webhookConfiguration: { timeoutSeconds: 5 } }
  return covering(globs, { ...own, ...apart, ...spec }, 'default-deny')
}

export const isTwin = (webhook: JsonObject) => stringAt(webhook, 'name').startsWith('twin-')

export const podOf = (image: string) => ownedPod(toSpec([image]))

export async function generate(
  documents: object[],
  cluster: object = {},
  stored: JsonObject[] = [],
) {
  const subject = await subjectOf(documents, { cluster })
  const { wanted } = await generateObjects(subject, 'token', undefined, stored)
  return { subject, wanted, twins: wanted.flatMap(getWebhooks).filter(isTwin) }
}

/** The webhooks that get this Pod as it is, while the list has the entry without images or nothing. */
export async function findCalled(documents: object[], pod: JsonObject, { isListed = true } = {}) {
  const { subject, wanted } = await generate(documents)
  const { lists } = await findVerifiedLists(subject)
  const resources = lists.map(({ hash }) => hash)
  const role = listingRole('', NOW, { resources, resourceNames: ['default 0= 0= 0='] })
  const { cluster } = await createChain(isListed ? [role, listingBinding()] : [])
  const created = withMetadata(pod, { creationTimestamp: '2026-12-28T09:30:00Z' })
  const request = toCreateRequest(created, cluster.catalog.resourceOf('v1', 'Pod')!)
  const inputs = wanted.map((object) => ({ object }))
  return readHooks(inputs, 'validate', cluster.minor)
    .filter((hook) => selectHook(hook, request, pastContext(cluster, NOW)))
    .map(({ name, failurePolicy }) => `${/^twin|mutate|validate/.exec(name)} ${failurePolicy}`)
}
