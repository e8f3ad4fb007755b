import type { JsonObject } from '../../../../json.ts'
import { labelsIn } from '../../../../policy/selector.ts'
import { objectAt } from '../../../fields.ts'
import type { FieldError } from '../../../status.ts'
import { containersOf } from '../requests.ts'
import { BASELINE } from './baseline.ts'
import type { PodCheck, PodViolation } from './check.ts'
import { RESTRICTED } from './restricted.ts'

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
export function standardsOf(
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
export function violationsOf(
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
    containers: containersOf(pod),
    minor,
  }
  return checks.map((check) => check(checked)).filter((violation) => violation !== undefined)
}
