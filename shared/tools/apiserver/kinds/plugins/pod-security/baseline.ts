import { fieldAt, listAt, objectAt, objectsAt, stringAt } from '../../../../../json/fields.ts'
import type { JsonObject } from '../../../../../json.ts'
import {
  CONFINED_PROFILES,
  DEFAULT_CAPABILITIES,
  listAllowed,
  SAFE_SYSCTLS,
  SELINUX_TYPES,
} from '../../../../pod-security-values.ts'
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
      unlisted([setting(each, 'seLinuxOptions', 'type')], listAllowed(minor, SELINUX_TYPES))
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
    const unsafe = unlisted(names, listAllowed(minor, SAFE_SYSCTLS))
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
