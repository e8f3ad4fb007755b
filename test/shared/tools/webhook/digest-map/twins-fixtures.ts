import { createChain } from '#cli/emulators/apiserver/server.ts'
import { parseWebhookPath } from '#functions/middleware/webhook-url.ts'
import { MARK_ANNOTATION } from '#shared/admission/digest-mark.ts'
import { stringAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { pastContext, toCreateRequest } from '#shared/tools/apiserver/server/stored.ts'
import { readHooks } from '#shared/tools/apiserver/webhooks/hook.ts'
import { selectHook } from '#shared/tools/apiserver/webhooks/select.ts'
import { getWebhooks } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { covering, NOW, toSpec } from '../verified-list/filter-setup.ts'
import { ownedPod } from '../verified-list/requests.ts'
import { type Settings, subjectOf } from '../verified-list/setup.ts'

const ON = { replacements: { tags: true }, kubernetes: '1.37' }

export const policy = (name: string, spec: object = {}) => covering([`${name}.test/*`], spec, name)

export async function generate(documents: object[], { config = {}, cluster }: Settings = {}) {
  const subject = await subjectOf(documents, { config, cluster: { ...ON, ...cluster } })
  const { wanted } = await generateObjects(subject, 'token', undefined)
  return { subject, wanted: wanted.filter(({ kind }) => kind === 'MutatingWebhookConfiguration') }
}

export const getPolicies = (webhook: JsonObject) =>
  parseWebhookPath(new URL(stringAt(webhook, 'clientConfig', 'url')).pathname).policies.join('+')

export const isTwin = (webhook: JsonObject) => stringAt(webhook, 'name').startsWith('twin-')

/** The mutating webhooks that get a new Pod with this mark, each as its policies and its failure policy. */
export async function findCalled(mark: string | undefined, ...inputs: Parameters<typeof generate>) {
  const { wanted } = await generate(...inputs)
  const { cluster } = await createChain([])
  const annotations = mark === undefined ? {} : { [MARK_ANNOTATION]: mark }
  const pod = withMetadata(ownedPod(toSpec(['p.test/web:1'])), { annotations })
  const request = toCreateRequest(pod, cluster.catalog.resourceOf('v1', 'Pod')!)
  const names = readHooks(
    wanted.map((object) => ({ object })),
    'validate',
    cluster.minor,
  )
    .filter((hook) => selectHook(hook, request, pastContext(cluster, NOW)))
    .map(({ name }) => name)
  return wanted
    .flatMap(getWebhooks)
    .filter((each) => names.includes(stringAt(each, 'name')))
    .map((each) => `${isTwin(each) ? 'twin ' : ''}${getPolicies(each)} ${each.failurePolicy}`)
    .sort()
}
