// @module-tag full
import { describe, expect, test, vi } from 'vitest'
import type { Namespace } from './parts/namespace.ts'
import { imagesOf, pod, workload } from './parts/objects.ts'
import { DENIED, matching } from './parts/policies.ts'
import { describeCluster, images, installed, ns, stage } from './parts/suite.ts'

const UNKNOWN = 'denied the request: Policy signed error: failed to execute matching'

const selecting = (env: string) => ({
  matchConstraints: { ...matching(['pods']), namespaceSelector: { matchLabels: { env } } },
})

/** Labels a namespace, and waits until the API server selects by that. */
async function labelled(namespace: Namespace, env: string): Promise<void> {
  await namespace.kubectl(`label namespace ${namespace.name} env=${env}`)
  await vi.waitFor(async () => {
    await namespace.kubectl('create --dry-run=server -f -', pod(images.signed.tag))
    expect(namespace.calls()).not.toEqual([])
  }, 30_000)
}

/** Changes the validating webhook of the policy `signed` as somebody might by hand. */
async function edited(change: (url: string) => string): Promise<void> {
  const name = 'validatingwebhookconfiguration validate.countersign.dev'
  const configuration = JSON.parse((await ns.kubectl(`get ${name} -o json`)).stdout)
  for (const webhook of configuration.webhooks) {
    if (!webhook.clientConfig.url.endsWith('/signed')) continue
    webhook.clientConfig.url = change(webhook.clientConfig.url)
    webhook.namespaceSelector = {}
  }
  expect((await ns.kubectl('replace -f -', configuration)).stderr).toBe('')
}

describeCluster('policies that select namespaces by labels, without access to the cluster', () => {
  const setup = () => ({
    policies: [
      stage.policy('signed', selecting('prod')),
      stage.policy('tried', { ...selecting('lab'), validationActions: ['Warn'] }),
    ],
  })

  describe('behind their generated webhooks', () => {
    installed(setup)

    test('deny and pin in a namespace with the label', async () => {
      await labelled(ns, 'prod')
      expect(await ns.refusal('create -f -', pod(images.unsigned.tag))).toContain(DENIED)
      const unsigned = workload('Deployment', images.unsigned.tag)
      expect(await ns.refusal('create -f -', unsigned)).toContain(DENIED)
      expect(imagesOf(await ns.create(pod(images.signed.tag)))).toEqual([images.signed.pinned])
    })

    test('each judges its own namespaces alone', async () => {
      await labelled(ns, 'lab')
      const { stderr } = await ns.kubectl('create -f -', pod(images.unsigned.tag))
      expect(stderr).toContain('Warning: Policy tried failed')
      expect(stderr).not.toContain('Policy signed')
    })

    test('are not asked about other namespaces', async () => {
      await ns.create(pod(images.unsigned.tag))
      expect(ns.calls()).toEqual([])
    })
  })

  describe.each<[string, (url: string) => string, string]>([
    ['names the policy judges every namespace', (url) => url, DENIED],
    ['names both policies denies', (url) => `${url}/tried`, UNKNOWN],
    ['names no policy denies', (url) => url.replace(/\/signed$/, ''), UNKNOWN],
  ])('a webhook without the selector that', (name, change, message) => {
    installed(setup)

    test(name, async () => {
      await edited(change)
      const refusal = () => ns.refusal('create --dry-run=server -f -', pod(images.unsigned.pinned))
      await expect.poll(refusal, { timeout: 30_000 }).toContain(message)
    })
  })
})
