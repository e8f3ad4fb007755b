import { describe, expect, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createMutateApp } from '#functions/apps/mutate.ts'
import { rehearse } from '#functions/apps/rehearsal.ts'
import { createValidateApp } from '#functions/apps/validate.ts'
import { deploymentOf } from '#test/contract/deploy.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'

describe('a rehearsal', () => {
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
      const create = phase === 'mutate' ? createMutateApp : createValidateApp
      const { body } = await rehearse(create, `ivpol/${phase}`, deployment, {
        env: {},
        log: (record) => reached.push(record),
        hash: nodeHash,
        maxBodyBytes: 10_000,
        fetch: reach,
        kms: { getPublicKey: reach, verify: reach, generateMac: reach },
      })
      expect([JSON.parse(body).response.allowed, reached]).toEqual([allowed, []])
    },
  )
})
