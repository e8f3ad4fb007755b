/** What `status` says about policies and exceptions, beyond the type of the problem. */
export const STATUS_SAYS = {
  coversNothing: (policy: string, workloads: string) =>
    `policy ${policy} covers nothing in the ${workloads} that the webhooks cover`,
  exceptionEnded: (name: string, time: string, pod: string) =>
    `exception ${name} expired at ${time}, so it no longer exempts the running Pod ${pod}`,
  exceptionMayBeNeeded: (name: string) =>
    new RegExp(`^exception ${name} .* not all Pods were read`),
  podsNotListed: (policies: string) => new RegExp(`could not list Pods.*: ${policies}`),
  keyFails: (policy: string, attestor: string) =>
    `policy ${policy} cannot verify, .* cannot use the key of attestor ${attestor}`,
  registryFails: (policy: string, subject: string, host: string) =>
    `policy ${policy} cannot verify ${subject}.* cannot read from ${host}`,
  laterWebhook: (name: string, image: string) =>
    new RegExp(`the webhook ${name} of \\S+ is called after .* to ${image} in a dry run`),
  gitOpsBlocked: (tool: string, namespace: string) =>
    `these workloads of ${tool} in namespace ${namespace} would get no new Pods while the functions are down: `,
  accessDenied: 'access denied',
  correctPassword: 'correct its password',
  rejectsAll: (policy: string, count: number) =>
    `policy ${policy} rejects all ${count} workloads.*correct the attestors`,
  endsInError: (policy: string) => `${policy} ends in an error`,
  errorForAll: (count: number) => `for all ${count} workloads`,
}

/** What `doctor` finds, beyond the name and the status of the check. */
export const DOCTOR_SAYS = {
  requires: (selector: string, label: string) => `${selector} requires ${label} in`,
  resolvedByProxy: (proxy: string) => `resolved by the proxy ${proxy}`,
}

/** What `dev` prints. */
export const DEV_SAYS = { reloaded: (policies: string) => `reloaded: ${policies}` }
