import { utf8Length } from '../../../../cel/code-points.ts'
import type { KindCheck, ObjectField } from './field.ts'
import { pathSegmentErrors } from './metadata.ts'
import { dnsLabelErrors, dnsSubdomainErrors, getServiceNameRule } from './names.ts'
import { checkPort, isIp, patternRule } from './values.ts'

export const CLASS_ANNOTATION = 'kubernetes.io/ingress.class'

const wildcardErrors = patternRule(
  '\\*\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*',
  "a wildcard DNS-1123 subdomain must start with '*.', followed by a valid DNS subdomain, which must consist of lower case alphanumeric characters, '-' or '.' and end with an alphanumeric character",
  '*.example.com',
)

const hostErrors = (host: string) =>
  host.includes('*') ? wildcardErrors(host) : dnsSubdomainErrors(host)

export const checkIngress: KindCheck = (ingress, old, { cluster: { minor } }) => {
  const spec = ingress.at('spec')
  if (spec.has('defaultBackend')) checkBackend(spec.at('defaultBackend'), minor)
  else if (!spec.has('rules'))
    spec.invalid('either `defaultBackend` or `rules` must be specified', null)
  for (const rule of spec.at('rules').items) {
    const host = rule.at('host')
    if (isIp(host.text)) host.invalid('must be a DNS name, not an IP address')
    host.ifFilled?.satisfies(hostErrors)
    for (const path of rule.at('http').ifSet?.at('paths').require()?.items ?? [])
      checkPath(path, minor)
  }
  checkTls(spec.at('tls'), old.at('spec').at('tls'))
  const name = spec.at('ingressClassName').ifSet
  name?.satisfies(dnsSubdomainErrors)
  const annotated = ingress
    .at('metadata')
    .at('annotations')
    .movedTo('annotations')
    .at(CLASS_ANNOTATION)
  if (!old.isSet && name && !name.equals(annotated))
    annotated.ifSet?.invalid('must match `ingressClassName` when both are specified')
}

function checkTls(tls: ObjectField, old: ObjectField): void {
  // An Ingress that is stored with an invalid name of a Secret may go on having them.
  const isLax = [...old.column('secretName')].some(
    (name) => name && dnsSubdomainErrors(name).length > 0,
  )
  for (const entry of tls.items) {
    for (const host of entry.at('hosts').items) host.satisfies(hostErrors)
    if (!isLax) entry.at('secretName').ifFilled?.satisfies(dnsSubdomainErrors)
  }
}

function checkPath(entry: ObjectField, minor: number): void {
  const [type, path] = [entry.at('pathType'), entry.at('path')]
  if (!type.isSet) {
    type.missing('pathType must be specified')
    return
  }
  type.oneOf('Exact', 'ImplementationSpecific', 'Prefix')
  const isLiteral = ['Exact', 'Prefix'].includes(type.text)
  if ((isLiteral || path.isFilled) && !path.text.startsWith('/'))
    path.invalid('must be an absolute path', path.text)
  if (isLiteral) path.satisfies(uncleanPathErrors)
  checkBackend(entry.at('backend'), minor)
}

function uncleanPathErrors(path: string): string[] {
  const parts = ['//', '/./', '/../', '%2f', '%2F'].filter((part) => path.includes(part))
  const ends = ['/..', '/.'].filter((end) => path.endsWith(end))
  return [
    ...parts.map((part) => `must not contain '${part}'`),
    ...ends.map((end) => `cannot end with '${end}'`),
  ]
}

function checkResource(resource: ObjectField): void {
  resource.at('apiGroup').ifSet?.satisfies(dnsSubdomainErrors)
  for (const name of ['kind', 'name']) resource.at(name).require()?.satisfies(pathSegmentErrors)
}

function checkBackend(backend: ObjectField, minor: number): void {
  if (backend.size === 0) backend.invalid('resource or service backend is required', '')
  if (backend.size > 1) backend.invalid('cannot set both resource and service backends', '')
  else if (backend.has('resource')) checkResource(backend.at('resource'))
  if (backend.size !== 1 || !backend.has('service')) return
  const service = backend.at('service')
  const port = service.at('port')
  service.at('name').require()?.satisfies(getServiceNameRule(minor))
  if (port.size > 1) backend.invalid('cannot set both port name & port number', '')
  else if (port.size === 0) backend.missing('port name or number is required')
  else checkPort(port.at('name').ifSet ?? port.at('number'))
}

const MAX_CONTROLLER_BYTES = 250
const httpPathErrors = patternRule("[A-Za-z0-9/\\-._~%!$&'()*+,;=:]+", 'Invalid path')

export const checkIngressClass: KindCheck = (object, old) => {
  const [controller, parameters] = [
    object.at('spec').at('controller'),
    object.at('spec').at('parameters'),
  ]
  if (old.isSet) controller.immutable(old.at('spec').at('controller'), controller.text)
  if (utf8Length(controller.text) > MAX_CONTROLLER_BYTES) controller.tooLong(MAX_CONTROLLER_BYTES)
  const [, host, path] = /^([^/]+)\/(.+)$/s.exec(controller.text) ?? []
  if (host === undefined)
    controller.require()?.invalid('must be a domain-prefixed path (such as "acme.io/foo")')
  else {
    controller.satisfies(dnsSubdomainErrors, host)
    controller.satisfies(httpPathErrors, path)
  }
  if (parameters.isSet) {
    checkResource(parameters)
    const [scope, namespace] = [parameters.at('scope'), parameters.at('namespace')]
    const reason = `\`parameters.scope\` is set to '${scope.text}'`
    scope.oneOf('Cluster', 'Namespace')
    if (scope.text === 'Cluster') namespace.ifSet?.forbidden(reason)
    else if (scope.text === 'Namespace')
      namespace.isSet ? namespace.satisfies(dnsLabelErrors) : namespace.missing(reason)
  }
}
