import { WORKLOADS } from '#shared/admission/workloads.ts'
import type { Control } from '#shared/tools/controls/control.ts'
import { BASELINE, RESTRICTED, STANDARDS_MINOR } from '#shared/tools/controls/pod-security.ts'
import { POD_VARIABLES, requireOfPodAndContainers } from '#shared/tools/controls/pods.ts'
import { listAllowed, SAFE_SYSCTLS, SELINUX_TYPES } from '#shared/tools/pod-security-values.ts'
import { celList, LINE_CHARS } from '../../expression.ts'
import type { Origin } from '../../notes.ts'
import { fromCel, or } from './cel/logic.ts'
import { type Check, toVerdict, type Verdict } from './checks.ts'
import { ANY } from './field-types.ts'
import { isOperation, type Scope, toPod } from './scope.ts'
import type { PodSecurity } from './shapes.ts'
import type { Target } from './targets.ts'
import { throwUntranslatable } from './untranslatable.ts'
import { printValue } from './values.ts'

/** Before this version, the Pod Security Standards require Linux settings of Windows Pods too. */
const OLDEST_MINOR = 25

const IS_WINDOWS = "variables.spec.?os.?name.orValue('') == 'windows'"

/** One check for each control of the built-in library. */
export function translatePodSecurity(written: PodSecurity, scope: Scope, at: Origin): Verdict {
  const { level, version = 'latest', exclude = [] } = written
  if (exclude.length > 0) throwUntranslatable('podSecurity with exclusions', at.at('exclude'))
  const minor = /^(latest)?$/.test(version)
    ? Number.POSITIVE_INFINITY
    : Number(/^v1\.(\d+)$/.exec(version)?.[1])
  if (!(minor >= OLDEST_MINOR))
    throwUntranslatable(
      `a version of the Pod Security Standards before v1.${OLDEST_MINOR}`,
      at.at('version'),
    )
  const isWorkload = ({ group, kind, subresource }: Target) =>
    ['', 'ephemeralcontainers'].includes(subresource) &&
    WORKLOADS.some((each) => each.group === group && each.kind === kind)
  if (!scope.targets.every(isWorkload))
    throwUntranslatable('podSecurity on kinds other than Pods and their controllers', at)
  const controls = [...BASELINE, ...(level === 'baseline' ? [] : RESTRICTED)]
  const checks = [...controls, ...listOlderControls(minor)].map(
    ({ rule, remedy, conditions, check }): Check => ({
      holds: or(
        isOperation(scope, 'DELETE'),
        ...[...(conditions ? [IS_WINDOWS] : []), check.expression].map((cel) =>
          fromCel(
            define(breakLines(cel).replaceAll(/variables\.pod\b/g, 'variables.annotated'), scope),
          ),
        ),
      ),
      messages: [`${rule} ${remedy}`],
    }),
  )
  return toVerdict(checks)
}

type PartialControl = Pick<Control, 'rule' | 'remedy' | 'conditions' | 'check'>

/** Returns extra checks for what the built-in library allows and this older version forbids. */
function listOlderControls(minor: number): PartialControl[] {
  const allowed = listAllowed(minor, SAFE_SYSCTLS)
  const sysctls = listAllowed(STANDARDS_MINOR, SAFE_SYSCTLS)
    .filter((name) => !allowed.includes(name))
    .sort()
  const ofSysctls = {
    rule: `Pods may set only the sysctls that Kubernetes 1.${minor} counts as safe.`,
    remedy: 'Remove the others from securityContext.sysctls.',
    check: {
      expression: `variables.spec.?securityContext.?sysctls.orValue([]).all(s, !(s.name in ${celList(sysctls)}))`,
    },
  }
  const ofSelinux = {
    rule: `Kubernetes 1.${minor} does not allow the SELinux type container_engine_t.`,
    remedy: 'Remove it from seLinuxOptions.',
    check: requireOfPodAndContainers(
      "s.?securityContext.?seLinuxOptions.?type.orValue('') != 'container_engine_t'",
    ),
  }
  return [
    ...(sysctls.length > 0 ? [ofSysctls] : []),
    ...(listAllowed(minor, SELINUX_TYPES).includes('container_engine_t') ? [] : [ofSelinux]),
  ]
}

/** Defines the library variables that an expression reads, and returns it with their new names. */
function define(cel: string, scope: Scope): string {
  return cel.replaceAll(/\bvariables\.(\w+)/g, (_, name: string) => {
    const isPod = scope.targets.every(({ kind }) => kind === 'Pod')
    const pod = () => printValue(isPod ? scope.object : toPod(scope.object, ANY))
    if (name === 'pod' || (name === 'annotated' && isPod)) return pod()
    // Kyverno takes the annotations of a CronJob from its Job template.
    if (name === 'annotated')
      return scope.names.define(
        name,
        `${printValue(scope.object)}.spec.?jobTemplate.orValue(${pod()})`,
      )
    const [, expression = ''] = Object.entries(POD_VARIABLES).find(([each]) => each === name) ?? []
    return scope.names.define(
      name,
      define(expression.replaceAll(/(?<=\S{20}) \+ /g, ' +\n'), scope),
    )
  })
}

/** Wraps a long expression of the library, which has each expression on one line. */
function breakLines(cel: string): string {
  if (cel.length <= LINE_CHARS) return cel
  return cel
    .replaceAll(/ (&&|\|\|) /g, (_, operator, at) => {
      const isNext = /^ && variables\.\w+[.?\w({})]*\.all\(/.test(cel.slice(at))
      return ` ${operator}\n${isNext || !cel.includes('.all(') ? '' : '  '}`
    })
    .replaceAll(/^(variables\S*\.all\(\w+,) /gm, '$1\n  ')
}
