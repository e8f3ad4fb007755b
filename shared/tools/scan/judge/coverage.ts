import { fieldAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { isWorkload } from '../../apiserver/input/controllers.ts'
import type { ScanDiagnostics } from '../diagnostics.ts'
import type { ScanInput, ScanManifest, SkippedRelease, Unrendered } from '../input.ts'
import { getReleaseKey, isRelease } from '../releases.ts'
import { toUnknownObject } from '../rendered.ts'
import {
  API_SERVER,
  NOT_RENDERED,
  type NotJudgedReason,
  type ScanCoverage,
  type ScanFinding,
  type ScannedObject,
  type ScanPolicy,
} from '../report.ts'
import { getQualifiedKind } from './custom/kinds.ts'
import { findCustomPods } from './custom/templates.ts'
import type { JudgedManifest } from './manifest.ts'
import { identify } from './place.ts'

type Judged = Omit<ScannedObject, 'verdict'>

interface Gap {
  reason: NotJudgedReason
  /** Absent where a finding, an error or another notice says it already. */
  message?: string
}

const NO_RENDER: SkippedRelease = {
  reason: 'no-render',
  message: 'the release is not rendered; scan its repository with --render',
}

/** Counts the workloads that were judged, and reports each that was not. */
export class CoverageCounter {
  readonly #input: ScanInput
  readonly #diagnostics: ScanDiagnostics
  /** The policies that the score is made of. */
  readonly #controls: ReadonlySet<string>
  readonly #reasons = new Map<NotJudgedReason, number>()
  #judged = 0

  constructor(input: ScanInput, policies: readonly ScanPolicy[], diagnostics: ScanDiagnostics) {
    this.#input = input
    this.#diagnostics = diagnostics
    this.#controls = new Set(policies.filter(({ control }) => control).map(({ name }) => name))
  }

  /** Returns the object with what was not judged of it. */
  add(manifest: ScanManifest, object: Judged, judged: JudgedManifest): Judged {
    const sources = this.#listSkippedSources(manifest)
    if (sources.length > 0) return this.#addRelease(object, sources)
    const isCounted = judged.asked
      ? judged.customPods !== undefined || isBuiltInWorkload(manifest.object)
      : hasPods(manifest.object)
    if (!isCounted) return object
    const gap = judged.customPods?.hasOthers
      ? describeOperated(manifest.object)
      : this.#findGap(object, judged)
    if (gap) return this.#addGaps(object, [gap])
    this.#judged++
    return object
  }

  /** Counts a manifest that makes no request. Returns an object for the report if it is an unknown release. */
  addUnsent(manifest: ScanManifest): Judged | undefined {
    if (hasPods(manifest.object)) this.#count('input-error')
    const { object, template, renderedFrom } = manifest
    const identity = identify(manifest, stringAt(object, 'metadata', 'namespace'))
    const bare = { ...identity, template, renderedFrom, findings: [], passed: [], skipped: [] }
    const release = this.#addRelease(bare, this.#listSkippedSources(manifest))
    return release.findings.length > 0 ? release : undefined
  }

  addSkippedKind(manifest: ScanManifest): void {
    if (hasPods(manifest.object) || this.#listSkippedSources(manifest).length > 0)
      this.#count('skipped-kind')
  }

  addUnrendered(unrendered: Unrendered): Judged {
    const { from } = unrendered
    const object = { ...toUnknownObject(unrendered), ...(from.release && { renderedFrom: from }) }
    return this.#addGaps(object, [{ reason: 'not-rendered' }])
  }

  result(): ScanCoverage {
    const reasons = [...this.#reasons]
      .map(([reason, count]) => ({ reason, count }))
      .sort((a, b) => b.count - a.count || (a.reason < b.reason ? -1 : 1))
    const notJudged = reasons.reduce((sum, { count }) => sum + count, 0)
    return { judged: this.#judged, notJudged, reasons }
  }

  #listSkippedSources(manifest: ScanManifest): readonly SkippedRelease[] {
    const needsEntry = isRelease(manifest.object)
    if (!needsEntry && manifest.object.kind !== 'Kustomization') return []
    return this.#input.releases?.get(getReleaseKey(manifest)) ?? (needsEntry ? [NO_RENDER] : [])
  }

  #addRelease(object: Judged, sources: readonly SkippedRelease[]): Judged {
    if (!this.#input.isComplete) return this.#addGaps(object, sources)
    const { place, findings } = object
    const unknown = sources.map(
      ({ message }): ScanFinding => ({
        verdict: 'unknown',
        policy: API_SERVER,
        check: NOT_RENDERED,
        message,
        place,
        fields: [],
      }),
    )
    const gaps = sources.map(({ reason }) => ({ reason }))
    return this.#addGaps({ ...object, findings: [...unknown, ...findings] }, gaps)
  }

  #addGaps(object: Judged, gaps: readonly Gap[]): Judged {
    for (const { reason, message } of gaps) {
      this.#count(reason)
      if (message) this.#diagnostics.notice('not-judged', `not judged: ${message}`, object.place)
    }
    return { ...object, notJudged: gaps.map(({ reason }) => reason) }
  }

  #count(reason: NotJudgedReason): void {
    this.#reasons.set(reason, (this.#reasons.get(reason) ?? 0) + 1)
  }

  #findGap(object: Judged, { customPods, deadEnd, isUnchanged }: JudgedManifest): Gap | undefined {
    const { findings, skipped, namespace } = object
    // That a custom resource itself passes says nothing about its Pods.
    const passed =
      customPods?.passed.filter((each) => object.passed.includes(each)) ?? object.passed
    if (findings.some(isDecided)) return undefined
    const isControl = (policy: string) => this.#controls.has(policy)
    if (passed.length > 0 && (this.#controls.size === 0 || passed.some(isControl))) return undefined
    const excluded = skipped.filter(({ leftOutBy }) => leftOutBy === 'namespace')
    // A pass of another policy must not hide that the score leaves the workload out.
    if (passed.length > 0 && !excluded.some(({ policy }) => isControl(policy))) return undefined
    if (findings.some(({ verdict }) => verdict === 'unknown')) return { reason: 'undecided' }
    if (skipped.some(({ leftOutBy }) => leftOutBy === 'exception'))
      return { reason: 'exempt', message: 'a PolicyException exempts the workload' }
    if (excluded.length > 0) {
      const message = `the ${passed.length > 0 ? 'controls' : 'policies'} leave out namespace ${namespace}, as they do in a cluster`
      return { reason: 'excluded-namespace', message }
    }
    if (deadEnd || isUnchanged) return { reason: 'no-pods' }
    const message =
      this.#input.hasControllers === false
        ? 'no policy applies to the workload, and --no-controllers leaves out its Pods'
        : 'no policy applies to the workload or its Pods'
    return { reason: 'no-policy', message }
  }
}

/** The API server's warnings, such as one about a deprecated field, are no verdict. */
function isDecided({ verdict, policy }: ScanFinding): boolean {
  return verdict === 'fail' || (verdict === 'warn' && policy !== API_SERVER)
}

function isBuiltInWorkload(object: JsonObject): boolean {
  return (object.kind === 'Pod' && object.apiVersion === 'v1') || isWorkload(object)
}

function hasPods(object: JsonObject): boolean {
  return isBuiltInWorkload(object) || findCustomPods(object) !== undefined
}

function describeOperated(object: JsonObject): Gap {
  const kind = getQualifiedKind(object)
  const message = fieldAt(object, 'spec', 'workloadRef')
    ? `the Pods of this ${kind} come from its workloadRef`
    : `an operator writes the Pods of this ${kind}`
  return { reason: 'operator', message }
}
