import { listAt, objectAt, objectsAt, stringAt } from '../../../../../json/fields.ts'
import type { JsonObject } from '../../../../../json.ts'
import { labelsIn } from '../../../../../policy/selector.ts'
import type { FieldError } from '../../../status.ts'
import { getContainers } from '../requests.ts'
import { addedCapabilities, BASELINE, procMount } from './baseline.ts'
import {
  type CheckedPod,
  named,
  offending,
  type PodCheck,
  type PodViolation,
  plural,
  quoted,
  setters,
  setting,
  toViolation,
  USER_NAMESPACES_SINCE,
  unlessUserNamespace,
  unlisted,
  uses,
} from './check.ts'

const SAFE_VOLUMES = [
  'configMap',
  'csi',
  'downwardAPI',
  'emptyDir',
  'ephemeral',
  'image',
  'persistentVolumeClaim',
  'projected',
  'secret',
]

interface RestrictedCheck {
  /** The minor version that added it. */
  since: number
  /** The weaker check of the baseline that is then left out. */
  replaces?: PodCheck
  check: PodCheck
}

/** What the restricted level adds to the baseline, in the order of the API server's message. */
const RESTRICTED: readonly RestrictedCheck[] = [
  { since: 8, check: linuxOnly(privilegeEscalation) },
  { since: 22, check: linuxOnly(capabilities), replaces: BASELINE.capabilities },
  { since: USER_NAMESPACES_SINCE, check: procMount, replaces: BASELINE.procMount },
  { since: 0, check: volumes, replaces: BASELINE.volumes },
  { since: 0, check: unlessUserNamespace(runAsNonRoot) },
  { since: 23, check: unlessUserNamespace(runAsUser) },
  { since: 19, check: linuxOnly(seccomp), replaces: BASELINE.seccomp },
]

type Result = ReturnType<PodCheck>

function linuxOnly(check: PodCheck): PodCheck {
  return (pod) =>
    pod.minor >= 25 && stringAt(pod.spec, 'os', 'name') === 'windows' ? undefined : check(pod)
}

function privilegeEscalation({ containers }: CheckedPod): Result {
  const who = named(
    containers.filter((each) => setting(each, 'allowPrivilegeEscalation') !== false),
  )
  return toViolation(
    'allowPrivilegeEscalation != false',
    who,
    'must set securityContext.allowPrivilegeEscalation=false',
  )
}

function capabilities({ containers }: CheckedPod): Result {
  const keeping = named(
    containers.filter((each) => !listAt(setting(each, 'capabilities', 'drop')).includes('ALL')),
  )
  const details = [
    keeping && `${keeping} must set securityContext.capabilities.drop=["ALL"]`,
    addedCapabilities(containers, ['NET_BIND_SERVICE']),
  ].filter(Boolean)
  return details.length > 0 ? ['unrestricted capabilities', details.join('; ')] : undefined
}

function volumes({ spec }: CheckedPod): Result {
  const { holders, values } = offending(objectsAt(spec, 'volumes'), (volume) =>
    unlisted(Object.keys(volume), ['name', ...SAFE_VOLUMES]),
  )
  return toViolation(
    'restricted volume types',
    named(holders, 'volume'),
    `${uses(holders)} ${plural('restricted volume type', values)} ${quoted(values)}`,
  )
}

function runAsNonRoot(pod: CheckedPod): Result {
  const reason = 'runAsNonRoot != true'
  return (
    toViolation(
      reason,
      whoSets(pod, 'runAsNonRoot', false),
      'must not set securityContext.runAsNonRoot=false',
    ) ??
    toViolation(reason, whoOmits(pod, 'runAsNonRoot'), 'must set securityContext.runAsNonRoot=true')
  )
}

function runAsUser(pod: CheckedPod): Result {
  return toViolation('runAsUser=0', whoSets(pod, 'runAsUser', 0), 'must not set runAsUser=0')
}

function seccomp(pod: CheckedPod): Result {
  const demand = 'must set securityContext.seccompProfile.type to "RuntimeDefault" or "Localhost"'
  return (
    BASELINE.seccomp(pod) ?? toViolation('seccompProfile', whoOmits(pod, 'seccompProfile'), demand)
  )
}

function whoSets({ spec, containers }: CheckedPod, field: string, value: boolean | number): string {
  return setters(
    [spec, ...containers].filter((each) => setting(each, field) === value),
    spec,
  )
}

/** Containers inherit these fields from the Pod. */
function whoOmits({ spec, containers }: CheckedPod, field: string): string {
  const who = named(
    containers.filter((each) => (setting(each, field) ?? setting(spec, field)) === undefined),
  )
  return who && `pod or ${who}`
}

export const POD_SECURITY_PREFIX = 'pod-security.kubernetes.io/'
const LEVELS = ['privileged', 'baseline', 'restricted']
const VERSION = /^(latest|v1\.(0|[1-9]\d*))$/

/** A level of the Pod Security Standards in one version, as a namespace's labels spell them. */
export interface PodStandard {
  level: string
  version: string
}

type Mode = 'enforce' | 'audit' | 'warn'

/** What a Namespace asks for in each mode. A misspelt level is enforced as the strictest. */
export function readStandards(
  namespace: JsonObject,
): Record<Mode, PodStandard> & { errors: FieldError[] } {
  const labels = labelsIn(namespace)
  const errors: FieldError[] = []
  const label = (name: string) => labels[POD_SECURITY_PREFIX + name]
  const reject = (name: string, detail: string, instead: string) => {
    const path = `metadata.labels[${POD_SECURITY_PREFIX}${name}]`
    errors.push({ path, type: 'Invalid value', value: JSON.stringify(label(name)), detail })
    return instead
  }
  const read = (mode: Mode, unset = { level: 'privileged', version: 'latest' }): PodStandard => {
    const level = label(mode) ?? unset.level
    const version = label(`${mode}-version`) ?? unset.version
    const fallback = mode === 'enforce' ? 'restricted' : 'privileged'
    return {
      level: LEVELS.includes(level)
        ? level
        : reject(mode, `must be one of ${LEVELS.join(', ')}`, fallback),
      version: VERSION.test(version)
        ? version
        : reject(`${mode}-version`, 'must be "latest" or "v1.x"', 'latest'),
    }
  }
  const enforce = read('enforce')
  const followsEnforce = label('warn') === undefined && label('enforce') === enforce.level
  return {
    enforce,
    audit: read('audit'),
    warn: read('warn', followsEnforce ? enforce : undefined),
    errors,
  }
}

/** `restricted:latest`. */
export function standardText({ level, version }: PodStandard): string {
  return `${level}:${version}`
}

/** True when a Pod that met `before` may not meet `after`. */
export function mayBeStricter(after: PodStandard, before: PodStandard): boolean {
  return (
    after.version !== before.version || LEVELS.indexOf(after.level) > LEVELS.indexOf(before.level)
  )
}

/** Lists the violations of a Pod or template. A version newer than the server's is capped to it. */
export function findViolations(
  pod: JsonObject,
  { level, version }: PodStandard,
  serverMinor: number,
): PodViolation[] {
  if (level === 'privileged') return []
  const minor =
    version === 'latest' ? serverMinor : Math.min(serverMinor, Number(version.slice('v1.'.length)))
  const added = level === 'restricted' ? RESTRICTED.filter(({ since }) => since <= minor) : []
  const checks: PodCheck[] = [
    ...Object.values(BASELINE).filter((check) => !added.some(({ replaces }) => replaces === check)),
    ...added.map(({ check }) => check),
  ]
  const checked = {
    spec: objectAt(pod, 'spec'),
    annotations: objectAt(pod, 'metadata', 'annotations'),
    containers: getContainers(pod),
    minor,
  }
  return checks.map((check) => check(checked)).filter((violation) => violation !== undefined)
}
