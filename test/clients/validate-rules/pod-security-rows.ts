import type { Request } from './kyverno.ts'
import { type Template, toWorkload } from './objects.ts'
import { toTable } from './table.ts'

interface Change {
  metadata?: object
  spec?: object
  pod?: object
  container?: object
  context?: object
}

/** A template that is restricted, but for the change. */
function toTemplate({ metadata = {}, spec, pod, container, context }: Change): Template {
  const securityContext = {
    allowPrivilegeEscalation: false,
    capabilities: { drop: ['ALL'] },
    ...context,
  }
  return {
    metadata,
    spec: {
      securityContext: { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' }, ...pod },
      containers: [{ name: 'app', image: 'example.com/app:1', securityContext, ...container }],
      ...spec,
    },
  }
}

const adding = (name: string) => ({ context: { capabilities: { drop: ['ALL'], add: [name] } } })
const volume = (source: object) => ({ spec: { volumes: [{ name: 'data', ...source }] } })
const sysctl = (name: string) => ({ pod: { sysctls: [{ name, value: '1' }] } })
const PRIVILEGED = [
  { name: 'more', image: 'example.com/app:1', securityContext: { privileged: true } },
]

const CHANGES: Record<string, Change> = {
  restricted: {},
  'host-process': { pod: { windowsOptions: { hostProcess: true } } },
  'host-network': { spec: { hostNetwork: true } },
  'host-pid': { spec: { hostPID: true } },
  'host-ipc': { spec: { hostIPC: true } },
  privileged: { context: { privileged: true } },
  'privileged-init': { spec: { initContainers: PRIVILEGED } },
  'privileged-ephemeral': { spec: { ephemeralContainers: PRIVILEGED } },
  'sys-admin': adding('SYS_ADMIN'),
  chown: adding('CHOWN'),
  'net-bind-service': adding('NET_BIND_SERVICE'),
  'nothing-dropped': { context: { capabilities: {} } },
  'host-path': volume({ hostPath: { path: '/' } }),
  nfs: volume({ nfs: { server: 'files', path: '/' } }),
  'empty-dir': volume({ emptyDir: {} }),
  'image-volume': volume({ image: { reference: 'example.com/data:1' } }),
  'host-port': { container: { ports: [{ containerPort: 80, hostPort: 80 }] } },
  'probe-host': { container: { livenessProbe: { httpGet: { host: 'example.com', port: 80 } } } },
  'apparmor-field': { context: { appArmorProfile: { type: 'Unconfined' } } },
  'apparmor-annotation': {
    metadata: {
      annotations: { 'container.apparmor.security.beta.kubernetes.io/app': 'unconfined' },
    },
  },
  'selinux-type': { context: { seLinuxOptions: { type: 'spc_t' } } },
  'selinux-engine': { context: { seLinuxOptions: { type: 'container_engine_t' } } },
  'selinux-user': { pod: { seLinuxOptions: { user: 'root' } } },
  'proc-mount': { context: { procMount: 'Unmasked' } },
  'seccomp-unconfined': { context: { seccompProfile: { type: 'Unconfined' } } },
  'seccomp-unset': { pod: { seccompProfile: undefined } },
  'unsafe-sysctl': sysctl('kernel.msgmax'),
  'safe-sysctl': sysctl('net.ipv4.tcp_keepalive_time'),
  escalation: { context: { allowPrivilegeEscalation: undefined } },
  'may-be-root': { pod: { runAsNonRoot: undefined } },
  'root-container': { context: { runAsNonRoot: false } },
  'root-user': { pod: { runAsUser: 0 } },
  'root-in-user-namespace': { spec: { hostUsers: false }, pod: { runAsUser: 0 } },
  windows: { spec: { os: { name: 'windows' } }, container: { securityContext: {} } },
}

const toUpdate = (name: string, before: Change, after: Change): Request => ({
  operation: 'UPDATE',
  oldObject: toWorkload('Deployment', name, toTemplate(before)),
  object: toWorkload('Deployment', name, toTemplate(after)),
})

export const POD_SECURITY = toTable(
  ['baseline', 'restricted'].map((level) => [
    level,
    { validate: { podSecurity: { level, version: 'latest' } } },
  ]),
  [
    ...Object.entries(CHANGES).flatMap(([name, change]) =>
      ['Pod', 'Deployment', 'CronJob'].map((kind) => ({
        object: toWorkload(kind, `${kind.toLowerCase()}-${name}`, toTemplate(change)),
      })),
    ),
    toUpdate('turns-bad', {}, adding('SYS_ADMIN')),
    toUpdate('stays-bad', adding('SYS_ADMIN'), adding('SYS_ADMIN')),
    toUpdate('was-bad', adding('SYS_ADMIN'), {}),
    { operation: 'DELETE', object: toWorkload('Pod', 'deleted', toTemplate(adding('SYS_ADMIN'))) },
  ],
)
