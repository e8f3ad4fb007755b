import type { Door } from './doors.ts'
import { type Diagnosis, type ProbeTarget, skip } from './types.ts'

/** How managed control planes restrict outbound webhook calls. */
const MANAGED = [
  'GKE: control plane egress NONE drops every call to a URL and refuses webhook configurations that name one; VIA_CONTROL_PLANE, its default, lets them out',
  'EKS: AWS_MANAGED, its default, calls from addresses of its own that no cidrs can list; CUSTOMER_ROUTED leaves through the routes, firewalls and NAT gateways of your VPC, whose addresses cidrs can list; CUSTOMER_ISOLATED is made to let nothing out',
  'AKS calls URLs, and its admissions enforcer rewrites selectors of webhooks without the annotation that `countersign webhooks` writes',
]

/** Advice on control plane egress. Always `skip`: it cannot be tested from outside the cluster. */
export function checkEgress({ cluster }: ProbeTarget, doors: readonly Door[]): Diagnosis {
  const hosts = [...new Set(doors.map(({ url }) => new URL(url).host))].join(' and ')
  const from = cluster.cidrs === undefined ? '' : ', and from an address that cidrs lists'
  const found = `not seen from here: whether the control plane may call ${hosts}${from}`
  const credentials = cluster.mtls ?? cluster.bearer ?? cluster.imageReview
  const own =
    credentials === undefined
      ? ''
      : '. None of the three starts its API server with an AdmissionConfiguration, which mtls, bearer and imageReview take'
  return skip('egress', found, `${MANAGED.join('. ')}${own}`)
}
