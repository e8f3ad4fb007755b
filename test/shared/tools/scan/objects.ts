import type { ScanReport } from '#shared/tools/scan/report.ts'

const GROUPS: Record<string, string> = {
  Deployment: 'apps/',
  CronJob: 'batch/',
  Ingress: 'networking.k8s.io/',
  IngressClass: 'networking.k8s.io/',
  StorageClass: 'storage.k8s.io/',
  PriorityClass: 'scheduling.k8s.io/',
  RuntimeClass: 'node.k8s.io/',
  ClusterRole: 'rbac.authorization.k8s.io/',
  ClusterRoleBinding: 'rbac.authorization.k8s.io/',
}

export function object(kind: string, name: string, body: object = {}, metadata: object = {}) {
  return { apiVersion: `${GROUPS[kind] ?? ''}v1`, kind, metadata: { name, ...metadata }, ...body }
}

export function pod(spec: object = {}, container: object = {}, metadata: object = {}) {
  const containers = [{ name: 'web', image: 'registry.test/web:1', ...container }]
  return { ...object('Pod', 'web', {}, metadata), spec: { containers, ...spec } }
}

export function deployment(spec: object = {}, container: object = {}) {
  const labels = { app: 'web' }
  const template = { metadata: { labels }, spec: pod(spec, container).spec }
  return object('Deployment', 'web', { spec: { selector: { matchLabels: labels }, template } })
}

/** Each finding as `fail p validations[0]`, with the kind that it came by, if any. */
export function reported({ objects }: ScanReport): string[] {
  return objects
    .flatMap(({ findings }) => findings)
    .map(
      ({ verdict, policy, check, via }) =>
        `${verdict} ${policy} ${check}${via ? ` via ${via}` : ''}`,
    )
}
