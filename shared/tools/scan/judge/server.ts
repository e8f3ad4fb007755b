import { getName, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { createScriptedClient } from '../../apiserver/answers/scripted.ts'
import type { Catalog } from '../../apiserver/catalog.ts'
import type { ClusterState, RequestAttributes } from '../../apiserver/context.ts'
import { fixedRandom } from '../../apiserver/generated.ts'
import { mergeObjectList } from '../../apiserver/input/cluster.ts'
import { splitFieldPath } from '../../apiserver/input/objects.ts'
import type { QuotaLedger } from '../../apiserver/input/quota-ledger.ts'
import { NAMESPACES } from '../../apiserver/match.ts'
import {
  getStorageKey,
  namespaceAssumption,
  SYSTEM_NAMESPACES,
} from '../../apiserver/server/cluster.ts'
import { type GroupResource, resourceText } from '../../apiserver/status.ts'
import type {
  AdmissionChain,
  ChainObserver,
  ChainRequest,
  ChainResult,
} from '../../apiserver/types.ts'
import type { ClusterView } from '../cluster/views.ts'
import type { ScanDiagnostics } from '../diagnostics.ts'
import { formatField } from '../names.ts'
import type {
  JudgedRequest,
  KyvernoJudge,
  PolicyJudgement,
  ScanMutation,
  UnplacedFinding,
} from '../ports.ts'
import type { Placeholder } from '../read/placeholders.ts'
import {
  createFinding,
  createTrackingContext,
  describeAssumption,
  SERVER_LABEL,
} from './context.ts'
import { withWatches } from './guesses.ts'
import type { Placeholders } from './placeholders.ts'
import type { GuessedFields } from './watch.ts'

/** A request, and how much of it the input has given. */
export interface ScanRequest {
  sent: ChainRequest
  /** The manifest as a new object, if it is unknown which stored fields its UPDATE removes. */
  afresh?: ChainRequest | undefined
  /** Why the controller's way of applying fails, even if the object is valid. */
  refusals?: readonly UnplacedFinding[] | undefined
  /** For a custom resource without a CRD: the cluster's catalog with a guessed one. */
  assumed?: Catalog | undefined
  /** The manifest, with stand-ins for its placeholders. */
  written: JsonObject
  placeholders?: Placeholders | undefined
  /** The images of a Pod that only the cluster knows. */
  unknownImages?: readonly GuessedFields[] | undefined
  /** True for a Pod to which an operator may add what validation asks for. */
  isCompleted?: boolean | undefined
  isUserKnown: boolean
  /** False for an UPDATE in which the manifest stands in for the stored object. */
  isOldKnown: boolean
}

/** A request as it is just before the validating policies run. */
export interface ServedRequest extends ScanRequest {
  /** Undefined if the request never reaches the policies. */
  seen: RequestAttributes | undefined
  findings: UnplacedFinding[]
  /** The images whose digests admission has added to the workload that this object is made from. */
  addedImages?: readonly string[] | undefined
  /** The results of the MutatingPolicies. */
  mutations: PolicyJudgement[]
  /** The request did not reach the policies because it is not known what mutation makes of it. */
  isMutationUnknown?: true
  /** The request did not reach the policies because it needs what only a newer Kubernetes has. */
  isNotModelled?: true
}

/** The API server's own part in a scan: decoding, defaults, mutation, validation, in-tree plugins. */
export class ScanServer {
  /** What the apply has used of the quotas so far. */
  readonly ledger: QuotaLedger
  readonly #view: ClusterView
  readonly #chain: AdmissionChain
  readonly #now: number
  readonly #diagnostics: ScanDiagnostics
  readonly #mutate: KyvernoJudge['mutate']
  readonly #answer = createScriptedClient({})
  /** The apply's Services that hold node ports, by storage key. */
  readonly #services = new Map<string, JsonObject>()

  constructor(
    view: ClusterView,
    ledger: QuotaLedger,
    now: number,
    diagnostics: ScanDiagnostics,
    mutate?: KyvernoJudge['mutate'],
  ) {
    this.#mutate = mutate
    this.ledger = ledger
    this.#view = view
    this.#chain = view.chain
    this.#now = now
    this.#diagnostics = diagnostics
  }

  async serve(request: ScanRequest): Promise<ServedRequest> {
    const { sent, afresh, written, assumed, placeholders, isUserKnown, isOldKnown } = request
    const served: ServedRequest = {
      sent,
      afresh,
      written,
      assumed,
      placeholders,
      unknownImages: request.unknownImages,
      isUserKnown,
      isOldKnown,
      seen: undefined,
      findings: [],
      mutations: [],
    }
    const unknownReasons = new Set<string>()
    const unchecked: string[] = []
    const excused: Placeholder[] = []
    const byVersion: UnplacedFinding[] = []
    const toFields = (path: string) =>
      path === '' ? [] : [{ path: splitFieldPath(path, written) }]
    const rounds: ScanMutation[] = []
    const observer: ChainObserver = {
      mutate: this.#createMutator(served, rounds),
      mutating: (request) =>
        withWatches(request, served, {
          cluster: this.#chain.cluster,
          markUnknown: (text) => unknownReasons.add(text),
        }),
      validating(request) {
        served.seen = request
      },
      excuses(error) {
        if (isLeftToOperator(error.path, request)) return true
        const cause = placeholders?.findCause(error, written)
        if (cause) excused.push(cause)
        return cause !== undefined
      },
      invalid(path, message) {
        served.findings.push({
          ...createFinding(SERVER_LABEL, 'fail', 'validation', message),
          fields: toFields(path),
        })
      },
      assumed: (text, stage) => {
        if (stage === 'mutating-policy') unknownReasons.add(describeAssumption(text))
        else this.#diagnostics.notice('assumed', text)
      },
      notModelled: (text) => unchecked.push(text),
      dependsOnVersion(reason, path) {
        const finding = createFinding(SERVER_LABEL, 'unknown', 'validation', reason)
        byVersion.push({ ...finding, fields: toFields(path) })
      },
    }
    const ports = { answer: this.#answer, startedAt: this.#now, random: fixedRandom(), observer }
    const result = await this.#chain.admit(sent, ports, withCatalog(this.#without(sent), assumed))
    this.#assumeNamespace(sent)
    // An invalid object already has a finding, often about the same field, so the errors of the
    // apply method are left out.
    const refusals = (served.findings.length === 0 && request.refusals) || []
    if (result.notModelled !== undefined) {
      const findings = [createFinding(SERVER_LABEL, 'unknown', 'validation', result.notModelled)]
      return { ...served, isNotModelled: true, findings: [...refusals, ...findings] }
    }
    const [unknownReason] = unknownReasons
    const message =
      unknownReason !== undefined && result.steps.some(({ stage }) => stage === 'mutating-policy')
        ? `a MutatingAdmissionPolicy may change the object: ${unknownReason}`
        : rounds.find((each) => each.unknownReason)?.unknownReason
    if (message !== undefined) {
      return {
        ...served,
        seen: undefined,
        isMutationUnknown: true,
        findings: [...refusals, createFinding(SERVER_LABEL, 'unknown', 'mutation', message)],
      }
    }
    for (const { judgements } of rounds) served.mutations.push(...judgements)
    if (served.findings.length === 0) served.findings = findObjections(result)
    if (placeholders) served.findings = placeholders.reviseServer(served.findings, excused)
    served.findings.unshift(...refusals)
    served.findings.push(...byVersion)
    if (result.verdict === 'admitted' && this.#chain.cluster.isComplete)
      served.findings.push(...unchecked.map(notModelled))
    const disputed =
      result.verdict === 'admitted' &&
      sent.operation !== 'DELETE' &&
      this.#view.findUnknownReason(sent.namespace ?? '', resourceText(sent.resource))
    if (disputed)
      served.findings.push(createFinding(SERVER_LABEL, 'unknown', 'namespace', disputed))
    return served
  }

  /** Keeps an object that counts against a quota or holds a node port. */
  keep(served: ServedRequest): void {
    const object = getAdmitted(served)
    if (!object || !served.seen) return
    const { resource, namespace, oldObject } = served.seen
    const name = resourceText(resource.gvr)
    if (name === 'services' && stringAt(object, 'spec', 'type') !== 'ClusterIP')
      this.#services.set(getStorageKey(object), object)
    if (this.ledger.hasQuota(namespace)) this.ledger.chargeWrite(name, object, oldObject)
  }

  /** Applies the MutatingPolicies where a cluster calls their webhooks, and adds the results to `rounds`. */
  #createMutator(served: ScanRequest, rounds: ScanMutation[]): ChainObserver['mutate'] {
    const mutate = this.#mutate
    if (mutate === undefined) return undefined
    const { cluster } = this.#chain
    const { assumed, isUserKnown, isOldKnown } = served
    const context = createTrackingContext(withCatalog(cluster, assumed), this.#now)
    const watch: JudgedRequest['watch'] = (request, markUnknown) =>
      withWatches(request, served, { cluster, markUnknown })
    return async (request, reinvocation) => {
      const asked = { request, context, isUserKnown, isOldKnown, watch, asks: () => true }
      const round = await mutate(asked, reinvocation)
      rounds.push(round)
      return round.object
    }
  }

  #assumeNamespace({ namespace }: ChainRequest): void {
    const { isComplete, get } = this.#chain.cluster
    if (!namespace || isComplete || SYSTEM_NAMESPACES.has(namespace)) return
    if (!get(NAMESPACES, '', namespace))
      this.#diagnostics.notice('assumed', namespaceAssumption(namespace))
  }

  /** The cluster may already contain the scanned object, which must not conflict with itself. */
  #without({ resource: own, namespace = '', name, object }: ChainRequest): ClusterState {
    const { cluster } = this.#chain
    const key = `${namespace}/${name ?? getName(object)}`
    const isOwn = ({ group, resource }: GroupResource) =>
      resource === own.resource && group === own.group
    return {
      // A new member after a spread would give each copy a hidden class of its own.
      getQuotaUse: this.ledger.getUse,
      ...cluster,
      get: (resource, within, named) =>
        isOwn(resource) && `${within}/${named}` === key
          ? undefined
          : cluster.get(resource, within, named),
      list: (resource, within) => {
        const held = cluster.list(resource, within)
        if (!isOwn(resource)) return held
        const kept = resourceText(own) === 'services' ? this.#services : undefined
        return mergeObjectList(held, kept, within).filter((each) => getStorageKey(each) !== key)
      },
    }
  }
}

function isLeftToOperator(path: string, { isCompleted, unknownImages = [] }: ScanRequest): boolean {
  return isCompleted || unknownImages.some(({ parent }) => path === `${formatField(parent)}.image`)
}

function notModelled(text: string): UnplacedFinding {
  const message = `${describeAssumption(text)}; ask a cluster with "kubectl apply --dry-run=server"`
  return createFinding(SERVER_LABEL, 'unknown', 'validation', message)
}

export function withCatalog(cluster: ClusterState, catalog: Catalog | undefined): ClusterState {
  return catalog ? { ...cluster, catalog } : cluster
}

/** The object, unless the API server itself refuses it. */
export function getAdmitted({ seen, findings }: ServedRequest): JsonObject | undefined {
  return findings.some(({ verdict }) => verdict === 'fail')
    ? undefined
    : (seen?.object ?? undefined)
}

function findObjections({
  status,
  steps,
  refusedAt,
  warnings,
  verdict,
}: ChainResult): UnplacedFinding[] {
  const findings = warnings.map((text) => createFinding(SERVER_LABEL, 'warn', 'warning', text))
  if (verdict === 'admitted') return findings
  const { name = 'request', fault } = steps[refusedAt ?? -1] ?? {}
  return [{ ...createFinding(SERVER_LABEL, 'fail', name, status.message), fault }, ...findings]
}
