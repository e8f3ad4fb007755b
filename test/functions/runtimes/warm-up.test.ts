import { describe, expect, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import { createMutateApp } from '#functions/mutate.ts'
import { reviewEmptyPod } from '#functions/runtimes/warm-up.ts'
import { createValidateApp } from '#functions/validate.ts'
import { deploymentOf } from '#test/contract/deploy.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'

useHeldTimers()

describe('the warm-up', () => {
  test.each([
    ['mutate', 'true', true],
    ['validate', 'true', true],
    ['validate', 'images.containers.size() > 0', false],
    ['validate', 'verifyImageSignatures("r.example/a:1", [attestors.release]) > 0', false],
    ['validate', 'http.Get("https://allowed.example/").ok == true', false],
  ] as const)(
    'of %s evaluates %s, and reaches no real port',
    async (phase, expression, allowed) => {
      const reached: unknown[] = []
      const reach = (what: unknown) => Promise.reject(reached.push(what))
      const deployment = await deploymentOf([policyDocument({ validations: [{ expression }] })], {
        http: { allow: ['allowed.example'] },
        outcomes: { key: { kms: 'awskms:///alias/seal' } },
        kms: { region: 'eu-west-1' },
      })
      const phases = { mutate: createMutateApp, validate: createValidateApp }
      const platform: Platform = {
        env: {},
        log: (record) => reached.push(record),
        hash: nodeHash,
        maxBodyBytes: 10_000,
        fetch: reach,
        kms: { getPublicKey: reach, verify: reach, generateMac: reach },
      }
      const { body } = await reviewEmptyPod(deployment, platform, phases, phase)
      const { response } = JSON.parse(body)
      const isSealed = /countersign\.dev(\/|~1)seal/.test(atob(response.patch ?? ''))
      expect([response.allowed, isSealed, reached]).toEqual([allowed, phase === 'mutate', []])
    },
  )
})
