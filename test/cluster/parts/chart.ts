import path from 'node:path'
import { ROOT } from '#test/docs/pages.ts'
import { mountSecret } from '#test/fakes/served.ts'
import type { Api } from './api.ts'

export const CHART = path.join(ROOT, 'infra/server/chart')

const PEER = { namespaceSelector: { matchLabels: { team: 'monitoring' } } }

/** Values that turn on every option, apart from the source of the config. */
export const ALL_OPTIONS = {
  image: {
    repository: 'registry.example.com:5000/countersign',
    tag: '1',
    digest: `sha256:${'a'.repeat(64)}`,
    pullPolicy: 'Always',
    pullSecrets: ['pull'],
  },
  env: [{ name: 'AWS_REGION', value: 'eu-west-1' }],
  tls: {
    clientCaSecretName: 'clients',
    certManager: {
      enabled: true,
      issuerRef: { kind: 'ClusterIssuer', name: 'internal' },
      dnsNames: ['admission.example.com'],
      ipAddresses: ['192.0.2.1'],
    },
  },
  workers: 2,
  service: {
    annotations: { 'service.beta.kubernetes.io/aws-load-balancer-type': 'external' },
    loadBalancerClass: 'service.k8s.aws/nlb',
    loadBalancerSourceRanges: ['192.0.2.0/24'],
  },
  serviceAccount: { annotations: { 'eks.amazonaws.com/role-arn': 'webhooks' } },
  vault: { tokenFile: '/var/run/secrets/vault/token' },
  podDisruptionBudget: { maxUnavailable: '50%' },
  networkPolicy: {
    enabled: true,
    webhooksFrom: [{ ipBlock: { cidr: '192.0.2.0/24' } }],
    metricsFrom: [PEER],
    egress: [{ ports: [{ port: 443 }] }],
  },
  serviceMonitor: { enabled: true, labels: { release: 'prometheus' } },
  controller: {
    enabled: true,
    env: [{ name: 'AWS_REGION', value: 'eu-west-1' }],
    serviceAccount: { annotations: { 'eks.amazonaws.com/role-arn': 'controller' } },
  },
  podAnnotations: { owner: 'platform' },
  podLabels: { team: 'platform' },
  podSecurityContext: { runAsUser: 1_000_680_000, runAsGroup: null },
  priorityClassName: 'system-cluster-critical',
  nodeSelector: { pool: 'system' },
  tolerations: [{ key: 'system', operator: 'Exists' }],
  affinity: { podAntiAffinity: {} },
}

/** A stand-in for an operator's CRD. It knows these fields of `spec`, and any content of them. */
export function standInCrd(
  kind: string,
  group: string,
  fields: readonly string[],
  version = 'v1',
): object {
  const plural = `${kind.toLowerCase()}s`
  const any = { 'x-kubernetes-preserve-unknown-fields': true }
  const spec = { type: 'object', properties: Object.fromEntries(fields.map((key) => [key, any])) }
  const schema = { openAPIV3Schema: { type: 'object', properties: { spec } } }
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: {
      group,
      scope: 'Namespaced',
      names: { kind, plural },
      versions: [{ name: version, served: true, storage: true, schema }],
    },
  }
}

type Items = { items?: { key: string; path: string }[] }
type Probe = { httpGet: { path: string; port: string; scheme: string } }

/** The fields of a Pod that the tests of the chart read. */
export interface ChartPod {
  metadata: { name: string; namespace: string; annotations: Record<string, string> }
  spec: {
    serviceAccountName: string
    terminationGracePeriodSeconds: number
    volumes: {
      name: string
      configMap?: Items & { name: string }
      secret?: Items & { secretName: string }
      projected?: { sources: [{ serviceAccountToken: { path: string; audience: string } }] }
    }[]
    containers: [
      Partial<Record<'startupProbe' | 'readinessProbe' | 'livenessProbe', Probe>> & {
        args: string[]
        envFrom: { secretRef: { name: string } }[]
        ports: { name: string; containerPort: number }[]
        volumeMounts: { name: string; mountPath: string }[]
      },
    ]
  }
}

/**
 * Does the kubelet's part for a Pod: writes its volumes below `root`, and returns its container's
 * variables from Secrets, and its arguments with the paths moved there.
 */
export async function prepareContainer(api: Api, { metadata, spec }: ChartPod, root: string) {
  const read = async (kind: 'configmaps' | 'secrets', name: string) => {
    const text = await api('GET', `/api/v1/namespaces/${metadata.namespace}/${kind}/${name}`)
    const entries = Object.entries<string>(JSON.parse(text).data)
    return new Map(entries.map(([key, value]) => [key, kind === 'secrets' ? atob(value) : value]))
  }
  const [{ args, envFrom, volumeMounts }] = spec.containers
  for (const { name, mountPath } of volumeMounts) {
    const { configMap, secret, projected } = spec.volumes.find((volume) => volume.name === name)!
    if (projected) {
      const { path: file, audience } = projected.sources[0].serviceAccountToken
      const account = `/api/v1/namespaces/${metadata.namespace}/serviceaccounts/${spec.serviceAccountName}`
      const issued = await api('POST', `${account}/token`, { spec: { audiences: [audience] } })
      mountSecret(path.join(root, mountPath), { [file]: JSON.parse(issued).status.token })
      continue
    }
    const data = await (configMap
      ? read('configmaps', configMap.name)
      : read('secrets', secret!.secretName))
    const { items = [...data.keys()].map((key) => ({ key, path: key })) } = configMap ?? secret!
    const files = Object.fromEntries(items.map((item) => [item.path, data.get(item.key)!]))
    mountSecret(path.join(root, mountPath), files)
  }
  const secrets = await Promise.all(envFrom.map(({ secretRef }) => read('secrets', secretRef.name)))
  return {
    variables: secrets.flatMap((secret) => [...secret].map((pair) => pair.join('='))),
    args: args.map((arg) => arg.replace('=/', `=${root}/`).replace('$(POD_IP)', '127.0.0.1')),
  }
}
