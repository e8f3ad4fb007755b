import { CLUSTER_LABEL } from '../../webhook/names.ts'
import type { RbacRule } from '../reports/rights.ts'

/** The namespace of our service accounts. Managed platforms refuse writes to `kube-system`. */
export const OWN_NAMESPACE = 'countersign-system'

export const MANAGED_BY = { 'app.kubernetes.io/managed-by': 'countersign' }

/** Says which login an object belongs to, by the name of its roles. */
export const LOGIN_LABEL = 'countersign.dev/login'

export const RBAC_GROUP = 'rbac.authorization.k8s.io'

export type Rule = RbacRule & { resourceNames?: readonly string[] }

/** Returns a rule that grants these verbs only on the objects of one name. */
export function allowOn(
  name: string,
  resources: string[],
  verbs: string[],
  group = RBAC_GROUP,
): Rule {
  return { apiGroups: [group], resources, resourceNames: [name], verbs }
}

/** The rules of one role. Without a namespace it is a ClusterRole. */
export interface Grant {
  rules: readonly Rule[]
  namespace?: string
  /** The suffix is added to the role's name. */
  suffix?: string
  /** Kubernetes adds the rules to these of its own roles. The account itself does not get them. */
  aggregatesTo?: readonly string[]
}

/** The roles that a login gets, and a sentence for each right that it does not get. */
export interface Rights {
  grants: Grant[]
  notes: string[]
}

export interface Account {
  /** The name of the roles. */
  name: string
  cluster: string
  subject:
    | { kind: 'ServiceAccount'; namespace: string; name: string }
    | { kind: 'Group'; name: string }
  /** Whether a service account gets a token that does not expire. */
  hasToken: boolean
}

export interface Manifest {
  apiVersion: string
  kind: string
  metadata: { name: string; namespace?: string; labels?: Record<string, string> }
  [field: string]: unknown
}

/** The manifests of an account with its roles, in an order in which they can be created. */
export function createAccount(account: Account, grants: readonly Grant[]): Manifest[] {
  const labels = getLabels(account)
  return [
    ...createSubject(account, labels),
    ...grants.flatMap((grant) => createRole(account, grant, labels)),
  ]
}

/** The labels by which `clusters remove` finds an object. */
export function getLabels({ cluster, name }: Pick<Account, 'cluster' | 'name'>) {
  return { ...MANAGED_BY, [CLUSTER_LABEL]: cluster, [LOGIN_LABEL]: name }
}

function createSubject({ subject, hasToken }: Account, labels: Record<string, string>): Manifest[] {
  if (subject.kind === 'Group') return []
  const { namespace, name } = subject
  const isOurs = namespace === OWN_NAMESPACE
  const metadata = { name: namespace, labels: MANAGED_BY }
  const secret = {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: {
      name: `${name}-token`,
      namespace,
      labels,
      annotations: { 'kubernetes.io/service-account.name': name },
    },
    type: 'kubernetes.io/service-account-token',
  }
  return [
    ...(isOurs ? [{ apiVersion: 'v1', kind: 'Namespace', metadata }] : []),
    // A service account outside our namespace gets no labels. It may belong to a Helm chart, so it
    // must neither lose its own labels nor be deleted with our objects.
    {
      apiVersion: 'v1',
      kind: subject.kind,
      metadata: { namespace, name, ...(isOurs && { labels }) },
    },
    ...(hasToken ? [secret] : []),
  ]
}

function createRole(account: Account, grant: Grant, labels: Record<string, string>): Manifest[] {
  const { subject } = account
  const { rules, namespace, suffix = '', aggregatesTo } = grant
  const kind = namespace === undefined ? 'ClusterRole' : 'Role'
  const metadata = { name: account.name + suffix, ...(namespace && { namespace }), labels }
  if (aggregatesTo) {
    const marks = aggregatesTo.map((role) => [`${RBAC_GROUP}/aggregate-to-${role}`, 'true'])
    const marked = { ...metadata, labels: { ...labels, ...Object.fromEntries(marks) } }
    return [{ apiVersion: `${RBAC_GROUP}/v1`, kind, metadata: marked, rules }]
  }
  // Clusters have stored the binding under this name, and another name would leave that one behind.
  const isOurs = subject.kind === 'ServiceAccount' && subject.namespace === OWN_NAMESPACE
  return [
    { apiVersion: `${RBAC_GROUP}/v1`, kind, metadata, rules },
    {
      apiVersion: `${RBAC_GROUP}/v1`,
      kind: `${kind}Binding`,
      metadata: { ...metadata, name: isOurs ? `${metadata.name}-system` : metadata.name },
      roleRef: { apiGroup: RBAC_GROUP, kind, name: metadata.name },
      subjects: [subject.kind === 'Group' ? { apiGroup: RBAC_GROUP, ...subject } : subject],
    },
  ]
}
