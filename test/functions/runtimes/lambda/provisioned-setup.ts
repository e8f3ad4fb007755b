import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import { createValidateApp } from '#functions/validate.ts'
import { ENV } from '#test/contract/deploy.ts'
import { keyAttestor, policyDocument } from '#test/shared/policy/documents.ts'

export const SIGNED = policyDocument({
  attestors: [
    keyAttestor('release', { kms: 'awskms:///arn:aws:kms:eu-west-1:111122223333:alias/a' }),
  ],
  validations: [
    {
      expression:
        'images.containers.all(image, verifyImageSignatures(image, [attestors.release]) > 0)',
    },
  ],
})
export const VALIDATE = { validate: createValidateApp }

export function createPlatform() {
  const reached: string[] = []
  const reach = (name: string) => () => Promise.reject(new Error(String(reached.push(name))))
  const platform: Platform = {
    env: ENV,
    log: () => undefined,
    hash: nodeHash,
    maxBodyBytes: 100_000,
    fetch: reach('fetch'),
    kms: { getPublicKey: reach('key'), verify: reach('verify'), generateMac: reach('seal') },
  }
  return { platform, reached }
}
