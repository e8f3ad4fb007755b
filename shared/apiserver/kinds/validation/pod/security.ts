import type { JsonValue } from '../../../../json.ts'
import type { ObjectField } from '../field.ts'
import { internal } from '../printed.ts'
import { MAX_INT32, relativePathErrors } from '../values.ts'
import { checkWindowsOptions } from './windows.ts'

const PROFILE_TYPES = ['Localhost', 'RuntimeDefault', 'Unconfined']
const SYSCTL = '^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[\\./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$'

export function checkContainerSecurity(security: ObjectField, spec: ObjectField): void {
  for (const name of ['runAsUser', 'runAsGroup']) security.at(name).between(0, MAX_INT32)
  const procMount = security.at('procMount')
  procMount.ifSet?.oneOf('Default', 'Unmasked')
  if (procMount.text === 'Unmasked' && spec.at('hostUsers').value !== false) {
    procMount.invalid('`hostUsers` must be false to use `Unmasked`')
  }
  checkSeccomp(security.at('seccompProfile'))
  if (security.at('allowPrivilegeEscalation').value === false) {
    const refuse = (what: string) =>
      security.invalid(
        `cannot set \`allowPrivilegeEscalation\` to false and ${what}`,
        shown(security),
      )
    if (security.at('privileged').isFilled) refuse('`privileged` to true')
    if (security.at('capabilities').at('add').texts.includes('CAP_SYS_ADMIN'))
      refuse('`capabilities.Add` CAP_SYS_ADMIN')
  }
  if (security.has('windowsOptions')) checkWindowsOptions(security.at('windowsOptions'))
  checkAppArmor(security.at('appArmorProfile'))
}

function shown({ value }: ObjectField): JsonValue {
  const profile = { Type: '', LocalhostProfile: null }
  return internal(value, {
    Capabilities: { Add: null, Drop: null },
    Privileged: null,
    SELinuxOptions: { User: '', Role: '', Type: '', Level: '' },
    WindowsOptions: null,
    RunAsUser: null,
    RunAsGroup: null,
    RunAsNonRoot: null,
    ReadOnlyRootFilesystem: null,
    AllowPrivilegeEscalation: null,
    ProcMount: null,
    SeccompProfile: profile,
    AppArmorProfile: profile,
  })
}

export function checkPodSecurity(spec: ObjectField): void {
  const security = spec.at('securityContext')
  for (const name of ['fsGroup', 'runAsUser', 'runAsGroup']) security.at(name).between(0, MAX_INT32)
  for (const group of security.at('supplementalGroups').items) group.between(0, MAX_INT32)
  if (spec.has('hostPID')) {
    spec
      .at('shareProcessNamespace', 'securityContext.shareProcessNamespace')
      .ifFilled?.invalid('ShareProcessNamespace and HostPID cannot both be enabled')
  }
  checkSysctls(security.at('sysctls'), spec)
  security.at('fsGroupChangePolicy').ifSet?.oneOf('Always', 'OnRootMismatch')
  checkSeccomp(security.at('seccompProfile'))
  if (security.has('windowsOptions')) checkWindowsOptions(security.at('windowsOptions'))
  checkAppArmor(security.at('appArmorProfile'))
  security.at('supplementalGroupsPolicy').ifSet?.oneOf('Merge', 'Strict')
}

function checkSysctls(sysctls: ObjectField, spec: ObjectField): void {
  const seen = new Set<string>()
  for (const name of sysctls.items.map((sysctl) => sysctl.at('name'))) {
    if (name.text.length <= 253 && new RegExp(SYSCTL).test(name.text)) name.uniqueIn(seen)
    else name.require()?.invalid(`must have at most 253 characters and match regex ${SYSCTL}`)
    if (spec.has('hostNetwork') && /^net[./]/.test(name.text))
      name.invalid("may not be specified when 'hostNetwork' is true")
  }
}

function checkSeccomp(profile: ObjectField): void {
  if (!profile.isSet) return
  const [type, file] = [profile.at('type'), profile.at('localhostProfile')]
  type.require('type is required when seccompProfile is set')?.oneOf(...PROFILE_TYPES)
  if (type.text !== 'Localhost') {
    file.ifSet?.invalid('can only be set when seccomp type is Localhost', {
      Type: type.text,
      LocalhostProfile: file.text,
    })
  } else if (file.isSet) file.satisfies(relativePathErrors)
  else file.missing('must be set when seccomp type is Localhost')
}

function checkAppArmor(profile: ObjectField): void {
  if (!profile.isSet) return
  const [type, name] = [profile.at('type'), profile.at('localhostProfile')]
  type.require('type is required when appArmorProfile is set')?.oneOf(...PROFILE_TYPES)
  if (type.text === 'Localhost') {
    name.require('must be set when AppArmor type is Localhost')
    if (name.text !== name.text.trim()) name.invalid('must not be padded with whitespace')
  } else if (PROFILE_TYPES.includes(type.text))
    name.ifSet?.invalid('can only be set when AppArmor type is Localhost')
}

const LINUX_PROFILES = ['appArmorProfile', 'seLinuxOptions']
const LINUX_POD = [
  ...LINUX_PROFILES,
  'hostUsers',
  'hostPID',
  'hostIPC',
  'seccompProfile',
  'fsGroup',
  'fsGroupChangePolicy',
  'sysctls',
  'shareProcessNamespace',
  'runAsUser',
  'runAsGroup',
  'supplementalGroups',
  'supplementalGroupsPolicy',
  'seLinuxChangePolicy',
]
const LINUX_CONTAINER = [
  ...LINUX_PROFILES,
  'seccompProfile',
  'capabilities',
  'readOnlyRootFilesystem',
  'privileged',
  'allowPrivilegeEscalation',
  'procMount',
  'runAsUser',
  'runAsGroup',
]

/** A Pod that names its operating system may not have the settings of the other. */
export function checkOs(spec: ObjectField, containers: readonly ObjectField[]): void {
  const os = spec.at('os')
  const name = os.at('name')
  name.require()?.movedTo(os.path).oneOf('linux', 'windows')
  for (const holder of [spec, ...containers]) {
    const security = holder.at('securityContext')
    if (name.text === 'linux')
      security
        .at('windowsOptions')
        .ifSet?.forbidden('windows options cannot be set for a linux pod')
    if (name.text !== 'windows') continue
    for (const key of holder === spec ? LINUX_POD : LINUX_CONTAINER) {
      const setting = security.at(key).ifSet ?? holder.at(key).ifSet
      setting?.forbidden('cannot be set for a windows pod')
    }
  }
}
