import { textAt, valueAt } from '#shared/json/fields.ts'
import type { Origin } from '../notes.ts'
import type { PolicyPlan, SourceVersion } from '../plan.ts'
import type { SourceSelector } from '../terms.ts'
import { WORKLOAD_KINDS } from '../workloads.ts'
import type { PatternReading } from './patterns.ts'
import type { ConnaisseurRelease, ConnaisseurValidator } from './validators.ts'

/** What the values say beside their validators and rules. */
export interface Installation {
  release: ConnaisseurRelease
  reading: PatternReading
  /** The release may also be one that reads patterns as `whole`. */
  isUncertain: boolean
  common: Pick<
    PolicyPlan,
    'actions' | 'kinds' | 'conditions' | 'namespaceSelector' | 'failurePolicy'
  >
}

/** `path` leads to the section with the validators. */
export function readInstallation(
  root: Origin,
  path: readonly string[],
  validators: readonly ConnaisseurValidator[],
  version: SourceVersion | undefined,
): Installation {
  const isNested = path.at(-1) === 'application'
  const release = isNested || validators.some((each) => each.trustRoots !== undefined) ? 3 : 2
  if (version !== undefined && version.major !== release) {
    const message = `these values are for Connaisseur ${release}: set --connaisseur-version to the version of the app, not of the chart`
    root.at(...path).report('omitted', message)
  }
  const chart = valueAt(root.object.value, ...(isNested ? path.slice(0, -1) : path))
  // The chart has Redis since 3.4.
  const hasRedis = valueAt(chart, 'kubernetes', 'redis') !== undefined
  return {
    release,
    reading: release === 2 || (version !== undefined && version.minor < 4) ? 'whole' : 'anywhere',
    isUncertain: release === 3 && version === undefined && !hasRedis,
    common: readCommonValues(valueAt(root.object.value, ...path), chart, release),
  }
}

function readCommonValues(
  section: unknown,
  chart: unknown,
  release: ConnaisseurRelease,
): Installation['common'] {
  // Each chart ignores the keys of the other, which an upgrade leaves behind.
  const features = release === 3 ? valueAt(section, 'features') : section
  const namespaced = valueAt(features, 'namespacedValidation')
  const isNamespaced =
    release === 2
      ? valueAt(namespaced, 'enabled') === true
      : Object.keys(namespaced ?? {}).length > 0
  const isOptIn = textAt(namespaced, 'mode') === 'validate'
  const key = 'securesystemsengineering.connaisseur/webhook'
  const namespaceSelector: SourceSelector = {
    matchExpressions: [
      isOptIn
        ? { key, operator: 'In', values: ['validate'] }
        : { key, operator: 'NotIn', values: ['ignore'] },
    ],
  }
  const failurePolicy =
    release === 3
      ? textAt(chart, 'kubernetes', 'webhook', 'failurePolicy')
      : textAt(chart, 'deployment', 'failurePolicy')
  return {
    actions: valueAt(features, 'detectionMode') === true ? ['Warn'] : ['Deny'],
    kinds:
      release === 3 && textAt(features, 'resourceValidationMode') === 'podsOnly'
        ? ['Pod']
        : WORKLOAD_KINDS,
    conditions: {},
    ...(isNamespaced && { namespaceSelector }),
    ...(failurePolicy && { failurePolicy }),
  }
}
