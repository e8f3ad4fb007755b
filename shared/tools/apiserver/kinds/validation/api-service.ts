import { dns1035Label } from '../../../../cel/library/named-formats.ts'
import { checkServicePort } from './client-config.ts'
import type { KindCheck } from './field.ts'
import { pathSegmentErrors } from './metadata.ts'
import { dnsSubdomainErrors } from './names.ts'
import { quoted } from './printed.ts'

const MAX_PRIORITIES = { groupPriorityMinimum: 20_000, versionPriority: 1000 }

export const checkApiService: KindCheck = (object) => {
  const [metadata, spec] = [object.at('metadata'), object.at('spec')]
  const [group, version] = [spec.at('group'), spec.at('version')]
  const expected = `${version.text}.${group.text}`
  for (const name of [metadata.at('generateName'), metadata.at('name')])
    if (name.text !== expected && pathSegmentErrors(name.text).length === 0)
      name.ifFilled?.invalid(`must be \`spec.version+"."+spec.group\`: ${quoted(expected)}`)
  if (version.text !== 'v1')
    group.require('only v1 may have an empty group and it better be legacy kube')
  group.ifFilled?.satisfies(dnsSubdomainErrors)
  version.satisfies(dns1035Label)
  for (const [key, most] of Object.entries(MAX_PRIORITIES)) {
    const { number } = spec.at(key)
    if (number <= 0 || number > most)
      spec.at(key).invalid(`must be positive and less than ${most}`, number)
  }
  const [service, bundle] = [spec.at('service'), spec.at('caBundle').ifFilled]
  const insecure = spec.at('insecureSkipTLSVerify').ifFilled
  if (service.isSet) {
    service.requireAll('namespace', 'name')
    checkServicePort(service.at('port'))
    if (bundle) insecure?.invalid('may not be true if caBundle is present')
  } else {
    bundle?.invalid(
      'local APIServices may not have a caBundle',
      `${atob(bundle.text).length} bytes`,
    )
    insecure?.invalid('local APIServices may not have insecureSkipTLSVerify')
  }
}
