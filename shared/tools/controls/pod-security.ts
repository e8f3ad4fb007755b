import {
  CONFINED_PROFILES,
  DEFAULT_CAPABILITIES,
  listAllowed,
  SAFE_SYSCTLS,
  SELINUX_TYPES,
} from '../pod-security-values.ts'
import { type Control, type ControlCheck, toCelList } from './control.ts'
import {
  LINUX_ONLY,
  PODS_AND_DEBUGGING,
  requireOfContainers,
  requireOfPodAndContainers,
} from './pods.ts'

// The controls follow https://kubernetes.io/docs/concepts/security/pod-security-standards/ as of
// Kubernetes 1.34, where a user namespace relaxes none of them unless an alpha feature is on.

export const STANDARDS_MINOR = 34

const target = PODS_AND_DEBUGGING

const CONFINED = toCelList(CONFINED_PROFILES)
const CAPABILITIES = toCelList(DEFAULT_CAPABILITIES)
const CONTAINER_TYPES = toCelList(listAllowed(STANDARDS_MINOR, SELINUX_TYPES))
const SYSCTLS = toCelList(listAllowed(STANDARDS_MINOR, SAFE_SYSCTLS).sort())
const SAFE_VOLUMES =
  'configMap csi downwardAPI emptyDir ephemeral image persistentVolumeClaim projected secret'.split(
    ' ',
  )
const HANDLERS = [
  'livenessProbe',
  'readinessProbe',
  'startupProbe',
  'lifecycle.?postStart',
  'lifecycle.?preStop',
]
const ADDED_CAPABILITIES = 'c.?securityContext.?capabilities.?add.orValue([])'

function requireConfined(profile: string) {
  return requireOfPodAndContainers(
    `s.?securityContext.?${profile}.?type.orValue('RuntimeDefault') in ${CONFINED}`,
  )
}

/** Requires a field of the security context, which a container inherits from its Pod. */
function requireSetOrInherited(field: string) {
  return requireOfContainers(
    `c.?securityContext.?${field}.hasValue() || variables.spec.?securityContext.?${field}.hasValue()`,
  )
}

function requireBoth(one: ControlCheck, other: ControlCheck): ControlCheck {
  return { expression: `${one.expression} && ${other.expression}` }
}

export const BASELINE: readonly Control[] = [
  {
    id: 'PSB-01',
    name: 'privileged',
    severity: 'critical',
    rule: 'Containers must not be privileged.',
    remedy: 'Remove securityContext.privileged.',
    target,
    check: requireOfContainers('c.?securityContext.?privileged.orValue(false) == false'),
  },
  {
    id: 'PSB-02',
    name: 'host-process',
    severity: 'critical',
    rule: 'Windows containers must not run as processes of the node.',
    remedy: 'Remove securityContext.windowsOptions.hostProcess.',
    target,
    check: requireOfPodAndContainers(
      's.?securityContext.?windowsOptions.?hostProcess.orValue(false) == false',
    ),
  },
  {
    id: 'PSB-03',
    name: 'host-namespaces',
    severity: 'high',
    rule: "Pods must not join the node's network, process or IPC namespace.",
    remedy: 'Remove hostNetwork, hostPID and hostIPC.',
    target,
    check: {
      expression: ['hostNetwork', 'hostPID', 'hostIPC']
        .map((field) => `variables.spec.?${field}.orValue(false) == false`)
        .join(' && '),
    },
  },
  {
    id: 'PSB-04',
    name: 'host-paths',
    severity: 'high',
    rule: "Pods must not mount the node's files.",
    remedy: 'Replace hostPath with an emptyDir or a PersistentVolumeClaim.',
    target,
    check: { expression: 'variables.volumes.all(v, !has(v.hostPath))' },
  },
  {
    id: 'PSB-05',
    name: 'host-ports',
    severity: 'medium',
    rule: 'Containers must not take a port of the node.',
    remedy: 'Remove hostPort and hostNetwork, and use a Service.',
    target,
    check: requireOfContainers('c.?ports.orValue([]).all(p, !has(p.hostPort))'),
  },
  {
    id: 'PSB-06',
    name: 'added-capabilities',
    severity: 'high',
    rule: 'Containers may add only the capabilities that runtimes grant by default.',
    remedy: 'Remove the others from securityContext.capabilities.add.',
    target,
    check: requireOfContainers(`${ADDED_CAPABILITIES}.all(a, a in ${CAPABILITIES})`),
  },
  {
    id: 'PSB-07',
    name: 'probe-hosts',
    severity: 'medium',
    rule: 'Probes and lifecycle hooks must not call another host.',
    remedy: 'Remove host from httpGet and tcpSocket.',
    target,
    check: requireOfContainers(
      HANDLERS.flatMap((handler) =>
        ['httpGet', 'tcpSocket'].map((action) => `!c.?${handler}.?${action}.?host.hasValue()`),
      ).join(' && '),
    ),
  },
  {
    id: 'PSB-08',
    name: 'apparmor',
    severity: 'medium',
    rule: 'AppArmor must not be turned off.',
    remedy: 'Use a RuntimeDefault or Localhost profile, in annotations too.',
    target,
    check: requireBoth(requireConfined('appArmorProfile'), {
      expression:
        "variables.pod.?metadata.?annotations.orValue({}).all(key, !key.startsWith('container.apparmor.security.beta.kubernetes.io/') || variables.pod.metadata.annotations[key] in ['', 'runtime/default'] || variables.pod.metadata.annotations[key].startsWith('localhost/'))",
    }),
  },
  {
    id: 'PSB-09',
    name: 'selinux',
    severity: 'medium',
    rule: 'SELinux options may name only a container type and a level.',
    remedy: 'Remove user, role and any other type from seLinuxOptions.',
    target,
    check: requireOfPodAndContainers(
      [
        `s.?securityContext.?seLinuxOptions.?type.orValue('container_t') in ${CONTAINER_TYPES}`,
        '!s.?securityContext.?seLinuxOptions.?user.hasValue()',
        '!s.?securityContext.?seLinuxOptions.?role.hasValue()',
      ].join(' && '),
    ),
  },
  {
    id: 'PSB-10',
    name: 'proc-mount',
    severity: 'medium',
    rule: 'Containers must keep /proc masked.',
    remedy: 'Remove securityContext.procMount.',
    target,
    check: requireOfContainers("c.?securityContext.?procMount.orValue('Default') == 'Default'"),
  },
  {
    id: 'PSB-11',
    name: 'seccomp-unconfined',
    severity: 'medium',
    rule: 'Seccomp must not be turned off.',
    remedy: 'Set seccompProfile.type to RuntimeDefault or Localhost.',
    target,
    check: requireConfined('seccompProfile'),
  },
  {
    id: 'PSB-12',
    name: 'sysctls',
    severity: 'medium',
    rule: 'Pods may set only the sysctls that Kubernetes counts as safe.',
    remedy: 'Remove the others from securityContext.sysctls.',
    target,
    check: {
      expression: `variables.spec.?securityContext.?sysctls.orValue([]).all(s, s.name in ${SYSCTLS})`,
    },
  },
]

/** What the restricted level adds to the baseline. */
export const RESTRICTED: readonly Control[] = [
  {
    id: 'PSR-01',
    name: 'privilege-escalation',
    severity: 'high',
    rule: 'Processes must not be able to gain privileges.',
    remedy: 'Set securityContext.allowPrivilegeEscalation to false.',
    target,
    conditions: LINUX_ONLY,
    check: requireOfContainers(
      'c.?securityContext.?allowPrivilegeEscalation.orValue(true) == false',
    ),
  },
  {
    id: 'PSR-02',
    name: 'run-as-non-root',
    severity: 'high',
    rule: 'Containers must refuse to start as root.',
    remedy: "Set runAsNonRoot to true in the Pod's securityContext, and nowhere to false.",
    target,
    check: requireBoth(
      requireOfPodAndContainers('s.?securityContext.?runAsNonRoot.orValue(true) == true'),
      requireSetOrInherited('runAsNonRoot'),
    ),
  },
  {
    id: 'PSR-03',
    name: 'root-user',
    severity: 'high',
    rule: 'Containers must not ask for user 0.',
    remedy: 'Give securityContext.runAsUser another id.',
    target,
    check: requireOfPodAndContainers('s.?securityContext.?runAsUser.orValue(1) != 0'),
  },
  {
    id: 'PSR-04',
    name: 'drop-capabilities',
    severity: 'medium',
    rule: 'Containers may have no capability but NET_BIND_SERVICE.',
    remedy: 'Set securityContext.capabilities.drop to [ALL], and add no other.',
    target,
    conditions: LINUX_ONLY,
    check: requireOfContainers(
      `'ALL' in c.?securityContext.?capabilities.?drop.orValue([]) && ${ADDED_CAPABILITIES}.all(a, a == 'NET_BIND_SERVICE')`,
    ),
  },
  {
    id: 'PSR-05',
    name: 'seccomp-profile',
    severity: 'medium',
    rule: 'Containers must have a seccomp profile.',
    remedy: "Set seccompProfile.type to RuntimeDefault in the Pod's securityContext.",
    target,
    conditions: LINUX_ONLY,
    check: requireBoth(
      requireConfined('seccompProfile'),
      requireSetOrInherited('seccompProfile.?type'),
    ),
  },
  {
    id: 'PSR-06',
    name: 'volume-types',
    severity: 'medium',
    rule: 'Pods must not mount storage directly.',
    remedy: 'Use a PersistentVolumeClaim or a CSI volume.',
    target,
    check: {
      expression: `variables.volumes.all(v, v.all(key, key in ${toCelList(['name', ...SAFE_VOLUMES])}))`,
    },
  },
]
