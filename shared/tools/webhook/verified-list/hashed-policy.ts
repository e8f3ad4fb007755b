import type { CheckedExpression } from '../../../cel/types.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import { withoutAddedRules } from '../../../policy/written-rules.ts'
import type { Attestation } from '../../../signature/types.ts'

// What the hash of a verified list covers of one policy. The keys that are written here are a stored
// format: if one changes, every cluster's entries stop matching its webhooks. To rename a member of
// `CompiledPolicy`, change only the place that reads it. A member that is undefined is left out of
// the hash, so a new optional one keeps the hashes of the policies without it.

/**
 * Leaves out `hash`, `source`, `category`, `severity` and `timeoutSeconds`, which change no verdict,
 * and the exceptions, which are hashed as assumptions. A test fails for any other member that is not
 * here. An expression is hashed by its source, because its syntax tree may differ between versions.
 */
export function toHashedPolicy(policy: CompiledPolicy) {
  return {
    kind: policy.kind,
    mode: policy.mode,
    apiVersion: policy.apiVersion,
    name: policy.name,
    namespace: policy.namespace,
    autogen: policy.autogen,
    failurePolicy: policy.failurePolicy,
    validationActions: policy.validationActions,
    // Kubernetes fixes the names inside of this one. No entry admits a debug container.
    matchConstraints: withoutAddedRules(policy.matchConstraints),
    matchConditions: policy.matchConditions.map(toNamed),
    matchImageReferences: policy.matchImageReferences.map((each) =>
      'glob' in each ? { glob: each.glob } : { expression: each.expression.source },
    ),
    // The built-in list follows from the rest, and an entry names its volumes with or without it.
    images: policy.images.filter(({ isBuiltIn }) => !isBuiltIn).map(toNamed),
    variables: policy.variables.map(toNamed),
    // An attestor's own hash covers its keys and its trusted root.
    attestors: policy.attestors.map((each) => ({ name: each.name, hash: each.hash })),
    attestations: policy.attestations.map(toAttestation),
    signerAttestations: policy.signerAttestations,
    isBlock: policy.isBlock,
    isPerPlatform: policy.isPerPlatform,
    // `onDebug` follows from the rest too, and no entry admits a debug container.
    validations: policy.validations.map((each) => ({
      expression: each.expression.source,
      message: each.message,
      messageExpression: each.messageExpression?.source,
    })),
    auditAnnotations: policy.auditAnnotations.map((each) => ({
      key: each.key,
      valueExpression: each.valueExpression.source,
    })),
    mutations: policy.mutations?.map((each) => ({
      patchType: each.patchType,
      expression: each.expression.source,
    })),
    isReinvoked: policy.isReinvoked,
    replacesAtomic: policy.replacesAtomic,
    allowsUnverified: policy.allowsUnverified,
    schemas: policy.schemas,
    credentials: policy.credentials && {
      secrets: policy.credentials.secrets,
      providers: policy.credentials.providers,
    },
    moreNeverHurts: policy.moreNeverHurts,
    mutateDigest: policy.mutateDigest,
    verifyDigest: policy.verifyDigest,
    required: policy.required,
    background: policy.background,
    admission: policy.admission,
    hasNotaryIdentities: policy.hasNotaryIdentities,
  }
}

function toNamed(each: { name: string; expression: CheckedExpression }) {
  return { name: each.name, expression: each.expression.source }
}

function toAttestation(each: Attestation) {
  const type = 'intoto' in each ? { intoto: each.intoto } : { referrer: each.referrer }
  return { name: each.name, isOnlyCounted: each.isOnlyCounted, ...type }
}
