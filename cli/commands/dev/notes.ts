import type { Deployment } from '#functions/deployment/deployment.ts'
import { policyKey, policyKeys } from '#shared/policy/types.ts'

/** The fields of a `decision` log record that the notes use. */
interface DecisionRecord {
  phase: string
  message?: string
  wouldDeny?: string
  policies?: readonly { policy: string; status: string; message?: string }[]
  reasons?: readonly { reason: string }[]
}

/** These match the errors for a host that is not allowed, and for one that does not speak TLS. */
const NOT_ALLOWED = /"([^"\s]+)" (?:is not a public host name|does not use HTTPS)/g
const NO_TLS =
  /([^\s/]+)\/v2\/\S*: connection failed \((?:EPROTO|ERR_SSL_(?:WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG))\)/g

/** Lists the policies and clusters that never deny a request. */
export function listAuditNotes({ config, policies }: Deployment): string[] {
  const unenforced = policyKeys(policies.filter((each) => !each.validationActions.includes('Deny')))
  const audited = config.clusters.filter(({ mode }) => mode === 'audit').map(({ name }) => name)
  return [
    ...unenforced.map(
      (key) => `policy ${key} is not enforced: its validationActions do not include Deny`,
    ),
    ...audited.map((name) => `cluster ${name} is not enforced: it has mode: audit`),
  ]
}

/** Lists the failures that were admitted, and settings that would fix a registry error. */
export function listDecisionNotes(record: object, deployment: Deployment): string[] {
  // The log middleware and the engine write these members.
  const decision = record as DecisionRecord
  // Mutate never denies, and validate reports the same failures.
  return decision.phase === 'mutate'
    ? []
    : [...listAdmittedFailures(decision, deployment), ...listRegistryHints(decision)]
}

function listAdmittedFailures(
  { policies: results = [] }: DecisionRecord,
  { policies }: Deployment,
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

function listRegistryHints({
  message,
  wouldDeny,
  policies = [],
  reasons = [],
}: DecisionRecord): string[] {
  const messages = [
    message ?? wouldDeny,
    ...policies.map((each) => each.message),
    ...reasons.map((each) => each.reason),
  ].join('\n')
  const hosts = (pattern: RegExp) => [
    ...new Set([...messages.matchAll(pattern)].map(([, host]) => host)),
  ]
  return [
    ...hosts(NOT_ALLOWED).map(
      (host) =>
        `hint: add ${host} to registries.allow in the config, and to registries.plainHttp if it has no TLS`,
    ),
    ...hosts(NO_TLS).map(
      (host) => `hint: if ${host} has no TLS, add it to registries.plainHttp in the config`,
    ),
  ]
}
