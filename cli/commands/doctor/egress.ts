import type { Door } from './doors.ts'
import { type Diagnosis, type ProbeTarget, skip } from './types.ts'

/** How managed control planes restrict outbound webhook calls. */
const MANAGED = [
  'GKE: control plane egress NONE drops every call to a URL and refuses webhook configurations that name one; VIA_CONTROL_PLANE (the default) allows them',
  'EKS: AWS_MANAGED (the default) calls from AWS addresses that cidrs cannot list; CUSTOMER_ROUTED uses the routes, firewalls and NAT gateways of your VPC, whose addresses cidrs can list; CUSTOMER_ISOLATED blocks outbound calls',
  'AKS calls URLs, and its admissions enforcer rewrites selectors of webhooks without the annotation that `countersign webhooks` writes',
]

/** Advice on control plane egress. Always `skip`: it cannot be tested from outside the cluster. */
export function checkEgress({ cluster }: ProbeTarget, doors: readonly Door[]): Diagnosis {
  const hosts = [...new Set(doors.map(({ url }) => new URL(url).host))].join(' and ')
  const from = cluster.cidrs === undefined ? '' : ' from an address in cidrs'
  const found = `cannot test from here whether the control plane can reach ${hosts}${from}`
  const credentials = cluster.mtls ?? cluster.bearer ?? cluster.imageReview
  const own =
    credentials === undefined
      ? ''
      : '. None of the three lets you set an AdmissionConfiguration, which mtls, bearer and imageReview require'
  return skip('egress', found, `${MANAGED.join('. ')}${own}`)
}
