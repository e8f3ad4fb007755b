import { objectAt } from '../../../../../json/fields.ts'
import { isHugePages } from '../../defaults/pod.ts'
import { podAmounts } from '../../plugins/amounts.ts'
import { compareAmounts } from '../../strategy/pod-spec.ts'
import type { ObjectField, TextRule } from '../field.ts'
import { checkAnnotations } from '../metadata.ts'
import { dnsLabelErrors, dnsSubdomainErrors, qualifiedNameErrors } from '../names.ts'
import { checkLabels } from '../selector.ts'
import { getSpellingRule, ipErrors, MAX_INT32, messagesIf, patternRule } from '../values.ts'
import { checkPodAnnotations, checkProfileAnnotations } from './annotations.ts'
import { checkContainers, getContainers } from './containers.ts'
import { checkPodClaims, checkResources } from './resources.ts'
import { checkAffinity, checkSpread, checkToleration } from './scheduling.ts'
import { checkHostProcess, checkOs, checkPodSecurity } from './security.ts'
import { checkVolumes, IMAGE_REFERENCE_SINCE } from './volumes.ts'

const RELAXED_SEARCHES_SINCE = 33
/** From this version on, a Pod in a user namespace has no block devices. */
const NO_DEVICES_SINCE = 34
const MAX_HOSTNAME_BYTES = 64

/**
 * Caches valid specs by minor version. A ReplicaSet shares the spec object of its Deployment, and a
 * Job that of its CronJob.
 */
const validSpecs = new Map<number, WeakSet<object>>()

export function checkTemplate(template: ObjectField, minor: number): void {
  // The API server leaves `metadata` out of these paths.
  const metadata = template.at('metadata').movedTo(template.path)
  const spec = template.at('spec')
  checkLabels(metadata.at('labels'))
  checkAnnotations(metadata.at('annotations'))
  checkPodAnnotations(metadata.at('annotations'), spec)
  const valid = validSpecs.get(minor) ?? new WeakSet()
  validSpecs.set(minor, valid)
  spec.unlessIn(valid, () => checkPodSpec(spec, minor))
  checkProfileAnnotations(template)
  spec
    .at('ephemeralContainers')
    .ifFilled?.forbidden('ephemeral containers not allowed in pod template')
}

export function checkPodSpec(spec: ObjectField, minor: number): void {
  const volumes = checkVolumes(spec.at('volumes'))
  if (minor >= IMAGE_REFERENCE_SINCE)
    for (const volume of volumes.values()) volume.at('image').ifSet?.requireAll('reference')
  checkPodClaims(spec.at('resourceClaims'))
  checkContainers({ spec, volumes, minor })
  if (spec.has('resources')) checkPodResources(spec)
  if (spec.has('hostNetwork')) checkHostNetwork(spec)
  spec.at('restartPolicy').oneOf('Always', 'OnFailure', 'Never')
  spec.at('dnsPolicy').oneOf('ClusterFirstWithHostNet', 'ClusterFirst', 'Default', 'None')
  checkLabels(spec.at('nodeSelector'))
  checkPodSecurity(spec, minor)
  if (spec.has('affinity')) checkAffinity(spec.at('affinity'))
  checkDns(spec.at('dnsConfig'), spec.at('dnsPolicy').text, minor)
  checkGates(spec)
  checkSpread(spec.at('topologySpreadConstraints'))
  checkHostProcess(spec, getContainers(spec))
  if (spec.at('hostUsers').value === false) checkUserNamespace(spec, minor)
  if (spec.has('hostnameOverride')) checkHostnameOverride(spec)
  spec.at('serviceAccountName').ifFilled?.satisfies(dnsSubdomainErrors)
  spec.at('nodeName').ifFilled?.satisfies(dnsSubdomainErrors)
  spec.at('activeDeadlineSeconds').ifSet?.between(1, MAX_INT32)
  spec.at('hostname').ifFilled?.satisfies(dnsLabelErrors)
  spec.at('subdomain').ifFilled?.satisfies(dnsLabelErrors)
  spec.at('tolerations').items.forEach(checkToleration)
  for (const alias of spec.at('hostAliases').items) checkHostAlias(alias, minor)
  spec.at('priorityClassName').ifFilled?.satisfies(dnsSubdomainErrors)
  spec.at('runtimeClassName').ifSet?.satisfies(dnsSubdomainErrors)
  spec.at('preemptionPolicy').ifSet?.require()?.oneOf('PreemptLowerPriority', 'Never')
  if (spec.has('overhead'))
    checkResources(spec.at('overhead').holding({ limits: spec.at('overhead').value }))
  if (spec.has('os')) checkOs(spec, getContainers(spec))
}

function checkHostNetwork(spec: ObjectField): void {
  for (const port of spec
    .at('containers')
    .items.flatMap((container) => container.at('ports').items)) {
    if (port.at('hostPort').equals(port.at('containerPort'))) continue
    port.at('hostPort').ifFilled?.invalid('must match `containerPort` when `hostNetwork` is true')
  }
}

function checkUserNamespace(spec: ObjectField, minor: number): void {
  for (const shared of [
    spec.at('hostNetwork'),
    spec.at('hostPID', 'HostPID'),
    spec.at('hostIPC', 'HostIPC'),
  ]) {
    shared.ifFilled?.forbidden('when `hostUsers` is false')
  }
  if (minor < NO_DEVICES_SINCE) return
  for (const container of getContainers(spec))
    container.at('volumeDevices').ifFilled?.forbidden('when `hostUsers` is false')
}

function checkHostnameOverride(spec: ObjectField): void {
  const name = spec.at('hostnameOverride')
  for (const other of ['setHostnameAsFQDN', 'hostNetwork'])
    if (spec.at(other).isFilled) name.forbidden(`may not be specified when ${other} is true`)
  if (name.text.length > MAX_HOSTNAME_BYTES) name.tooLong(MAX_HOSTNAME_BYTES)
  name.satisfies(dnsSubdomainErrors)
}

function checkDns(config: ObjectField, policy: string, minor: number): void {
  const servers = config.at('nameservers')
  if (policy === 'None') {
    if (config.isSet)
      servers.require('must provide at least one DNS nameserver when `dnsPolicy` is None')
    else config.missing('must provide `dnsConfig` when `dnsPolicy` is None')
  }
  if (servers.size > 3) servers.invalid('must not have more than 3 nameservers')
  for (const server of servers.items) checkAddress(server, minor)
  if (config.has('searches')) checkSearches(config.at('searches'), minor)
  for (const option of config.at('options').items)
    if (!option.has('name')) option.missing('must not be empty')
}

const SEARCH_LABEL = '_?[a-z0-9]([-_a-z0-9]*[a-z0-9])?'
const searchCharacters = patternRule(
  `${SEARCH_LABEL}(\\.${SEARCH_LABEL})*`,
  "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '_', '-' or '.', and must start and end with an alphanumeric character",
  'example.com',
)
export const searchErrors: TextRule = (domain) => [
  ...messagesIf([domain.length > 253, 'must be no more than 253 characters']),
  ...searchCharacters(domain),
]

function checkSearches(searches: ObjectField, minor: number): void {
  if (searches.size > 32) searches.invalid('must not have more than 32 search paths')
  if (searches.texts.join(' ').length > 2048)
    searches.invalid(
      'must not have more than 2048 characters (including spaces) in the search list',
    )
  const isRelaxed = minor >= RELAXED_SEARCHES_SINCE
  for (const search of searches.items) {
    if (isRelaxed && search.text === '.') continue
    search.satisfies(isRelaxed ? searchErrors : dnsSubdomainErrors, search.text.replace(/\.$/, ''))
  }
}

function checkGates(spec: ObjectField): void {
  for (const gate of spec.at('readinessGates').items)
    gate.at('conditionType').satisfies(qualifiedNameErrors)
  const seen = new Set<string>()
  for (const gate of spec.at('schedulingGates').items) {
    gate.satisfies(qualifiedNameErrors, gate.at('name').text)
    gate.uniqueIn(seen, gate.at('name').text)
  }
}

function checkAddress(address: ObjectField, minor: number): void {
  if (address.passes(() => address.satisfies(ipErrors))) address.satisfies(getSpellingRule(minor))
}

function checkHostAlias(alias: ObjectField, minor: number): void {
  checkAddress(alias.at('ip'), minor)
  for (const name of alias.at('hostnames').items) name.satisfies(dnsSubdomainErrors)
}

/** The `resources` of a whole Pod, which have to hold those of its containers. */
function checkPodResources(spec: ObjectField): void {
  const resources = spec.at('resources')
  if (spec.at('os').at('name').text === 'windows') {
    resources.forbidden('may not be set for a windows pod')
    return
  }
  resources.at('claims').ifSet?.forbidden('claims may not be set for Resources at pod-level')
  checkResources(resources)
  for (const side of ['limits', 'requests'] as const) checkSide(spec, side)
  for (const [index, container] of spec.at('containers').items.entries()) {
    for (const [name, limit] of container.at('resources').at('limits').entries) {
      const most = resources.at('limits').key(name)
      if (!most.isSet || compareAmounts(limit.value, most.value) <= 0) continue
      limit
        .movedTo(`${resources.path}.containers[${index}][${name}].limits`)
        .invalid(`must be less than or equal to pod limits of ${most.text}`)
    }
  }
}

function checkSide(spec: ObjectField, side: 'limits' | 'requests'): void {
  const totals = podAmounts({ spec: { ...objectAt(spec.value), resources: null } }, side)
  for (const [name, amount] of spec.at('resources').at(side).entries) {
    if (name !== 'cpu' && name !== 'memory' && !isHugePages(name))
      amount.unsupported(['cpu', 'hugepages-', 'memory'], name)
    // Containers may together have higher limits than their Pod, except for huge pages.
    const total = side === 'requests' || isHugePages(name) ? totals.get(name) : undefined
    if (total !== undefined && compareAmounts(total, amount.value) > 0)
      amount.invalid(`must be greater than or equal to aggregate container ${side} of ${total}`)
  }
}
