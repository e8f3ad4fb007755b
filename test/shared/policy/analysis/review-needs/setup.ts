import { reviewNeeds } from '#shared/policy/analysis/review-needs.ts'
import { compiledPolicy, POD_RULE } from '../../documents.ts'

export const LISTS = 'the kind of container of each image'
export const SIGNED = 'verifyImageSignatures(image, [attestors.release]) > 0'

export async function needsOf(spec: object) {
  return reviewNeeds(await compiledPolicy(spec)).needs.map(({ path, what }) => `${path}: ${what}`)
}

/** Of a policy about the creation of Pods alone: nothing is known of those that are there already. */
export const CREATED = {
  matchConstraints: {
    resourceRules: [{ ...POD_RULE, operations: ['CREATE'], resources: ['pods'] }],
    excludeResourceRules: [{ ...POD_RULE, resources: ['pods/ephemeralcontainers'] }],
  },
}

export const needsOfValidation = (expression: string) => needsOf({ validations: [{ expression }] })
