import { policyKey } from '#shared/policy/types.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { imagePolicy, type Settings, subjectOf } from './setup.ts'

/** The lists by their policies, and then the obstacles with their reasons. */
export async function summarize(documents: readonly (object | string)[], settings?: Settings) {
  const { lists, obstacles } = await findVerifiedLists(await subjectOf(documents, settings))
  return [
    ...lists.map(({ policies }) => policies.map(policyKey).join('+')),
    ...obstacles.map(({ policy, reason }) => `${policyKey(policy)}: ${reason}`),
  ].join(', ')
}

export const validating = (expression: string) => ({ validations: [{ expression }] })

export const exception = (spec: object) => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'e', namespace: 'default' },
  spec: { policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'p' }], ...spec },
})

export const KEY = 'awskms:///arn:aws:kms:eu-west-1:111122223333:alias/images'

export const WITH_API = { cluster: { api: { server: 'https://api.test', tokenEnv: 'READ' } } }

export const READS_LABELS = validating('has(object.metadata.labels)')

export const hashOf = async (documents: object[], settings?: Settings) =>
  (await findVerifiedLists(await subjectOf(documents, settings))).lists[0]!.hash

export const signedBy = (kms: string) =>
  imagePolicy({
    attestors: [{ name: 'a', cosign: { key: { kms }, ctlog: { insecureIgnoreTlog: true } } }],
  })
