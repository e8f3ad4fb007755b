import { NOT_EPHEMERAL } from '../../../../../policy/analysis/debug-reads.ts'
import type { ObjectField } from '../field.ts'
import { dnsLabelErrors } from '../names.ts'
import {
  checkPort,
  checkUnion,
  MAX_PORT,
  type MemberChecks,
  PROTOCOLS,
  patternRule,
  portNameErrors,
} from '../values.ts'
import { checkEnvironment } from './env.ts'
import { checkMounts } from './mounts.ts'
import { checkClaimUses, checkResources } from './resources.ts'
import { checkContainerSecurity } from './security.ts'

/** The feature gate RestartAllContainersOnContainerExits is on from this version. */
const RESTART_ALL_SINCE = 36
/** From this version on, an init container that is no sidecar can be resized. */
const INIT_RESIZE_SINCE = 36
const PROBES = ['livenessProbe', 'readinessProbe', 'startupProbe']
interface Surroundings {
  spec: ObjectField
  volumes: ReadonlyMap<string, ObjectField>
  minor: number
}

const RESTART_RULES_SINCE = 35
const MAX_RESTART_RULES = 20
const MAX_EXIT_CODES = 255
const RESTART_POLICIES = ['Always', 'Never', 'OnFailure']

/**
 * Lists the containers in the order in which the API server visits them, so that errors come in the
 * same order.
 */
export function getContainers(spec: ObjectField): ObjectField[] {
  return ['initContainers', 'containers', 'ephemeralContainers'].flatMap(
    (list) => spec.at(list).items,
  )
}

/** The three lists share their names: a duplicate is reported in the list that is checked later. */
export function checkContainers(pod: Surroundings): void {
  const { spec } = pod
  const names = new Set<string>()
  const containers = spec.at('containers').require()?.items ?? []
  for (const container of containers) checkRegular(container, names, pod)
  checkHostPorts(containers)
  for (const container of spec.at('initContainers').items) checkInit(container, names, pod)
  const targets = new Set(names)
  for (const container of spec.at('ephemeralContainers').items) {
    checkCommon(container, pod)
    checkImagePadding(container)
    container.at('name').uniqueIn(names)
    checkEphemeral(container, targets)
  }
}

function checkRegular(container: ObjectField, names: Set<string>, pod: Surroundings): void {
  checkCommon(container, pod)
  container.at('name').uniqueIn(names)
  checkProbes(container, pod.spec.at('terminationGracePeriodSeconds').number)
  const restart = container.at('restartPolicy').ifSet
  if (pod.minor >= RESTART_RULES_SINCE) restart?.oneOf(...RESTART_POLICIES)
  else restart?.forbidden('may not be set for non-init containers')
  if (container.has('restartPolicyRules')) checkRestartRules(container, pod.minor)
}

function checkInit(container: ObjectField, names: Set<string>, pod: Surroundings): void {
  checkCommon(container, pod)
  const restart = container.at('restartPolicy')
  restart.ifSet?.oneOf(...(pod.minor >= RESTART_RULES_SINCE ? RESTART_POLICIES : ['Always']))
  const rules = container.at('restartPolicyRules')
  if (restart.text === 'Always' && pod.minor < RESTART_ALL_SINCE)
    rules.ifFilled?.forbidden(
      'restartPolicyRules are not allowed for init containers with restart policy Always',
    )
  else if (restart.isSet || (rules.isFilled && pod.minor >= RESTART_RULES_SINCE))
    checkRestartRules(container, pod.minor)
  container.at('name').ifFilled?.uniqueIn(names)
  // Init containers run one by one, so each is checked as a list of its own.
  checkHostPorts([container.movedTo(`${pod.spec.path}.initContainers[0]`)])
  if (restart.text === 'Always') {
    checkProbes(container, pod.spec.at('terminationGracePeriodSeconds').number)
    return
  }
  for (const name of ['lifecycle', ...PROBES]) {
    container
      .at(name)
      .ifSet?.forbidden('may not be set for init containers without restartPolicy=Always')
  }
  if (pod.minor < INIT_RESIZE_SINCE) return
  for (const policy of container.at('resizePolicy').items) {
    const onResize = policy.at('restartPolicy')
    if (onResize.text === 'RestartContainer')
      onResize.invalid("must not be set to 'RestartContainer' for non-sidecar initContainers")
  }
}

function checkRestartRules(container: ObjectField, minor: number): void {
  const rules = container.at('restartPolicyRules')
  if (!container.has('restartPolicy'))
    container.at('restartPolicy').missing('must specify restartPolicy when restart rules are used')
  if (rules.size > MAX_RESTART_RULES) rules.tooLong(MAX_RESTART_RULES)
  for (const rule of rules.items) {
    const later = minor >= RESTART_ALL_SINCE ? ['RestartAllContainers'] : []
    rule.at('action').oneOf('Restart', ...later)
    const codes = rule.at('exitCodes')
    if (codes.isSet) codes.at('operator').oneOf('In', 'NotIn')
    else codes.missing('must be specified')
    if (codes.at('values').size > MAX_EXIT_CODES) codes.at('values').tooLong(MAX_EXIT_CODES)
  }
}

function checkEphemeral(container: ObjectField, targets: ReadonlySet<string>): void {
  const target = container.at('targetContainerName')
  if (!targets.has(target.text)) target.ifFilled?.notFound()
  const subPaths = container
    .at('volumeMounts')
    .items.flatMap((mount) => [mount.at('subPath'), mount.at('subPathExpr')])
  for (const field of [...NOT_EPHEMERAL.map((name) => container.at(name)), ...subPaths]) {
    field.ifFilled?.forbidden('cannot be set for an Ephemeral Container')
  }
}

function checkCommon(container: ObjectField, { spec, volumes, minor }: Surroundings): void {
  container.at('name').require()?.satisfies(dnsLabelErrors)
  container.requireAll('image')
  container.at('terminationMessagePolicy').oneOf('File', 'FallbackToLogsOnError')
  checkPorts(container.at('ports'))
  checkEnvironment(container, volumes, minor)
  checkMounts(container, volumes)
  container.at('imagePullPolicy').oneOf('Always', 'IfNotPresent', 'Never')
  const resources = container.at('resources')
  checkResources(resources)
  if (resources.has('claims')) checkClaimUses(resources.at('claims'), spec)
  checkResizePolicy(container.at('resizePolicy'), spec)
  if (container.has('securityContext'))
    checkContainerSecurity(container.at('securityContext'), spec)
}

/** Only Pods are held to this: a template may have a blank for an image that is filled in later. */
export function checkImagePadding(container: ObjectField): void {
  const image = container.at('image')
  if (image.text !== image.text.trim())
    image.invalid('must not have leading or trailing whitespace')
}

function checkPorts(ports: ObjectField): void {
  const names = new Set<string>()
  for (const port of ports.items) {
    const name = port.at('name').ifFilled
    if (name?.passes(() => name.satisfies(portNameErrors))) name.uniqueIn(names)
    port.at('containerPort').require()?.between(1, MAX_PORT)
    port.at('hostPort').ifFilled?.between(1, MAX_PORT)
    port.at('protocol').oneOf(...PROTOCOLS)
  }
}

function checkHostPorts(containers: readonly ObjectField[]): void {
  const seen = new Set<string>()
  for (const port of containers.flatMap((container) => container.at('ports').items)) {
    const host = port.at('hostPort')
    host.ifFilled?.uniqueIn(
      seen,
      `${port.at('protocol').text}/${port.at('hostIP').text}/${host.number}`,
    )
  }
}

function checkResizePolicy(policies: ObjectField, spec: ObjectField): void {
  const seen = new Set<string>()
  for (const policy of policies.items) {
    const resource = policy.at('resourceName').movedTo(policies.path)
    const restart = policy.at('restartPolicy').movedTo(policies.path)
    policy.uniqueIn(seen, resource.text)
    resource.require()?.oneOf('cpu', 'memory')
    restart.require()?.oneOf('NotRequired', 'RestartContainer')
    if (spec.at('restartPolicy').text === 'Never' && restart.text !== 'NotRequired') {
      restart.invalid("must be 'NotRequired' when `restartPolicy` is 'Never'")
    }
  }
}

const COUNTS = [
  'initialDelaySeconds',
  'timeoutSeconds',
  'periodSeconds',
  'successThreshold',
  'failureThreshold',
]

const headerNameErrors = patternRule(
  '[-A-Za-z0-9]+',
  "a valid HTTP header must consist of alphanumeric characters or '-'",
  'X-Header-Name',
)

const HANDLERS: MemberChecks = {
  exec: (action) => action.requireAll('command'),
  httpGet: (action) => {
    checkPort(action.at('port'))
    action.at('scheme').oneOf('HTTP', 'HTTPS')
    const headers = action.at('httpHeaders')
    for (const name of headers.column('name')) headers.satisfies(headerNameErrors, name)
  },
  tcpSocket: (action) => checkPort(action.at('port')),
  grpc: (action) => checkPort(action.at('port')),
}

/** The lifecycle hooks and probes of a container that keeps running. */
function checkProbes(container: ObjectField, graceSeconds: number): void {
  const sleep = (action: ObjectField) => {
    const { number } = action.at('seconds')
    if (number >= 0 && number <= graceSeconds) return
    action.invalid(
      `must be non-negative and less than terminationGracePeriodSeconds (${graceSeconds})`,
      number,
    )
  }
  for (const name of ['postStart', 'preStop']) {
    const hook = container.at('lifecycle').at(name)
    if (hook.isSet) checkUnion(hook, { ...HANDLERS, sleep }, 'handler')
  }
  for (const name of PROBES)
    if (container.has(name)) checkProbe(container.at(name), name === 'readinessProbe')
}

function checkProbe(probe: ObjectField, isReadiness: boolean): void {
  checkUnion(probe, HANDLERS, 'handler')
  for (const name of COUNTS) probe.at(name).nonNegative()
  const grace = probe.at('terminationGracePeriodSeconds')
  if (grace.number <= 0) grace.ifSet?.invalid('must be greater than 0')
  if (isReadiness) grace.ifSet?.invalid('must not be set for readinessProbes')
  else if (probe.at('successThreshold').number !== 1)
    probe.at('successThreshold').invalid('must be 1')
}
