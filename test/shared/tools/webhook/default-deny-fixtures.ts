import { expect } from 'vitest'
import { parse } from 'yaml'
import { renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import { selectPolicies, toWebhookOptions } from '#shared/tools/webhook/cluster-options.ts'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import type { Webhook } from '#shared/tools/webhook/types.ts'
import { PEM } from '#test/shared/policy/documents.ts'
import { OPTIONS } from './generate-setup.ts'
import { subjectOf } from './verified-list/setup.ts'

const DENY = { validationActions: ['Deny'] }

function change(text: string, name: string, spec: object) {
  const policy = parse(text)
  return { ...policy, metadata: { name }, spec: { ...policy.spec, ...DENY, ...spec } }
}

export const defaultDeny = (spec: object = {}) => change(renderDefaultDeny(), 'deny', spec)

export const signer = (name: string, spec: object = {}) =>
  change(renderPolicy({ publicKey: PEM, action: 'Deny' }), name, spec)

const forEvery = (test: string) => ({
  variables: [],
  validations: [{ expression: `images.map(name, images[name]).flatten().all(i, ${test})` }],
})

export const scan = (name: string, spec: object = {}) =>
  signer(name, {
    attestations: [{ name: 'scan', intoto: { type: 'https://example.com/scan' } }],
    ...forEvery('verifyAttestationSignatures(i, attestations.scan, [attestors.project]) > 0'),
    ...spec,
  })

export const blockList = (name: string, spec: object = {}) =>
  signer(name, {
    validationConfigurations: { required: false },
    ...forEvery('verifyImageSignatures(i, [attestors.project]) == 0'),
    ...spec,
  })

export const timeout = (timeoutSeconds: number) => ({ webhookConfiguration: { timeoutSeconds } })

export async function generate(documents: object[], cluster: object = {}) {
  const subject = await subjectOf(documents, { cluster })
  const { deployment, hash } = subject
  const options = toWebhookOptions(deployment, subject.cluster, hash, OPTIONS)
  const generated = await generateWebhooks(
    selectPolicies(deployment, subject.cluster, hash),
    options,
  )
  expect(generated.errors).toEqual([])
  return { subject, ...generated }
}

/** What a URL names between its phase and its hashes. */
export function getNames({ clientConfig: { url = '' } }: Webhook): string {
  return url.split('/').slice(8, -1).join('+')
}

export const ALL = [signer('a'), blockList('b'), blockList('c'), scan('s')]
