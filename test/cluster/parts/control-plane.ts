import { randomUUID } from 'node:crypto'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import type { DevCertificates } from '#cli/emulators/tls.ts'
import { type Api, apiClient, apiSender, type Send } from './api.ts'
import { freePort } from './ports.ts'
import { HAS_IMAGE_VOLUMES, SERVER_MINOR } from './version.ts'
import type { Result, Workspace } from './workspace.ts'

/** A write as the API server's audit log has it. */
export interface AuditEvent {
  verb: string
  user: { username: string }
  objectRef?: {
    apiGroup?: string
    namespace?: string
    resource: string
    subresource?: string
    name?: string
  }
  annotations?: Record<string, string>
}

export interface ControlPlane {
  api: Api
  send: Send
  /** The URL of its etcd. */
  etcd: string
  /** Runs kubectl with the words of `line`; what is no text goes to its standard input as JSON. */
  kubectl(line: string, input?: string | object): Promise<Result>
  audit(): AuditEvent[]
  /** The API server's process id. */
  pid(): number
  /** Kills the API server, and starts it again on the same etcd. */
  restart(): Promise<void>
}

const CONTROLLERS = [
  'cronjob',
  'daemonset',
  'deployment',
  'garbage-collector',
  'job',
  'replicaset',
  'replicationcontroller',
  'serviceaccount',
  'serviceaccount-token',
  'statefulset',
]

const AUDIT_POLICY = {
  apiVersion: 'audit.k8s.io/v1',
  kind: 'Policy',
  omitStages: ['RequestReceived'],
  rules: [{ level: 'Metadata', verbs: ['create', 'update', 'patch', 'delete'] }],
}

/** etcd, an API server with these further flags, and the controllers of workloads. No scheduler and no kubelet. */
export async function startControlPlane(
  workspace: Workspace,
  tls: DevCertificates,
  flags: readonly string[],
): Promise<ControlPlane> {
  const plane = await startApiServer(workspace, tls, [
    // No kubelet would ever take the taint of a new node away.
    '--disable-admission-plugins=TaintNodesByCondition',
    ...flags,
  ])
  await workspace.serve(
    'kube-controller-manager',
    [
      '--kubeconfig=.kube/config',
      `--controllers=${CONTROLLERS.map((name) => `${name}-controller`).join(',')}`,
      '--use-service-account-credentials',
      '--service-account-private-key-file=tls.key',
      '--kube-api-qps=200',
      '--leader-elect=false',
      '--secure-port=0',
    ],
    answers(plane.api, '/api/v1/namespaces/default/serviceaccounts/default'),
  )
  // DaemonSets make Pods for nodes only.
  await plane.api('POST', '/api/v1/nodes', { metadata: { name: 'node' } })
  return plane
}

/** etcd and an API server alone, so that objects change only by request. */
export async function startApiServer(
  workspace: Workspace,
  tls: DevCertificates,
  flags: readonly string[],
): Promise<ControlPlane> {
  const port = await freePort()
  const server = `https://127.0.0.1:${port}`
  const token = randomUUID()
  const api = apiClient(server, tls.ca, token)
  const key = workspace.write('tls.key', tls.key)
  const cert = workspace.write('tls.pem', tls.cert)
  const etcd = await startEtcd(workspace)
  const serve = () =>
    workspace.serve(
      'kube-apiserver',
      [
        `--etcd-servers=${etcd}`,
        '--bind-address=127.0.0.1',
        '--advertise-address=127.0.0.1',
        // Endpoints may not be loopback addresses.
        '--endpoint-reconciler-type=none',
        `--secure-port=${port}`,
        `--tls-cert-file=${cert}`,
        `--tls-private-key-file=${key}`,
        `--service-account-issuer=${server}`,
        `--service-account-key-file=${cert}`,
        `--service-account-signing-key-file=${key}`,
        `--token-auth-file=${workspace.write('users.csv', `${token},admin,admin,system:masters`)}`,
        '--authorization-mode=RBAC',
        `--audit-policy-file=${workspace.write('audit.yaml', AUDIT_POLICY)}`,
        '--audit-log-path=audit.log',
        ...flags,
      ],
      answers(api, '/readyz'),
    )
  let running = await serve()
  workspace.write('.kube/config', kubeconfig(server, tls.ca, token))
  return {
    api,
    send: apiSender(server, tls.ca, token),
    etcd,
    kubectl: createKubectl(workspace),
    audit: () => parseAudit(readFileSync(path.join(workspace.folder, 'audit.log'))),
    pid: () => running.child.pid!,
    async restart() {
      running.child.kill('SIGKILL')
      await running.ended
      running = await serve()
    },
  }
}

/** kubectl with the kubeconfig of this workspace. */
export function createKubectl(workspace: Workspace): ControlPlane['kubectl'] {
  return (line, input = '') =>
    workspace.run('kubectl', line.split(' '), {
      input: typeof input === 'string' ? input : JSON.stringify(input),
    })
}

export function parseAudit(log: Buffer): AuditEvent[] {
  return log
    .toString()
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line))
}

function answers(api: Api, where: string): () => Promise<boolean> {
  return () => api('GET', where).then(() => true)
}

async function startEtcd(workspace: Workspace): Promise<string> {
  const clients = `http://127.0.0.1:${await freePort()}`
  const peers = `http://127.0.0.1:${await freePort()}`
  await workspace.serve(
    'etcd',
    [
      '--unsafe-no-fsync',
      `--listen-client-urls=${clients}`,
      `--advertise-client-urls=${clients}`,
      `--listen-peer-urls=${peers}`,
      `--initial-advertise-peer-urls=${peers}`,
      `--initial-cluster=default=${peers}`,
    ],
    async () => (await fetch(`${clients}/health`)).ok,
  )
  return clients
}

export function kubeconfig(server: string, ca: string, token: string): object {
  const name = 'test'
  return {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name, cluster: { server, 'certificate-authority-data': btoa(ca) } }],
    users: [{ name, user: { token } }],
    contexts: [{ name, context: { cluster: name, user: name } }],
    'current-context': name,
  }
}

/** These flags serve MutatingAdmissionPolicy in its alpha and beta versions. From 1.36 on, v1 needs no flag. */
export const MUTATING_POLICY_FLAGS = [
  '--feature-gates=MutatingAdmissionPolicy=true',
  '--runtime-config=admissionregistration.k8s.io/v1beta1,admissionregistration.k8s.io/v1alpha1',
]

/** Before 1.35, the API server drops image volumes unless their gate is on. */
export const IMAGE_VOLUME_FLAGS =
  HAS_IMAGE_VOLUMES && SERVER_MINOR < 35 ? ['--feature-gates=ImageVolume=true'] : []
