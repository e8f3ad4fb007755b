import { asPrefix } from '../../../../../cel/library/named-formats.ts'
import { parseAmount } from '../../strategy/pod-spec.ts'
import type { ObjectField, TextRule } from '../field.ts'
import { dnsLabelErrors, dnsSubdomainErrors, qualifiedNameErrors } from '../names.ts'
import {
  backstepErrors,
  checkMembers,
  configKeyErrors,
  type MemberChecks,
  messagesIf,
  patternRule,
} from '../values.ts'
import type { Volumes } from './mounts.ts'

const RELAXED_NAMES_SINCE = 32

const strictName = patternRule(
  '[-._a-zA-Z][-._a-zA-Z0-9]*',
  "a valid environment variable name must consist of alphabetic characters, digits, '_', '-', or '.', and must not start with a digit",
  'my.env-name',
  'MY_ENV.NAME',
  'MyEnvName1',
)
export const relaxedName: TextRule = (name) =>
  messagesIf([
    /[^ -~]|=/.test(name),
    "a valid environment variable name must consist only of printable ASCII characters other than '='",
  ])

const IDENTITY = ['metadata.name', 'metadata.namespace', 'metadata.uid']
export const VOLUME_FIELDS = ['metadata.annotations', 'metadata.labels', ...IDENTITY]
const ENV_FIELDS = [
  ...IDENTITY,
  'spec.nodeName',
  'spec.serviceAccountName',
  'status.hostIP',
  'status.hostIPs',
  'status.podIP',
  'status.podIPs',
]
const KNOWN_FIELDS = [
  ...VOLUME_FIELDS,
  ...ENV_FIELDS,
  'spec.restartPolicy',
  'spec.schedulerName',
  'status.phase',
]
const RESOURCES = ['limits', 'requests'].flatMap((list) =>
  ['cpu', 'ephemeral-storage', 'memory'].map((name) => `${list}.${name}`),
)
/** What messages call the resources that take a divisor. */
const DIVIDED = new Map([
  ['cpu', 'cpu'],
  ['memory', 'memory'],
  ['ephemeral-storage', 'local ephemeral storage'],
  ['hugepages', 'hugepages'],
])
const BYTE_UNITS = '1 1k 1M 1G 1T 1P 1E 1Ki 1Mi 1Gi 1Ti 1Pi 1Ei'.split(' ')

const VALUE_SOURCES: MemberChecks = {
  fieldRef: (ref) => checkFieldRef(ref, ENV_FIELDS),
  resourceFieldRef: checkResourceRef,
  configMapKeyRef: checkKeyRef,
  secretKeyRef: checkKeyRef,
  fileKeyRef: (ref) => {
    ref.at('key').require()?.satisfies(relaxedName)
    ref.at('volumeName').require()?.satisfies(dnsLabelErrors)
    ref.at('path').require()?.satisfies(backstepErrors)
  },
}
const MAP_SOURCES: MemberChecks = { configMapRef: checkMapRef, secretRef: checkMapRef }
const SEVERAL = 'may not have more than one field specified at a time'

export function checkEnvironment(container: ObjectField, volumes: Volumes, minor: number): void {
  const nameRule = minor >= RELAXED_NAMES_SINCE ? relaxedName : strictName
  for (const variable of container.at('env').items) {
    variable.at('name').require()?.satisfies(nameRule)
    if (variable.has('valueFrom')) checkValueFrom(variable, volumes)
  }
  const sources = container.at('envFrom')
  for (const source of sources.items) {
    source.at('prefix').ifFilled?.satisfies(nameRule)
    const count = checkMembers(source, MAP_SOURCES)
    if (count === 0) sources.invalid('must specify one of: `configMapRef` or `secretRef`', '')
    if (count > 1) sources.invalid(SEVERAL, '')
  }
}

function checkValueFrom(variable: ObjectField, volumes: Volumes): void {
  const from = variable.at('valueFrom')
  const count = checkMembers(from, VALUE_SOURCES)
  if (count === 0)
    from.invalid(
      'must specify one of: `fieldRef`, `resourceFieldRef`, `configMapKeyRef` or `secretKeyRef`',
      '',
    )
  else if (variable.has('value')) from.invalid('may not be specified when `value` is not empty', '')
  else if (count > 1) from.invalid(SEVERAL, '')
  if (!from.has('fileKeyRef')) return
  const name = from.at('fileKeyRef').at('volumeName')
  const volume = volumes.get(name.text)
  if (volume === undefined) name.notFound()
  else if (!volume.has('emptyDir')) name.invalid('referenced volume must be of type emptyDir')
}

function checkKeyRef(ref: ObjectField): void {
  ref.at('name').satisfies(dnsSubdomainErrors)
  ref.at('key').require()?.satisfies(configKeyErrors)
}

function checkMapRef(ref: ObjectField): void {
  ref.at('name').require()?.satisfies(asPrefix(dnsSubdomainErrors))
}

export function checkFieldRef(ref: ObjectField, supported: readonly string[]): void {
  const path = ref.at('fieldPath').require()
  if (path === undefined) return
  const refuse = (cause: string) => path.invalid(`error converting fieldPath: ${cause}`)
  const version = ref.at('apiVersion').text
  const name = path.text === 'spec.host' ? 'spec.nodeName' : path.text
  const [, map, key = ''] = /^([^[]+)\['(.*)'\]$/s.exec(name) ?? []
  if (version !== 'v1') refuse(`unsupported pod version: ${version}`)
  else if (map === 'metadata.labels') ref.satisfies(qualifiedNameErrors, key)
  else if (map === 'metadata.annotations')
    ref.satisfies((text) => qualifiedNameErrors(text.toLowerCase()), key)
  else if (map !== undefined) refuse(`field label does not support subscript: ${name}`)
  else if (!KNOWN_FIELDS.includes(name)) refuse(`field label not supported: ${name}`)
  else path.holding(name).oneOf(...supported)
}

export function checkResourceRef(ref: ObjectField): void {
  const resource = ref.at('resource')
  if (!/^(limits|requests)\.hugepages-/.test(resource.text)) resource.require()?.oneOf(...RESOURCES)
  const divisor = ref.at('divisor')
  const name = /^(?:limits|requests)\.(hugepages(?=-)|.*)/.exec(resource.text)?.[1] ?? ''
  const noun = DIVIDED.get(name)
  const units = name === 'cpu' ? ['1m', '1'] : BYTE_UNITS
  if (noun === undefined || parseAmount(divisor.value).value === 0n || units.includes(divisor.text))
    return
  const supported = units.join(name === 'cpu' ? ' and ' : ', ')
  divisor.invalid(
    `only divisor's values ${supported} are supported with the ${noun} resource`,
    resource.text,
  )
}
