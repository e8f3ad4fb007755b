import { utf8Length } from '../../../../cel/code-points.ts'
import type { ObjectField } from '../field.ts'
import { dnsSubdomainErrors } from '../names.ts'
import { messagesIf } from '../values.ts'

const MAX_CREDENTIAL_SPEC_BYTES = 64 * 1024
const NET_BIOS = /^[^\\/:*?"<>|.][^\\/:*?"<>|]{0,14}$/u
const DNS_LABEL = /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/i

export function checkWindowsOptions(options: ObjectField): void {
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
