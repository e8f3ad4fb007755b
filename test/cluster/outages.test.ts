import { describe, expect, test } from 'vitest'
import { REGISTRY_CALL_TIMEOUT_MS } from '#shared/limits/registry.ts'
import { outcomesOf, pod, workload } from './parts/objects.ts'
import { DENIED, matching, ownWebhooks, trusting } from './parts/policies.ts'
import { describeCluster, images, installed, ns, stage } from './parts/suite.ts'

const STATES = [
  ['down', /EOF|connection reset/],
  ['slow', /deadline exceeded|Timeout exceeded/],
] as const

/** Short timeouts for the phases that will not answer, which are waited for to the end. */
function impatient(...phases: string[]): object {
  const seconds = (phase: string) => (phases.includes(phase) ? 2 : 30)
  return { timeouts: { mutateSeconds: seconds('mutate'), validateSeconds: seconds('validate') } }
}

describeCluster('outages', () => {
  describe.each(['mutate', 'validate'])('of %s under Fail', (phase) => {
    installed(() => ({ cluster: impatient(phase) }))

    test.each(STATES)('while it is %s, not even a signed Pod gets in', async (state, reason) => {
      const refusal = await stage.functions.while({ [phase]: state }, () =>
        ns.refusal('create -f -', pod(images.signed.tag)),
      )
      expect(refusal).toMatch(
        new RegExp(`failed calling webhook "\\S*${phase}\\.countersign\\.dev"`),
      )
      expect(refusal).toMatch(reason)
    })
  })

  describe('of both functions under Fail', () => {
    installed()

    test('kube-system and a namespace whose glass is broken go on', async () => {
      await stage.functions.while({ mutate: 'down', validate: 'down' }, async () => {
        const line = ['create -f -', pod(images.unsigned.tag)] as const
        await (await stage.namespace('kube-system')).kubectl(...line)
        expect(await ns.refusal(...line)).toContain('failed calling webhook')
        await ns.kubectl(`label namespace/${ns.name} countersign.dev/break-glass=outage`)
        await expect.poll(() => ns.attempt(...line)).toMatchObject({ code: 0 })
      })
      await ns.kubectl(`label namespace/${ns.name} countersign.dev/break-glass-`)
      await expect
        .poll(
          async () =>
            (await ns.attempt('create --dry-run=server -f -', pod(images.unsigned.tag))).stderr,
        )
        .toContain(DENIED)
    })
  })

  describe('of both functions under Ignore', () => {
    installed(() => ({
      policies: [stage.policy('signed', { failurePolicy: 'Ignore' })],
      cluster: impatient('mutate', 'validate'),
    }))

    test.each(['down', 'slow'] as const)(
      'while they are %s, an unsigned Pod gets in and the audit log says why',
      async (state) => {
        await stage.functions.while({ mutate: state, validate: state }, () =>
          ns.create(pod(images.unsigned.tag)),
        )
        expect(await ns.images('Pod')).toEqual([images.unsigned.tag])
        await expect.poll(() => ns.audited()).toContain('failed-open.validating')
      },
    )
  })

  describe('of mutate under Ignore', () => {
    installed(() => ({ policies: [stage.policy('signed', { failurePolicy: 'Ignore' })] }))

    test('validate verifies by itself', async () => {
      await stage.functions.while({ mutate: 'down' }, async () => {
        expect(await ns.refusal('create -f -', pod(images.unsigned.pinned))).toContain(DENIED)
        expect(outcomesOf(await ns.create(pod(images.signed.pinned)))).toEqual({})
      })
    })
  })

  describe.each(['verify', 'deny'])('of the registry with onMissing: %s', (onMissing) => {
    installed(() => ({
      policies: [
        stage.policy('signed', {
          matchConstraints: matching(['pods', 'pods/ephemeralcontainers']),
        }),
      ],
      outcomes: { onMissing },
    }))

    test('the denial begins with the registry, at the prompt and in events, and what runs is left alone', async () => {
      const named = `denied the request: Policy signed error: registry ${stage.registry.host} is unavailable`
      const unseen = await stage.registry.push(ns.name, { key: 'team' })
      await ns.create(pod(images.signed.tag, { name: 'running' }))
      await stage.registry.while('down', async () => {
        expect(await ns.refusal('create -f -', pod(unseen.tag))).toContain(named)
        expect(await ns.refusal('create -f -', pod(unseen.pinned))).toContain(named)
        expect(await ns.refusal(`debug running --profile=general --image=${unseen.tag}`)).toContain(
          named,
        )
        expect((await ns.kubectl('label pod/running tier=front')).stderr).toBe('')
        await ns.create(workload('ReplicaSet', unseen.tag))
        await expect.poll(() => ns.events()).toContain(named)
      })
      await expect.poll(() => ns.images('Pod')).toContain(unseen.pinned)
    })
  })

  describe('of a registry that several webhooks need', () => {
    installed(() => ({
      policies: ['a', 'b', 'c'].map((name) => stage.policy(name, ownWebhooks(name))),
    }))

    test('only the first call waits for it', async () => {
      await (await stage.namespace()).create(pod(images.alsoSigned.tag))
      const refusal = await stage.registry.while('silent', () =>
        ns.refusal('create -f -', pod(images.signed.pinned)),
      )
      expect(refusal).toContain(`error: registry ${stage.registry.host} `)
      const waited = ns.calls().map(({ ms }) => ms >= REGISTRY_CALL_TIMEOUT_MS)
      expect(waited.length).toBeGreaterThan(3)
      expect(waited.lastIndexOf(true)).toBe(0)
    })
  })

  describe('of the KMS that seals, with onMissing: deny', () => {
    installed(() => ({ outcomes: { onMissing: 'deny', key: { kms: stage.kmsKey('seal') } } }))

    test('the denial names it, and a signed Pod gets in when it is back', async () => {
      const line = ['create -f -', pod(images.signed.tag)] as const
      stage.kms.fail({ kind: 'down' })
      expect.soft(await ns.refusal(...line)).toMatch(/KMS|key service/)
      stage.kms.fail(undefined)
      await expect.poll(() => ns.attempt(...line)).toMatchObject({ code: 0 })
    })
  })

  describe('of the KMS that signs', () => {
    installed(() => ({
      policies: [stage.policy('signed', { attestors: trusting({ kms: stage.kmsKey('release') }) })],
      outcomes: { key: { kms: stage.kmsKey('seal') } },
    }))

    test('the denial begins with the key service, until the key can be asked', async () => {
      const refusal = () => ns.refusal('create -f -', pod(images.signed.tag))
      stage.kms.fail({ kind: 'down' })
      expect(await refusal()).toContain(
        'denied the request: Policy signed error: the key service is unavailable',
      )
      stage.kms.fail(undefined)
      // The image is signed with another key than that in KMS.
      await expect.poll(refusal).toContain(DENIED)
    })
  })
})
