import { getName } from '../../../json/fields.ts'
import type { ClusterState } from '../../apiserver/context.ts'
import { getIdentity } from '../../apiserver/input/cluster.ts'
import type { ClusterEntry } from '../../apiserver/server/cluster.ts'
import { loadUsable } from '../../apiserver/server/load.ts'
import type { InputObject } from '../../apiserver/source.ts'
import type { AdmissionChain } from '../../apiserver/types.ts'
import { getStatedMinor } from '../../apiserver/versions.ts'
import type { ScanDiagnostics } from '../diagnostics.ts'
import type { ScanInput } from '../input.ts'
import {
  findLimitsOfOtherApplies,
  findUnknownReason,
  groupConflicts,
  reportConflicts,
  withConflictingPolicies,
} from './applies.ts'
import { applyPolicies, type PolicyInForce } from './bindings.ts'
import { createParamTest, createSentTest } from './gather.ts'
import type { GivenObject } from './given.ts'
import { DEFINITION, getKind, isAdmissionRule } from './kinds.ts'
import type { ResolvedObjects } from './name-conflicts.ts'

/** The cluster as one apply finds it. */
export interface ClusterView {
  chain: AdmissionChain
  applied: readonly PolicyInForce[]
  /** Why the API server's verdict on a write is unknown: other applies disagree about an object. */
  findUnknownReason(namespace: string, resource: string): string | undefined
}

/** What all applies have in common. */
interface SharedCluster {
  chain: AdmissionChain
  entries: readonly ClusterEntry[]
  applied: readonly PolicyInForce[]
  given: readonly GivenObject[]
}

/** Lays the objects of each apply over the shared cluster, which is built only once. */
export class ClusterViews {
  readonly #shared: SharedCluster
  readonly #resolved: ResolvedObjects
  readonly #diagnostics: ScanDiagnostics
  readonly #limitsOfOthers: ReturnType<typeof findLimitsOfOtherApplies>
  readonly #conflicts: ReturnType<typeof groupConflicts>
  readonly #conflictingRules: ResolvedObjects['conflicts']
  readonly #rules: readonly InputObject[]
  readonly #rulesAndParams: readonly GivenObject[]
  readonly #isParam: (input: InputObject) => boolean
  readonly #isSent: (input: InputObject) => boolean

  constructor(
    shared: SharedCluster,
    resolved: ResolvedObjects,
    input: ScanInput,
    diagnostics: ScanDiagnostics,
  ) {
    const { given, entries } = shared
    this.#shared = shared
    this.#resolved = resolved
    this.#diagnostics = diagnostics
    this.#limitsOfOthers = findLimitsOfOtherApplies(given, input)
    this.#conflicts = groupConflicts(resolved.conflicts)
    this.#conflictingRules = resolved.conflicts.filter(({ differing }) =>
      isAdmissionRule(differing),
    )
    this.#rules = entries.filter(isAdmissionRule)
    this.#isParam = createParamTest(given.filter(isAdmissionRule))
    this.#isSent = createSentTest(given, input)
    this.#rulesAndParams = given.filter((each) => isAdmissionRule(each) || this.#isParam(each))
    reportConflicts(resolved.conflicts, input, diagnostics)
  }

  async get(apply: string): Promise<ClusterView> {
    const own = this.#resolved.own.get(apply)
    const limitsOfOthers = this.#limitsOfOthers.get(apply)
    const { chain, applied } = own ? await this.#load(own) : this.#shared
    return {
      chain: limitsOfOthers
        ? { ...chain, cluster: withoutObjects(chain.cluster, limitsOfOthers) }
        : chain,
      applied: withConflictingPolicies(
        applied,
        this.#conflictingRules.filter(({ applies }) => !applies.has(apply)),
      ),
      findUnknownReason: (namespace, resource) => {
        const open = this.#conflicts
          .get(namespace)
          ?.filter(
            ({ applies, differing }) =>
              !applies.has(apply) && !limitsOfOthers?.has(getIdentity(differing.object)),
          )
        return open && findUnknownReason(open, resource)
      },
    }
  }

  async #load(own: readonly GivenObject[]): Promise<Omit<ClusterView, 'findUnknownReason'>> {
    const { cluster: base, admit } = this.#shared.chain
    const hasRules = own.some(isAdmissionRule)
    const replaced = new Set(own.map(({ object }) => getIdentity(object)))
    const others = hasRules
      ? this.#rules.filter(({ object }) => !replaced.has(getIdentity(object)))
      : []
    const loaded = await loadUsable(
      {
        objects: [...own, ...others],
        minor: getStatedMinor(base),
        isComplete: base.isComplete,
        base,
      },
      this.#isSent,
    )
    const { cluster } = loaded.chain
    this.#diagnostics.take(loaded)
    for (const each of loaded.entries) checkFields(each, this.#diagnostics)
    const chain = hasRules ? loaded.chain : { cluster, admit }
    const isBound = (each: GivenObject) => getKind(each) === DEFINITION || this.#isParam(each)
    if (!hasRules && !own.some(isBound)) return { chain, applied: this.#shared.applied }
    const rules = { usable: hasRules ? loaded.entries : this.#rules, given: this.#rulesAndParams }
    return { chain, applied: applyPolicies(rules, cluster, this.#diagnostics) }
  }
}

function withoutObjects(cluster: ClusterState, identities: ReadonlySet<string>): ClusterState {
  return {
    ...cluster,
    list: (resource, namespace) =>
      cluster.list(resource, namespace).filter((each) => !identities.has(getIdentity(each))),
  }
}

/** kubectl refuses these, and a misspelled `matchConditions` would change every verdict. */
export function checkFields(input: ClusterEntry, diagnostics: ScanDiagnostics): void {
  const { object, locate, unknownFields = [] } = input
  for (const path of isAdmissionRule(input) ? unknownFields : []) {
    diagnostics.addError(
      `${getKind(input)} ${JSON.stringify(getName(object))}: unknown field "${path}"`,
      locate?.(path),
    )
  }
}
