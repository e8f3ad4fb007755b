import { utf8Length } from '../../../../../cel/code-points.ts'
import type { JsonValue } from '../../../../../json.ts'
import type { ObjectField } from '../field.ts'
import { dnsSubdomainErrors } from '../names.ts'
import { internal } from '../printed.ts'
import { MAX_INT32, messagesIf, relativePathErrors } from '../values.ts'

/** The feature gate SELinuxMount is on from this version. */
const MOUNT_OPTION_SINCE = 37

const PROFILE_TYPES = ['Localhost', 'RuntimeDefault', 'Unconfined']
const SYSCTL = '^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[\\./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$'
const IPC_SYSCTL = /^(kernel[./](sem$|msg|shm)|fs[./]mqueue[./])/
const MAX_PROFILE_NAME_BYTES = 4095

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

export function checkPodSecurity(spec: ObjectField, minor: number): void {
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
  security
    .at('seLinuxChangePolicy')
    .ifSet?.oneOf(...(minor >= MOUNT_OPTION_SINCE ? ['MountOption'] : []), 'Recursive')
}

function checkSysctls(sysctls: ObjectField, spec: ObjectField): void {
  const seen = new Set<string>()
  for (const name of sysctls.items.map((sysctl) => sysctl.at('name'))) {
    if (name.text.length <= 253 && new RegExp(SYSCTL).test(name.text)) name.uniqueIn(seen)
    else name.require()?.invalid(`must have at most 253 characters and match regex ${SYSCTL}`)
    if (spec.has('hostNetwork') && /^net[./]/.test(name.text))
      name.invalid("may not be specified when 'hostNetwork' is true")
    if (spec.has('hostIPC') && IPC_SYSCTL.test(name.text))
      name.invalid("may not be specified when 'hostIPC' is true")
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
    if (utf8Length(name.text) > MAX_PROFILE_NAME_BYTES) name.tooLong(MAX_PROFILE_NAME_BYTES)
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

const MAX_CREDENTIAL_SPEC_BYTES = 64 * 1024
const NET_BIOS = /^[^\\/:*?"<>|.][^\\/:*?"<>|]{0,14}$/u
const DNS_LABEL = /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/i

function checkWindowsOptions(options: ObjectField): void {
  options.at('gmsaCredentialSpecName').ifSet?.satisfies(dnsSubdomainErrors)
  options.at('gmsaCredentialSpec').ifSet?.satisfies(credentialSpecErrors)
  options.at('runAsUserName').ifSet?.satisfies(userNameErrors)
}

function credentialSpecErrors(text: string): string[] {
  return messagesIf(
    [text === '', 'gmsaCredentialSpec cannot be an empty string'],
    [utf8Length(text) > MAX_CREDENTIAL_SPEC_BYTES, 'gmsaCredentialSpec size must be under 64 KiB'],
  )
}

/** `user` or `DOMAIN\user`. */
function userNameErrors(name: string): string[] {
  const parts = name.split('\\')
  if (name === '') return ['runAsUserName cannot be an empty string']
  if (/[^ -~\x80-\uffff]/.test(name)) return ['runAsUserName cannot contain control characters']
  if (parts.length > 2) return ['runAsUserName cannot contain more than one backslash']
  const [user = '', domain] = parts.toReversed()
  const isDomain = (text: string) =>
    NET_BIOS.test(text) || text.split('.').every((label) => DNS_LABEL.test(label))
  return messagesIf(
    [utf8Length(domain ?? '') >= 256, 'Domain length must be under 256 characters'],
    [
      domain !== undefined && !isDomain(domain),
      "Domain doesn't match the NetBios nor the DNS format",
    ],
    [user === '', 'User cannot be empty'],
    [utf8Length(user) > 104, 'User length must not be longer than 104 characters'],
    [/^[. ]+$/.test(user), 'User cannot contain only periods or spaces'],
    [
      /["/\\:;|=,+*?<>@[\]]/.test(user),
      'User cannot contain the following characters: "/\\:;|=,+*?<>@[]',
    ],
  ).map((message) => `runAsUserName's ${message}`)
}

/** Either all containers of a Pod are Windows host processes, or none is. */
export function checkHostProcess(spec: ObjectField, containers: readonly ObjectField[]): void {
  const settingOf = (holder: ObjectField) =>
    holder.at('securityContext').at('windowsOptions').at('hostProcess')
  const ofPod = settingOf(spec)
  const settings = containers.map(settingOf)
  for (const own of settings) {
    if (ofPod.isSet && own.isSet && !own.equals(ofPod))
      own.invalid(
        `pod hostProcess value must be identical if both are specified, was ${ofPod.value}`,
      )
  }
  const onHost = settings.filter((own) => (own.ifSet ?? ofPod).isFilled)
  if (onHost.length === 0) return
  if (onHost.length < containers.length)
    spec.invalid(
      'If pod contains any hostProcess containers then all containers must be HostProcess containers',
      '',
    )
  if (!spec.at('hostNetwork').isFilled)
    spec
      .at('hostNetwork')
      .invalid('hostNetwork must be true if pod contains any hostProcess containers', false)
}
