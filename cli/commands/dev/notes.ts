import { NO_TLS } from '#cli/common/errors.ts'
import type { MutateErrors } from '#cli/common/explanation.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import type { PolicyRecord, RecordedError } from '#shared/engine/messages/policy-record.ts'
import type { ReviewPhase } from '#shared/engine/types.ts'
import { denies } from '#shared/policy/decide.ts'
import {
  isMutatingScope,
  POLICY_SCOPES,
  type PolicyScope,
  policyKey,
  policyKeys,
} from '#shared/policy/types.ts'

/** The fields of a `decision` log record that the notes use. */
interface DecisionRecord {
  phase: ReviewPhase
  scope?: PolicyScope
  policies?: readonly PolicyRecord[]
}

/** Lists the policies and clusters that never deny a request. */
export function listAuditNotes({ config, policies }: Deployment): string[] {
  const unenforced = policyKeys(policies.filter((each) => !denies(each)))
  const audited = config.clusters.filter(({ mode }) => mode === 'audit').map(({ name }) => name)
  return [
    ...unenforced.map(
      (key) => `policy ${key} is not enforced: its validationActions do not include Deny`,
    ),
    ...audited.map((name) => `cluster ${name} is not enforced: it has mode: audit`),
  ]
}

/** Lists mutations, the failures that were admitted, and settings that would fix a registry error. */
export function listDecisionNotes(
  record: object,
  deployment: Deployment,
  mutateErrors: MutateErrors,
): string[] {
  // The log middleware and the engine write these members.
  const { phase, scope, policies = [] } = record as DecisionRecord
  const isMutation = scope !== undefined && isMutatingScope(scope)
  const results = isMutation ? policies : mutateErrors.follow(phase, policies)
  // Pinning never denies, and validate reports the same failures.
  if (phase === 'mutate' && !isMutation) return []
  const hints = results.flatMap(({ errors = [] }) => errors.flatMap(getRegistryHint))
  const own = deployment.policies.filter(
    ({ kind }) => isMutatingScope(POLICY_SCOPES[kind]) === isMutation,
  )
  const changes = results.flatMap(({ policy, mutated }) =>
    mutated ? `Policy ${policy} has a change for this object` : [],
  )
  return [...changes, ...listAdmittedFailures(results, own), ...new Set(hints)]
}

function listAdmittedFailures(
  results: readonly PolicyRecord[],
  policies: Deployment['policies'],
): string[] {
  return results.flatMap(({ policy, status, message }) => {
    if (status === 'failed-open') {
      return `admitted by failurePolicy: Ignore: Policy ${policy} error: ${message}`
    }
    if (status !== 'fail' && status !== 'error') return []
    const actions = policies.find((each) => policyKey(each) === policy)?.validationActions
    if (actions === undefined || actions.includes('Deny')) return []
    const result = status === 'fail' ? 'failed' : 'error'
    return `admitted by ${actions.join(' and ')}, would be denied by Deny: Policy ${policy} ${result}: ${message}`
  })
}

function getRegistryHint({ code, host, reason, networkCode = '' }: RecordedError): string | [] {
  if (code === 'REGISTRY_FORBIDDEN_ADDRESS' && reason === 'forbidden-address')
    return `hint: add ${host} to registries.allow in the config, and to registries.plainHttp if it has no TLS`
  return code === 'REGISTRY_UNREACHABLE' && NO_TLS.includes(networkCode)
    ? `hint: if ${host} has no TLS, add it to registries.plainHttp in the config`
    : []
}
