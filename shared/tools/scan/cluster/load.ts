import { getName, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { isMutatingKind, isValidatingKind } from '../../../policy/types.ts'
import { parseGroupVersion } from '../../apiserver/api-version.ts'
import { placed } from '../../apiserver/input/cluster.ts'
import { isKyvernoDocument } from '../../apiserver/input/objects.ts'
import { loadUsable } from '../../apiserver/server/load.ts'
import type { InputObject } from '../../apiserver/source.ts'
import type { AdmissionChain } from '../../apiserver/types.ts'
import { isUnsupportedPolicy } from '../../apiserver/unsupported-policies.ts'
import { toPlural } from '../../plural.ts'
import { describePolicy } from '../describe.ts'
import type { ScanDiagnostics } from '../diagnostics.ts'
import type { ScanInput } from '../input.ts'
import type { KyvernoJudge, PolicyChoice, ScanPorts } from '../ports.ts'
import { type FluxSubstitution, findSubstitution } from '../read/flux.ts'
import { fillPlaceholders } from '../read/placeholders.ts'
import type { ScanPolicy } from '../report.ts'
import { AssumedKinds } from './assumed-kinds.ts'
import { applyPolicies } from './bindings.ts'
import { reportCaveats } from './caveats.ts'
import { createDefinition } from './custom-kinds.ts'
import { createSentTest, gatherCluster, getParamKinds } from './gather.ts'
import { type GivenObject, isLive } from './given.ts'
import {
  DEFINITION,
  getGroup,
  getKind,
  isAdmissionRule,
  isCustomGroup,
  isOfKinds,
  isRule,
  POLICY,
  RBAC_KINDS,
  WEBHOOK_KINDS,
} from './kinds.ts'
import { withoutNameConflicts } from './name-conflicts.ts'
import { reportStaticNames } from './static-names.ts'
import { reportUnsupported } from './unsupported.ts'
import { ClusterViews, checkFields } from './views.ts'

/** The cluster that the input of a scan describes. */
export interface ScanCluster {
  /** What all applies have in common. */
  chain: AdmissionChain
  views: ClusterViews
  /** The objects that `policies` gives, which are there before any apply. */
  stored: readonly JsonObject[]
  assumedKinds: AssumedKinds
  flux: FluxSubstitution | undefined
  kyverno: KyvernoJudge | undefined
  exceptions: readonly InputObject[]
  /** The policies that are evaluated. */
  policies: readonly ScanPolicy[]
  /** All policies, including excluded and broken ones. */
  knownPolicies: readonly ScanPolicy[]
  libraryPolicies: ReadonlySet<string>
  /** The objects of a dump, which a manifest of the same name updates. */
  live: readonly InputObject[]
  /** Scanned files that hold something which admission reads. */
  sourceFiles: ReadonlySet<string | undefined>
}

/** Builds the cluster from the usable objects, and reports the others as errors. */
export async function loadCluster(
  input: ScanInput,
  ports: ScanPorts,
  diagnostics: ScanDiagnostics,
): Promise<ScanCluster> {
  const { minor, isComplete, namespace } = input
  const flux = findSubstitution(input.files)
  const given = withoutPlaceholders(gatherCluster(input, diagnostics), flux, input)
  checkKinds(given, input, diagnostics)
  const documents = given.filter(
    (each) => isKyvernoDocument(each) && !isSkippedKind(each, input, diagnostics),
  )
  const admissionPolicies = given.filter(isPolicy).map(describePolicy)
  const takenNames = admissionPolicies.map(({ name }) => name)
  const kyverno = await getKyvernoJudge(documents, ports, namespace, {
    takenNames,
    isChosen: (policy) => isChosen(policy, input),
    isSkipped: (policy) => isNamed(policy, input.skip ?? []),
  })
  diagnostics.take(kyverno ?? {})
  const knownPolicies = [...admissionPolicies, ...(kyverno?.policies ?? [])]
  const chosen = new Map(
    choosePolicies(knownPolicies, input, diagnostics).map((each) => [each.name, each]),
  )
  const standIns = assumeDefinitions(given, diagnostics)
  const isNamesake = createNamesakeTest([...given, ...standIns])
  const held = given.filter((each) =>
    isPolicy(each)
      ? chosen.has(getName(each.object))
      : isHeld(each, input) && !isNamesake(each) && !isOrphan(each, given, input, diagnostics),
  )
  const resolved = withoutNameConflicts(held, input, diagnostics)
  // A CRD that differs between applies is missing for the others, but shared params need one.
  const inConflict = new Set(resolved.conflicts.map(({ differing }) => getName(differing.object)))
  const defined = given.filter(
    (each) => getKind(each) !== DEFINITION || !inConflict.has(getName(each.object)),
  )
  const objects = [...resolved.shared, ...assumeDefinitions(defined, diagnostics)]
  const isSent = createSentTest(given, input)
  const { chain, entries, errors } = await loadUsable({ objects, minor, isComplete }, isSent)
  diagnostics.take({ errors })
  for (const each of entries) checkFields(each, diagnostics)
  reportCaveats(given, chain.cluster.minor, diagnostics)
  if (input.operation !== 'DELETE') reportStaticNames(given, chain.cluster, diagnostics)
  const applied = applyPolicies({ usable: entries, given }, chain.cluster, diagnostics)
  const judging = new Set(
    [...applied.map(({ policy }) => policy), ...(kyverno?.policies ?? [])].map(({ name }) => name),
  )
  const libraryFiles = new Set(input.libraries?.map(({ name }) => name))
  const fromLibraries = knownPolicies.filter(({ place }) => libraryFiles.has(place?.file ?? ''))
  return {
    chain,
    flux,
    assumedKinds: new AssumedKinds(chain.cluster, given.filter(isRule)),
    views: new ClusterViews({ chain, entries, applied, given }, resolved, input, diagnostics),
    stored: given
      .filter(({ from }) => from === 'policies')
      .map(({ object }) => placed(object, namespace)),
    kyverno,
    exceptions: documents.filter((each) => getKind(each) === 'PolicyException'),
    policies: [...chosen.values()].filter(({ name }) => judging.has(name)),
    knownPolicies,
    live: given.filter(isLive),
    sourceFiles: new Set(held.filter(isSource).map(({ locate }) => locate?.('').file)),
    libraryPolicies: new Set(fromLibraries.map(({ name }) => name)),
  }
}

/**
 * Makes encrypted objects decodable. A scanned object whose name, labels or spec are not known yet
 * counts as not given, so that what depends on it is unknown.
 */
function withoutPlaceholders(
  given: readonly GivenObject[],
  flux: FluxSubstitution | undefined,
  { isComplete }: ScanInput,
): GivenObject[] {
  return given.flatMap((each) => {
    if (isRule(each) || getKind(each) === DEFINITION) return [each]
    const { object, placeholders } = fillPlaceholders(each.object, { flux })
    const isOpen = each.from === 'files' && placeholders.some(({ isValidated }) => isValidated)
    return isOpen && !isComplete ? [] : [{ ...each, object }]
  })
}

/** Reports what was given as a policy but cannot be run. The scan reports the scanned files. */
function checkKinds(
  given: readonly GivenObject[],
  { skipKinds, mixedFiles = [], isStrict = false }: ScanInput,
  diagnostics: ScanDiagnostics,
): void {
  for (const each of given.filter((each) => each.from !== 'files' && isUnsupportedPolicy(each))) {
    const isExpected = mixedFiles.includes(each.locate?.('kind').file ?? '') && !isStrict
    reportUnsupported(each, !isExpected && !isOfKinds(each, skipKinds), diagnostics)
  }
}

/** Detects and reports a ValidatingPolicy or MutatingPolicy that `skipKinds` leaves out. */
function isSkippedKind(each: GivenObject, input: ScanInput, diagnostics: ScanDiagnostics): boolean {
  const kind = getKind(each)
  if (!(isValidatingKind(kind) || isMutatingKind(kind)) || !isOfKinds(each, input.skipKinds))
    return false
  diagnostics.notice('info', `no ${kind} is evaluated, because of --skip-kind`)
  return true
}

async function getKyvernoJudge(
  documents: readonly InputObject[],
  { kyverno, now }: ScanPorts,
  namespace: string | undefined,
  choice: PolicyChoice,
) {
  if (kyverno !== undefined) return kyverno(documents, namespace, choice)
  if (documents.length === 0) return undefined
  const { createOfflineJudge } = await import('../kyverno/offline.ts')
  return createOfflineJudge(documents, now, namespace, choice)
}

function isPolicy(input: InputObject): boolean {
  return getKind(input) === POLICY && isAdmissionRule(input)
}

function isSource(each: GivenObject): boolean {
  return each.from === 'files' && !['ServiceAccount', ...RBAC_KINDS].includes(getKind(each))
}

/** Detects and reports a binding whose policy is missing. */
function isOrphan(
  each: GivenObject,
  given: readonly GivenObject[],
  { isComplete }: ScanInput,
  diagnostics: ScanDiagnostics,
): boolean {
  const name = stringAt(each.object, 'spec', 'policyName')
  const isItsPolicy = (other: GivenObject) =>
    getName(other.object) === name && `${getKind(other)}Binding` === getKind(each)
  if (isComplete || name === '' || !isAdmissionRule(each) || given.some(isItsPolicy)) return false
  const message = `binding ${getName(each.object)} names the policy ${JSON.stringify(name)}, which was not given`
  diagnostics.addError(message, each.locate?.('spec.policyName'))
  return true
}

function isWebhook(input: InputObject): boolean {
  return WEBHOOK_KINDS.includes(getKind(input))
}

function isHeld(each: GivenObject, { skipKinds }: ScanInput): boolean {
  if (isKyvernoDocument(each) || isWebhook(each)) return false
  if (isAdmissionRule(each)) return true
  if (each.from !== 'files' && isUnsupportedPolicy(each)) return false
  if (isCustomGroup(getGroup(each)) && isOfKinds(each, skipKinds)) return false
  return each.from !== 'files' || getName(each.object) !== ''
}

/**
 * Returns a test for custom resources that have no CRD in the input and must be kept out of the
 * simulated cluster. Some are picked up from the scanned files only because their kind has a
 * built-in name, such as Talos' ServiceAccount. Others are Flux sources, which are given only for
 * rendering.
 */
function createNamesakeTest(all: readonly InputObject[]): (each: GivenObject) => boolean {
  const defined = new Set(
    all
      .filter((each) => getKind(each) === DEFINITION)
      .map(
        ({ object: { spec } }) => `${stringAt(spec, 'names', 'kind')}.${stringAt(spec, 'group')}`,
      ),
  )
  return (each) =>
    (each.from === 'files' || getGroup(each) === 'source.toolkit.fluxcd.io') &&
    isCustomGroup(getGroup(each)) &&
    !defined.has(`${getKind(each)}.${getGroup(each)}`)
}

/** The policies that `only` and `skip` leave. A misspelled name is an error. */
function choosePolicies(
  policies: readonly ScanPolicy[],
  input: ScanInput,
  diagnostics: ScanDiagnostics,
): ScanPolicy[] {
  const { only = [], skip = [] } = input
  for (const name of [...only, ...skip]) {
    if (policies.some((each) => isNamed(each, [name]))) continue
    diagnostics.addError(`no policy has the name or the control id ${JSON.stringify(name)}`)
  }
  const chosen = policies.filter((each) => isChosen(each, input))
  const left = policies.length - chosen.length
  if (left > 0)
    diagnostics.notice('info', `--only and --skip leave out ${left} of ${policies.length} policies`)
  return chosen
}

function isChosen(policy: ScanPolicy, { only = [], skip = [] }: ScanInput): boolean {
  return (only.length === 0 || isNamed(policy, only)) && !isNamed(policy, skip)
}

function isNamed({ name, control }: ScanPolicy, names: readonly string[]): boolean {
  return names.some((each) => each === name || each.toLowerCase() === control?.toLowerCase())
}

/** Stand-ins for the CRDs of params that were given without one, as libraries often are. */
function assumeDefinitions(
  given: readonly InputObject[],
  diagnostics: ScanDiagnostics,
): InputObject[] {
  const definitions = given.filter((each) => getKind(each) === DEFINITION)
  const known = definitions.length
  for (const { apiVersion, kind } of getParamKinds(given.filter(isAdmissionRule))) {
    const { group, version } = parseGroupVersion(apiVersion)
    const defines = ({ object: { spec } }: InputObject) =>
      stringAt(spec, 'group') === group && stringAt(spec, 'names', 'kind') === kind
    if (!isCustomGroup(group) || definitions.some(defines)) continue
    const params = given.filter(
      ({ object }) => object.apiVersion === apiVersion && object.kind === kind,
    )
    if (params.length === 0) continue
    const isNamespaced = params.some(
      ({ object }) => stringAt(object, 'metadata', 'namespace') !== '',
    )
    const scope = isNamespaced ? 'Namespaced' : 'Cluster'
    const guessed = { group, kind, plural: toPlural(kind), scope, versions: [version] }
    definitions.push({ object: createDefinition(guessed) })
    diagnostics.notice(
      'assumed',
      `the params of kind ${kind} have the scope ${scope} and are stored as written; give their CustomResourceDefinition to be sure`,
    )
  }
  return definitions.slice(known)
}
