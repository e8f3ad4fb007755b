import { stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { isWorkload } from '../../apiserver/input/controllers.ts'
import { WRITE_BASELINE } from '../advice.ts'
import type { ScanDiagnostics } from '../diagnostics.ts'
import type { ScanInput, ScanManifest, SkippedRelease, Unrendered } from '../input.ts'
import { formatObject } from '../names.ts'
import { findOtherInstaller } from '../other-installers.ts'
import { getReleaseKey, isFluxKustomization, isRelease } from '../releases.ts'
import { placeInFile, toUnknownObject } from '../rendered.ts'
import {
  API_SERVER,
  NOT_RENDERED,
  type NotJudgedReason,
  type ScanCoverage,
  type ScanFinding,
  type ScanPolicy,
} from '../report.ts'
import { toEntry } from '../suppressions/baseline.ts'
import type { KnownGaps } from '../suppressions/gaps.ts'
import { BY_BASELINE } from '../suppressions/source.ts'
import { findCustomPods } from './custom/templates.ts'
import {
  describeOperated,
  findGap,
  type Gap,
  isDecided,
  type Judged,
  listUncoveredImages,
} from './gaps.ts'
import type { JudgedManifest } from './manifest.ts'
import { identify } from './place.ts'

/**
 * The `source` of a gap in a release that did render. It is distinct, so that a baseline which
 * accepts this gap does not also accept a failure to render the release.
 */
const PART_OF_OUTPUT = 'part of its output'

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
  readonly #known: KnownGaps | undefined
  #judged = 0

  constructor(
    input: ScanInput,
    policies: readonly ScanPolicy[],
    diagnostics: ScanDiagnostics,
    known: KnownGaps | undefined,
  ) {
    this.#known = known
    this.#input = input
    this.#diagnostics = diagnostics
    this.#controls = new Set(policies.filter(({ control }) => control).map(({ name }) => name))
  }

  /** Returns the object with what was not judged of it. */
  add(manifest: ScanManifest, object: Judged, judged: JudgedManifest): Judged {
    const sources = this.#listSkippedSources(manifest)
    if (sources.length > 0) return this.#addUnvalidated(this.#addRelease(object, sources), judged)
    const isCounted = judged.asked
      ? judged.customPods !== undefined || isBuiltInWorkload(manifest.object)
      : hasPods(manifest.object)
    if (!isCounted) return this.#addUnvalidated(object, judged)
    const gap = judged.customPods?.hasOthers
      ? describeOperated(manifest.object)
      : findGap(object, judged, this.#controls, this.#input)
    const gaps = [...(gap ? [gap] : []), ...listUncoveredImages(judged, manifest)]
    if (gaps.length === 0) this.#judged++
    const counted = gaps.length === 0 ? object : this.#addGaps(object, gaps, 1)
    if (judged.isUnchanged) this.#known?.keep(object)
    return counted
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

  /**
   * Returns one report object in place of all the objects that a tool would render from the file.
   */
  addSkippedFile(file: string, skipped: SkippedRelease): Judged {
    const identity = { apiVersion: '', kind: 'File', name: file, namespace: '' }
    const bare = { ...identity, place: placeInFile(file), findings: [], passed: [], skipped: [] }
    return this.#addRelease(bare, [skipped])
  }

  addUnrendered(unrendered: Unrendered): Judged {
    const { from } = unrendered
    const { findings, ...bare } = toUnknownObject(unrendered)
    const object = { ...bare, findings: [], ...(from.release && { renderedFrom: from }) }
    const hasOutput = this.#input.files.some(({ rendered }) => rendered?.from.name === from.name)
    const isForBaseline = this.#input.isForBaseline || this.#known
    const listed = isForBaseline ? unrendered.listSources?.() : undefined
    const gaps = (listed ?? [hasOutput ? PART_OF_OUTPUT : '']).map(
      (source, at): Gap => ({
        reason: 'not-rendered',
        source,
        finding: at === 0 ? findings[0] : undefined,
      }),
    )
    return this.#addGaps(object, gaps, 1)
  }

  result(): ScanCoverage {
    const reasons = [...this.#reasons]
      .map(([reason, count]) => ({ reason, count }))
      .sort((a, b) => b.count - a.count || (a.reason < b.reason ? -1 : 1))
    const notJudged = reasons.reduce((sum, { count }) => sum + count, 0)
    const { unlistedHosts = [] } = this.#input
    const hosts = unlistedHosts.length > 0 && { unlistedHosts }
    return { judged: this.#judged, notJudged, reasons, ...hosts }
  }

  #listSkippedSources(manifest: ScanManifest): readonly SkippedRelease[] {
    const { object } = manifest
    if (isRelease(object) || isFluxKustomization(object))
      return this.#input.releases?.get(getReleaseKey(manifest)) ?? [NO_RENDER]
    const other = findOtherInstaller(object)
    return other ? [other] : []
  }

  #addRelease(object: Judged, sources: readonly SkippedRelease[]): Judged {
    if (!this.#input.isComplete) return this.#addGaps(object, sources)
    const { place } = object
    const unknown = { verdict: 'unknown', policy: API_SERVER, check: NOT_RENDERED } as const
    const gaps = sources.map(({ message, ...gap }) => {
      return { ...gap, finding: { ...unknown, message, place, fields: [] } }
    })
    return this.#addGaps(object, gaps)
  }

  /**
   * Records undecided API server validation, as of an encrypted Secret, as a gap that a baseline
   * can accept. Comments and exceptions cannot suppress it. The policies are still evaluated.
   */
  #addUnvalidated(object: Judged, { asked }: JudgedManifest): Judged {
    if (!object.findings.some(isUndecidedValidation)) return object
    if (asked === undefined && !object.findings.some(isDecided)) return object
    const gaps = [...(object.gaps ?? [])]
    const findings = object.findings.map((finding) => {
      if (!isUndecidedValidation(finding)) return finding
      const source = toEntry(finding).fields.join(', ') || undefined
      const gap = { reason: 'undecided', source } as const
      gaps.push(gap)
      return this.#known?.take(object, gap) ? { ...finding, waiver: BY_BASELINE } : finding
    })
    return { ...object, findings, gaps }
  }

  /**
   * Adds gaps to an object, and counts the first `workloads` of them as workloads that were not
   * judged. A release counts once for each source, and a workload once, under its first gap.
   */
  #addGaps(object: Judged, all: readonly Gap[], workloads = all.length): Judged {
    const notJudged = all.slice(0, workloads).map(({ reason }) => reason)
    for (const reason of notJudged) this.#count(reason)
    const unknown = all.flatMap((gap) => {
      const isAccepted = this.#report(object, gap)
      const { finding } = gap
      return finding ? [isAccepted ? { ...finding, waiver: BY_BASELINE } : finding] : []
    })
    if (all.some(({ isSettled }) => isSettled)) this.#known?.keep(object)
    const gaps = all
      .filter(({ isSettled }) => !isSettled)
      .map(({ reason, source }) => ({ reason, ...(source && { source }) }))
    const findings = [...unknown, ...object.findings]
    return { ...object, findings, notJudged, ...(gaps.length > 0 && { gaps }) }
  }

  /** Adds the notice for a gap. Returns true if the baseline lists the gap. */
  #report(object: Judged, { reason, source, message, isSettled }: Gap): boolean {
    const isListed = isSettled
      ? undefined
      : this.#known?.take(object, { reason, source: source || undefined })
    if (isListed === false) {
      const subject = formatObject(object) + describeOverlay(object)
      const text = `${subject} is not judged, and the baseline does not list this gap (${[reason, source].filter(Boolean).join(': ')})${message ? `: ${message}` : ''}. To accept the gap, run the scan with ${WRITE_BASELINE}`
      this.#diagnostics.notice('not-in-baseline', text, object.place)
    } else if (message)
      this.#diagnostics.notice('not-judged', `not judged: ${message}`, object.place)
    return isListed === true
  }

  #count(reason: NotJudgedReason): void {
    this.#reasons.set(reason, (this.#reasons.get(reason) ?? 0) + 1)
  }
}

function isUndecidedValidation({ verdict, policy, check }: ScanFinding): boolean {
  return verdict === 'unknown' && policy === API_SERVER && check === 'validation'
}

function describeOverlay({ name, renderedFrom }: Judged): string {
  return renderedFrom && renderedFrom.name !== name ? ` of ${renderedFrom.name}` : ''
}

function isBuiltInWorkload(object: JsonObject): boolean {
  return (object.kind === 'Pod' && object.apiVersion === 'v1') || isWorkload(object)
}

function hasPods(object: JsonObject): boolean {
  return isBuiltInWorkload(object) || findCustomPods(object) !== undefined
}

/** True for a workload, and for an object that installs other objects, such as a HelmRelease. */
export function leadsToPods(object: JsonObject): boolean {
  const installs = isRelease(object) || isFluxKustomization(object) || findOtherInstaller(object)
  return Boolean(installs) || hasPods(object)
}
