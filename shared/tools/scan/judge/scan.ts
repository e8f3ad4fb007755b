import { stringAt } from '../../../json/fields.ts'
import { StoredCharges } from '../../apiserver/input/quota-charges.ts'
import { isUnsupportedPolicy } from '../../apiserver/unsupported-policies.ts'
import { getApply } from '../cluster/gather.ts'
import { getKind, isOfKinds, isRule } from '../cluster/kinds.ts'
import { loadCluster, type ScanCluster } from '../cluster/load.ts'
import { reportUnsupported } from '../cluster/unsupported.ts'
import { ScanDiagnostics } from '../diagnostics.ts'
import type { ScanInput, ScanManifest } from '../input.ts'
import type { ScanPorts, UnplacedFinding } from '../ports.ts'
import { readManifests } from '../read/manifests.ts'
import { listSourceNames } from '../rendered.ts'
import type { ScanFinding, ScanReport } from '../report.ts'
import { loadSuppressions, type Suppressions } from '../suppressions/load.ts'
import { Applies, type Apply } from './applies.ts'
import { CoverageCounter } from './coverage.ts'
import { createMask, maskSkip } from './mask.ts'
import { identify, placeFindings } from './place.ts'
import { ScanClient } from './requests.ts'
import { buildReport } from './result.ts'
import type { ScanRequest, ServedRequest } from './server.ts'
import { ScanTally } from './tally.ts'
import { withoutUnknownFields, withRefusals } from './unknown-fields.ts'

/** How many objects are checked concurrently: enough to hide latency, too few to be throttled. */
const OBJECTS_AT_ONCE = 8

/** It would otherwise pass as a custom resource, and so would the files that it changes. */
const UNBUILT_KUSTOMIZATION =
  'a kustomization is not a manifest: scan its folder with --render, or the output of kustomize build'

/** Checks every manifest of the files. Bad input is part of the report, and is never thrown. */
export async function scanFiles(input: ScanInput, ports: ScanPorts): Promise<ScanReport> {
  const { now } = ports
  const diagnostics = new ScanDiagnostics(input.adviseOnStray)
  diagnostics.take(input)
  const cluster = await loadCluster(input, ports, diagnostics)
  const suppressions = await getSuppressions(input, cluster, now)
  const client = new ScanClient(input, cluster, diagnostics)
  const stored = new StoredCharges(cluster.chain.cluster, () => [
    ...cluster.stored,
    ...client.listOld(),
  ])
  const isForBaseline = input.isForBaseline === true || input.baseline !== undefined
  const applies = new Applies(cluster, stored, diagnostics, {
    now,
    hasControllers: input.hasControllers !== false,
    isForBaseline,
  })
  const tally = new ScanTally(cluster.policies)
  const coverage = new CoverageCounter(input, cluster.policies, diagnostics, suppressions.gaps)
  const waiting: Waiting[] = []
  const judgeWaiting = () => judgeAll(waiting.splice(0), suppressions, tally, coverage, diagnostics)
  for (const { files, applyName, ...found } of getManifests(input, coverage, diagnostics)) {
    const apply = await applies.get(applyName)
    client.useCatalog(apply.catalog)
    await ports.progress?.({ objects: tally.size, files })
    if (passesOverPolicy(found.manifest, apply, input, diagnostics)) continue
    const requests = await toRequests(found, apply, cluster, client)
    if (requests === undefined) {
      await judgeWaiting()
      const release = coverage.addUnsent(found.manifest)
      if (release) tally.add(release)
      continue
    }
    // Quota adds up in order, and depends on the verdict, so such an object is judged by itself.
    if (apply.server.ledger.hasQuota(requests.likely.sent.namespace)) await judgeWaiting()
    const submitted = await submit(found.manifest, requests, apply, async () => {
      const object = isForBaseline && withoutUnknownFields(found.manifest, requests.likely, apply)
      if (!object) return undefined
      return toRequests(
        { ...found, manifest: { ...found.manifest, object } },
        apply,
        cluster,
        client,
      )
    })
    waiting.push(submitted)
    if (!cluster.kyverno || submitted.close || waiting.length === OBJECTS_AT_ONCE)
      await judgeWaiting()
  }
  await judgeWaiting()
  for (const each of input.unrendered ?? []) tally.add(coverage.addUnrendered(each))
  for (const [file, skipped] of input.skippedFiles ?? [])
    tally.add(coverage.addSkippedFile(file, skipped))
  client.finish()
  cluster.assumedKinds.report(diagnostics)
  diagnostics.take(suppressions.finish())
  return buildReport(input, cluster, tally, coverage, diagnostics)
}

/** Reports a policy that Countersign does not run. With its CRD it is also a manifest, which other policies may be about. */
function passesOverPolicy(
  { input, object }: ScanManifest,
  { catalog }: Apply,
  { isStrict }: ScanInput,
  diagnostics: ScanDiagnostics,
): boolean {
  if (!isUnsupportedPolicy(input)) return false
  reportUnsupported(input, isStrict === true, diagnostics)
  return !catalog.resourceOf(stringAt(object, 'apiVersion'), getKind(input))
}

interface Requests {
  likely: ScanRequest
  /** Without its CRD, a custom resource has one for each other plural and scope that it may have. */
  others: readonly ScanRequest[]
}

/** Undefined if the manifest makes no request, which the client has then reported. */
async function toRequests(
  { manifest, isFromHelm }: { manifest: ScanManifest; isFromHelm: boolean },
  { catalog }: Apply,
  { assumedKinds }: ScanCluster,
  client: ScanClient,
): Promise<Requests | undefined> {
  const [assumed, ...rest] = await assumedKinds.guessCatalogs(manifest.object, catalog)
  const likely = client.requestOf(manifest, isFromHelm, assumed)
  if (likely === undefined) return undefined
  const others = rest.flatMap((each) => client.requestOf(manifest, isFromHelm, each) ?? [])
  return { likely, others }
}

/**
 * Sends the requests to the API server model, and stores the object of the likely request. If that
 * request never reaches the policies, `retry` may return other requests to evaluate instead.
 */
async function submit(
  manifest: ScanManifest,
  requests: Requests,
  apply: Apply,
  retry?: () => Promise<Requests | undefined>,
): Promise<Waiting> {
  const { server, charges } = apply
  const close = charges.open(requests.likely)
  const served = await server.serve(requests.likely)
  const mended = served.seen === undefined && (await retry?.())
  if (mended) {
    close?.(true)
    return { ...(await submit(manifest, mended, apply)), refusals: served.findings }
  }
  const alternatives: ServedRequest[] = []
  for (const each of requests.others) alternatives.push(await server.serve(each))
  server.keep(served)
  return { manifest, served, alternatives, apply, close, refusals: [] }
}

interface Waiting {
  manifest: ScanManifest
  served: ServedRequest
  apply: Apply
  /** Settles its use of quota. */
  close: ((isDenied: boolean) => void) | undefined
  alternatives: readonly ServedRequest[]
  /** The API server's findings about the manifest as written, if it is judged without some fields. */
  refusals: readonly UnplacedFinding[]
}

/** Checks run concurrently, because images may need a registry, but are counted in input order. */
async function judgeAll(
  waiting: readonly Waiting[],
  suppressions: Suppressions,
  tally: ScanTally,
  coverage: CoverageCounter,
  diagnostics: ScanDiagnostics,
): Promise<void> {
  const judged = await Promise.all(
    waiting.map(
      async (each) => [each, await each.apply.judge.judge(each.served, each.alternatives)] as const,
    ),
  )
  for (const [{ manifest, apply, served, close, refusals }, result] of judged) {
    const { verdicts, asked, deadEnd, assumptions = [] } = result
    const mask =
      manifest.object.kind === 'Secret'
        ? createMask([manifest.object, served.sent.stored], apply.mask)
        : apply.mask
    for (const text of assumptions) diagnostics.notice('assumed', text)
    for (const note of verdicts.notes) diagnostics.notice('info', mask(note), manifest.locate([]))
    if (deadEnd) diagnostics.notice('info', deadEnd.message, manifest.locate(deadEnd.path))
    if (asked === undefined || deadEnd) tally.unseen++
    const object = identify(manifest, served.sent.namespace ?? '')
    const all = withRefusals(verdicts.findings, refusals)
    const placed = placeFindings(all, manifest, mask)
    const { passed, skipped } = verdicts.others
    const sure = applyDoubt(manifest, placed, passed)
    const findings = suppressions.apply(manifest, object, sure.findings, asked)
    // Whoever suppresses a failure means to run the object, so the others must leave it room.
    close?.(findings.some(({ verdict, waiver }) => verdict === 'fail' && !waiver))
    const scanned = {
      findings,
      ...object,
      template: manifest.template,
      renderedFrom: manifest.renderedFrom,
      passed: sure.passed,
      skipped: skipped.map((each) => maskSkip(each, mask)),
    }
    tally.add(coverage.add(manifest, scanned, result))
  }
}

/** Yields the manifests to check, each with the number of finished files. */
function* getManifests(input: ScanInput, coverage: CoverageCounter, diagnostics: ScanDiagnostics) {
  const skipped = new Map<string, number>()
  for (const [files, file] of input.files.entries()) {
    const isFromHelm = /^# Source: /m.test(file.text)
    for (const each of readManifests(file)) {
      if (!('object' in each)) diagnostics.addReadError(each)
      else if (isOfKinds(each.input, input.skipKinds)) {
        coverage.addSkippedKind(each)
        skipped.set(getKind(each.input), (skipped.get(getKind(each.input)) ?? 0) + 1)
      } else if (stringAt(each.object, 'apiVersion').startsWith('kustomize.config.k8s.io/'))
        diagnostics.addError(UNBUILT_KUSTOMIZATION, each.locate([]))
      else if (!isRule(each.input))
        yield { manifest: each, files, isFromHelm, applyName: getApply(file) }
    }
  }
  for (const [kind, count] of skipped)
    diagnostics.notice('info', `--skip-kind leaves out ${count} of kind ${kind}`)
}

function getSuppressions(
  { baseline, files, unrendered = [], namespace, skipKinds, skippedFiles }: ScanInput,
  cluster: ScanCluster,
  now: number,
): Promise<Suppressions> {
  const applied = new Set(cluster.policies.map(({ name }) => name))
  return loadSuppressions({
    exceptions: cluster.exceptions,
    baseline,
    policies: cluster.knownPolicies,
    isApplied: (policy) => applied.has(policy),
    isJudged: (object) => !isOfKinds({ object }, skipKinds),
    files: [...listSourceNames(files), ...(skippedFiles?.keys() ?? [])],
    renderings: [...files.flatMap(({ rendered }) => rendered ?? []), ...unrendered].map(
      ({ from }) => from,
    ),
    namespace,
    now,
    minor: cluster.chain.cluster.minor,
  })
}

/** Makes the verdicts unknown that values of a release, which only the cluster has, may change. */
function applyDoubt(
  { unknownValues, locate }: ScanManifest,
  findings: ScanFinding[],
  passed: string[],
): { findings: ScanFinding[]; passed: string[] } {
  if (unknownValues?.doubt === undefined) return { findings, passed }
  const { reason, isCertain, keepsPasses } = unknownValues.doubt
  const revised = findings.map((finding): ScanFinding => {
    const { verdict, fields, message, plainMessage } = finding
    const holds = fields.some(({ path, isAbsent }) => !isAbsent && isCertain(path))
    if (verdict !== 'fail' || holds) return finding
    const start = `${reason}. As rendered: `
    const plain = plainMessage && { plainMessage: start + plainMessage }
    return { ...finding, verdict: 'unknown', message: start + message, ...plain }
  })
  if (keepsPasses) return { findings: revised, passed }
  const unknown = { verdict: 'unknown', check: 'values', message: reason, fields: [] } as const
  const open = passed.map((policy) => ({ ...unknown, policy, place: locate([]) }))
  return { findings: [...revised, ...open], passed: [] }
}
