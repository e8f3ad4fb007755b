import type { Deployment } from '#functions/deployment/deployment.ts'
import { policyKey, policyKeys } from '#shared/policy/types.ts'

/** The members of a `decision` record that notes are made from. */
interface Noted {
  phase: string
  message?: string
  wouldDeny?: string
  policies?: readonly { policy: string; status: string; message?: string }[]
  reasons?: readonly { reason: string }[]
}

/** A host that the address policy refuses, and one that answers a TLS handshake with something else. */
const NOT_NAMED = /"([^"\s]+)" (?:is not a public host name|would not be spoken to over HTTPS)/g
const NO_TLS =
  /([^\s/]+)\/v2\/\S*: connection failed \((?:EPROTO|ERR_SSL_(?:WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG))\)/g

/** What of this deployment denies nothing, a line each. */
export function auditNotes({ config, policies }: Deployment): string[] {
  const lenient = policyKeys(policies.filter((each) => !each.validationActions.includes('Deny')))
  const audited = config.clusters.filter(({ mode }) => mode === 'audit').map(({ name }) => name)
  return [
    ...lenient.map((key) => `policy ${key} denies nothing: its validationActions lack Deny`),
    ...audited.map((name) => `cluster ${name} is denied nothing: it has mode: audit`),
  ]
}

/** What a verdict does not show: failures that were let in, and settings that would help. */
export function decisionNotes(record: object, deployment: Deployment): string[] {
  // The log middleware and the engine write these members.
  const noted = record as Noted
  // Mutate denies nothing in any case, and validate follows with the same failures.
  return noted.phase === 'mutate' ? [] : [...letIn(noted, deployment), ...registryHints(noted)]
}

function letIn({ policies: results = [] }: Noted, { policies }: Deployment): string[] {
  return results.flatMap(({ policy, status, message }) => {
    if (status === 'failed-open') {
      return `failurePolicy: Ignore lets in: Policy ${policy} error: ${message}`
    }
    if (status !== 'fail' && status !== 'error') return []
    const actions = policies.find((each) => policyKey(each) === policy)?.validationActions
    if (actions === undefined || actions.includes('Deny')) return []
    const result = status === 'fail' ? 'failed' : 'error'
    return `Deny would refuse what ${actions.join(' and ')} lets in: Policy ${policy} ${result}: ${message}`
  })
}

function registryHints({ message, wouldDeny, policies = [], reasons = [] }: Noted): string[] {
  const said = [
    message ?? wouldDeny,
    ...policies.map((each) => each.message),
    ...reasons.map((each) => each.reason),
  ].join('\n')
  const hosts = (pattern: RegExp) => [
    ...new Set([...said.matchAll(pattern)].map(([, host]) => host)),
  ]
  return [
    ...hosts(NOT_NAMED).map(
      (host) =>
        `hint: add ${host} to registries.allow in the config, and to registries.plainHttp if it has no TLS`,
    ),
    ...hosts(NO_TLS).map(
      (host) => `hint: if ${host} has no TLS, add it to registries.plainHttp in the config`,
    ),
  ]
}
