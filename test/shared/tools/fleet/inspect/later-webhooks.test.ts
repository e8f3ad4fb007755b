import { expect, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createApp } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { DRY_RUN_POD } from '#shared/admission/dry-run/pod.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import { objectsAt, stringAt } from '#shared/json/fields.ts'
import { noteLaterWebhooks } from '#shared/tools/fleet/inspect/dry-run/later-webhooks.ts'
import { createDryRunReview } from '#shared/tools/fleet/inspect/dry-run/request.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { ask } from '#test/fakes/ask.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { SEAL, TOKEN } from '#test/functions/policy-bundle/setup.ts'
import { STATUS_SAYS } from '#test/sentences/status.ts'
import { POD_RULE } from '#test/shared/tools/webhook/policies.ts'
import { createSubject } from '../sync/messages-setup.ts'

useHeldTimers()

const IMAGE = 'countersign.localhost/probe:1'
const MIRRORED = 'mirror.localhost/probe:1'
const LATER = {
  kind: 'MutatingWebhookConfiguration',
  metadata: { name: 'zzzz' },
  webhooks: [{ name: 'mirror', rules: [POD_RULE] }],
}

test('a later webhook that rewrites an image is named with the new image', async () => {
  const subject = await createSubject()
  const platform = { env: { SEAL }, log() {}, hash: nodeHash, maxBodyBytes: 1e6 }
  const app = createApp(subject.deployment, platform, ALL_PHASES)
  const { wanted } = await generateObjects(subject, TOKEN, undefined)
  const mutating = wanted.find(({ kind }) => kind === LATER.kind)
  const url = stringAt(objectsAt(mutating, 'webhooks')[0], 'clientConfig', 'url')
  const { signal } = new AbortController()
  // The API server calls mutate again, once the later webhook has changed the Pod.
  const client = new KubeClient(async (_, { body: sent }) => {
    const headers = new Headers()
    for (const pod of [String(sent), String(sent).replace(IMAGE, MIRRORED)]) {
      const { body } = createDryRunReview(JSON.parse(pod), DRY_RUN_POD)
      const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body }
      const { response } = JSON.parse(await (await ask(app, url, init)).text())
      for (const each of response.warnings) headers.append('warning', `299 - "${each}"`)
    }
    return Response.json({}, { headers })
  }, signal)
  const namespaces = [{ name: 'default', labels: { 'kubernetes.io/metadata.name': 'default' } }]
  const options = { client, signal, namespaces, hash: nodeHash, cluster: 'prod', image: IMAGE }
  expect(
    await noteLaterWebhooks([...wanted, LATER], { ...options, platform: undefined }),
  ).toMatchObject([
    {
      type: 'later-webhook',
      message: expect.stringMatching(STATUS_SAYS.laterWebhook('mirror', MIRRORED)),
    },
  ])
})
