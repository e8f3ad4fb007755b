import { fieldAt, listAt, objectAt, objectsAt, stringAt } from '../../../../../json/fields.ts'
import type { JsonObject } from '../../../../../json.ts'
import {
  type CheckedPod,
  named,
  offending,
  type PodCheck,
  plural,
  quoted,
  setters,
  setting,
  toViolation,
  unlessUserNamespace,
  unlisted,
  uses,
} from './check.ts'

const CONFINED_PROFILES = ['RuntimeDefault', 'Localhost']
const DEFAULT_CAPABILITIES = [
  'AUDIT_WRITE',
  'CHOWN',
  'DAC_OVERRIDE',
  'FOWNER',
  'FSETID',
  'KILL',
  'MKNOD',
  'NET_BIND_SERVICE',
  'SETFCAP',
  'SETGID',
  'SETPCAP',
  'SETUID',
  'SYS_CHROOT',
]

/** With the minor version that first allows each. */
const SAFE_SYSCTLS = {
  'kernel.shm_rmid_forced': 0,
  'net.ipv4.ip_local_port_range': 0,
  'net.ipv4.tcp_syncookies': 0,
  'net.ipv4.ping_group_range': 0,
  'net.ipv4.ip_unprivileged_port_start': 0,
  'net.ipv4.ip_local_reserved_ports': 27,
  'net.ipv4.tcp_keepalive_time': 29,
  'net.ipv4.tcp_fin_timeout': 29,
  'net.ipv4.tcp_keepalive_intvl': 29,
  'net.ipv4.tcp_keepalive_probes': 29,
  'net.ipv4.tcp_rmem': 32,
  'net.ipv4.tcp_wmem': 32,
  'net.ipv4.tcp_slow_start_after_idle': 37,
  'net.ipv4.tcp_notsent_lowat': 37,
}
const SELINUX_TYPES = {
  container_t: 0,
  container_init_t: 0,
  container_kvm_t: 0,
  container_engine_t: 31,
}

/** The checks of the baseline level, in the order of the API server's message. */
export const BASELINE = {
  appArmor({ spec, containers, annotations }) {
    const { holders, values } = unconfined([spec, ...containers], 'appArmorProfile')
    const keys = Object.keys(annotations).filter((key) =>
      key.startsWith('container.apparmor.security.beta.kubernetes.io/'),
    )
    const noted = profileAnnotations(annotations, keys, ['', 'runtime/default'])
    const who = [setters(holders, spec), noted.length > 0 && plural('annotation', noted)]
    const all = [...values, ...noted]
    return toViolation(
      plural('forbidden AppArmor profile', all),
      who.filter(Boolean).join(' and '),
      `must not set AppArmor profile type to ${quoted(all)}`,
    )
  },
  capabilities({ containers }) {
    const detail = addedCapabilities(containers, DEFAULT_CAPABILITIES)
    return detail ? ['non-default capabilities', detail] : undefined
  },
  hostNamespaces({ spec }) {
    const shared = ['hostNetwork', 'hostPID', 'hostIPC'].filter((field) => spec[field])
    const detail = shared.map((field) => `${field}=true`).join(', ')
    return detail ? ['host namespaces', detail] : undefined
  },
  volumes({ spec }) {
    const volumes = objectsAt(spec, 'volumes').filter(({ hostPath }) => hostPath)
    return volumes.length > 0 ? ['hostPath volumes', named(volumes, 'volume')] : undefined
  },
  hostPorts({ containers }) {
    const { holders, values } = offending(containers, ({ ports }) =>
      objectsAt(ports).flatMap(({ hostPort }) => hostPort || []),
    )
    return toViolation(
      'hostPort',
      named(holders),
      `${uses(holders)} ${plural('hostPort', values)} ${values.join(', ')}`,
    )
  },
  probeHosts({ containers, minor }) {
    if (minor < 34) return undefined
    const { holders, values } = offending(containers, handlerHosts)
    const reason = 'probe or lifecycle host'
    const names = holders.map((each) => stringAt(each, 'name')).sort()
    return toViolation(
      reason,
      named(names.map((name) => ({ name }))),
      `${uses(holders)} ${plural(reason, values)} ${quoted(values)}`,
    )
  },
  privileged({ containers }) {
    const who = named(containers.filter((each) => setting(each, 'privileged')))
    return toViolation('privileged', who, 'must not set securityContext.privileged=true')
  },
  procMount: unlessUserNamespace(procMount),
  seLinux({ spec, containers, minor }) {
    const all = [spec, ...containers]
    const types = (each: JsonObject) =>
      unlisted([setting(each, 'seLinuxOptions', 'type')], allowedAt(minor, SELINUX_TYPES))
    const fields = (each: JsonObject) =>
      ['user', 'role'].filter((field) => setting(each, 'seLinuxOptions', field))
    const { holders } = offending(all, (each) => [...types(each), ...fields(each)])
    const { values } = offending(holders, types)
    const details = [
      ...(values.length > 0 ? [`${plural('type', values)} ${quoted(values)}`] : []),
      ...offending(holders, fields)
        .values.reverse()
        .map((field) => `${field} may not be set`),
    ]
    return toViolation(
      'seLinuxOptions',
      setters(holders, spec),
      `set forbidden securityContext.seLinuxOptions: ${details.join('; ')}`,
    )
  },
  seccomp(pod) {
    if (pod.minor < 19) return seccompAnnotations(pod)
    const { holders, values } = unconfined([pod.spec, ...pod.containers], 'seccompProfile')
    return toViolation(
      'seccompProfile',
      setters(holders, pod.spec),
      `must not set securityContext.seccompProfile.type to ${quoted(values)}`,
    )
  },
  sysctls({ spec, minor }) {
    const names = objectsAt(setting(spec, 'sysctls')).map(({ name }) => name)
    const unsafe = unlisted(names, allowedAt(minor, SAFE_SYSCTLS))
    return unsafe.length > 0 ? ['forbidden sysctls', unsafe.join(', ')] : undefined
  },
  hostProcess({ spec, containers }) {
    const holders = [spec, ...containers].filter((each) =>
      setting(each, 'windowsOptions', 'hostProcess'),
    )
    return toViolation(
      'hostProcess',
      setters(holders, spec),
      'must not set securityContext.windowsOptions.hostProcess=true',
    )
  },
} satisfies Record<string, PodCheck>

export function procMount({ containers }: CheckedPod): ReturnType<PodCheck> {
  const { holders, values } = offending(containers, (each) =>
    unlisted([setting(each, 'procMount')], ['Default']),
  )
  return toViolation(
    'procMount',
    named(holders),
    `must not set securityContext.procMount to ${quoted(values)}`,
  )
}

/** Empty if the containers add only what is allowed. */
export function addedCapabilities(containers: JsonObject[], allowed: string[]): string {
  const { holders, values } = offending(containers, (each) =>
    unlisted(listAt(setting(each, 'capabilities', 'add')), allowed),
  )
  const who = named(holders)
  return who && `${who} must not include ${quoted(values)} in securityContext.capabilities.add`
}

function allowedAt(minor: number, table: Record<string, number>): string[] {
  return Object.entries(table).flatMap(([name, since]) => (since <= minor ? [name] : []))
}

function unconfined(holders: JsonObject[], profile: string): ReturnType<typeof offending> {
  return offending(holders, (each) => unlisted([setting(each, profile, 'type')], CONFINED_PROFILES))
}

function handlerHosts({
  livenessProbe,
  readinessProbe,
  startupProbe,
  lifecycle,
}: JsonObject): string[] {
  return [livenessProbe, readinessProbe, startupProbe, ...Object.values(objectAt(lifecycle))]
    .flatMap((handler) =>
      ['httpGet', 'tcpSocket'].map((action) => stringAt(handler, action, 'host')),
    )
    .filter(Boolean)
}

function seccompAnnotations({ containers, annotations }: CheckedPod): ReturnType<PodCheck> {
  const keys = [
    'seccomp.security.alpha.kubernetes.io/pod',
    ...containers.map(({ name }) => `container.seccomp.security.alpha.kubernetes.io/${name}`),
  ]
  const noted = profileAnnotations(annotations, keys, ['runtime/default', 'docker/default'])
  if (noted.length === 0) return undefined
  return ['seccompProfile', `forbidden ${plural('annotation', noted)} ${noted.join(', ')}`]
}

/** `key="value"` for each annotation that names neither an allowed nor a local profile. */
function profileAnnotations(annotations: JsonObject, keys: string[], allowed: string[]): string[] {
  const noted = keys.flatMap((key) =>
    unlisted([fieldAt(annotations, key)], allowed)
      .filter((value) => !String(value).startsWith('localhost/'))
      .map((value) => `${key}=${JSON.stringify(value)}`),
  )
  return noted.sort()
}
