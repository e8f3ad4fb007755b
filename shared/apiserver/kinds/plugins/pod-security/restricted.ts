import { listAt, objectsAt, stringAt } from '../../../fields.ts'
import { addedCapabilities, BASELINE } from './baseline.ts'
import {
  blame,
  type CheckedPod,
  named,
  offending,
  type PodCheck,
  plural,
  quoted,
  setters,
  setting,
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
export const RESTRICTED: readonly RestrictedCheck[] = [
  { since: 8, check: linuxOnly(privilegeEscalation) },
  { since: 22, check: linuxOnly(capabilities), replaces: BASELINE.capabilities },
  { since: 0, check: volumes, replaces: BASELINE.volumes },
  { since: 0, check: runAsNonRoot },
  { since: 23, check: runAsUser },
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
  return blame(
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
  return blame(
    'restricted volume types',
    named(holders, 'volume'),
    `${uses(holders)} ${plural('restricted volume type', values)} ${quoted(values)}`,
  )
}

function runAsNonRoot(pod: CheckedPod): Result {
  const reason = 'runAsNonRoot != true'
  return (
    blame(
      reason,
      whoSets(pod, 'runAsNonRoot', false),
      'must not set securityContext.runAsNonRoot=false',
    ) ?? blame(reason, whoOmits(pod, 'runAsNonRoot'), 'must set securityContext.runAsNonRoot=true')
  )
}

function runAsUser(pod: CheckedPod): Result {
  return blame('runAsUser=0', whoSets(pod, 'runAsUser', 0), 'must not set runAsUser=0')
}

function seccomp(pod: CheckedPod): Result {
  const demand = 'must set securityContext.seccompProfile.type to "RuntimeDefault" or "Localhost"'
  return BASELINE.seccomp(pod) ?? blame('seccompProfile', whoOmits(pod, 'seccompProfile'), demand)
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
