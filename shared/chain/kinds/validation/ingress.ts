import { dns1035Label } from '../../../cel/library/named-formats.ts'
import type { KindCheck, ObjectField } from './field.ts'
import { dnsSubdomainErrors } from './names.ts'
import { checkPort, isIp } from './values.ts'

export const checkIngress: KindCheck = (ingress) => {
  const spec = ingress.at('spec')
  if (spec.has('defaultBackend')) checkBackend(spec.at('defaultBackend'))
  else if (!spec.has('rules'))
    spec.invalid('either `defaultBackend` or `rules` must be specified', null)
  for (const rule of spec.at('rules').items) {
    const host = rule.at('host')
    if (isIp(host.text)) host.invalid('must be a DNS name, not an IP address')
    if (!host.text.includes('*')) host.ifFilled?.satisfies(dnsSubdomainErrors)
    rule.at('http').ifSet?.at('paths').require()?.items.forEach(checkPath)
  }
  spec.at('ingressClassName').ifSet?.satisfies(dnsSubdomainErrors)
}

function checkPath(entry: ObjectField): void {
  const [type, path] = [entry.at('pathType'), entry.at('path')]
  if (!type.isSet) {
    type.missing('pathType must be specified')
    return
  }
  type.oneOf('Exact', 'ImplementationSpecific', 'Prefix')
  const isOptional = !['Exact', 'Prefix'].includes(type.text) && !path.isFilled
  if (!isOptional && !path.text.startsWith('/')) path.invalid('must be an absolute path', path.text)
  checkBackend(entry.at('backend'))
}

function checkBackend(backend: ObjectField): void {
  if (backend.size === 0) backend.invalid('resource or service backend is required', '')
  if (backend.size > 1) backend.invalid('cannot set both resource and service backends', '')
  if (backend.size !== 1 || !backend.has('service')) return
  const service = backend.at('service')
  const port = service.at('port')
  service.at('name').require()?.satisfies(dns1035Label)
  if (port.size > 1) backend.invalid('cannot set both port name & port number', '')
  else if (port.size === 0) backend.missing('port name or number is required')
  else checkPort(port.at('name').ifSet ?? port.at('number'))
}
