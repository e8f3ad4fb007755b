import type { UserInfo } from '../../../admission/types.ts'
import { getName, objectAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { DecodeError } from '../../../schema/types.ts'
import type { ChainContext, ClusterState } from '../../apiserver/context.ts'
import { loadCatalog } from '../../apiserver/kinds/load.ts'
import { NotModelled } from '../../apiserver/kinds/newer.ts'
import { getPrograms } from '../../apiserver/policies/compile.ts'
import { mutatingPolicies } from '../../apiserver/policies/mutating.ts'
import { validatingPolicies } from '../../apiserver/policies/validating.ts'
import { Reinvocation } from '../../apiserver/reinvocation.ts'
import { bareNamespace, createClusterState } from '../../apiserver/server/cluster.ts'
import { pastContext, toCreateRequest } from '../../apiserver/server/stored.ts'
import { StatusError } from '../../apiserver/status.ts'
import { ASSUMED_MINOR } from '../../apiserver/versions.ts'
import { mayReadImageNames } from '../../name-rules.ts'
import type { ApiResource } from '../audit/discovery.ts'
import { type Fault, FaultCollector, getPolicyId, type KnownPolicy } from './faults.ts'
import type { Params } from './params.ts'
import {
  MUTATING_KIND,
  mayDecide,
  type NativeKind,
  type NativePolicy,
  VALIDATING_KIND,
} from './read.ts'

/** Who creates a Pod or Job, and where. */
export interface Creation {
  user: UserInfo
  /** False for an operator, whose account the audit does not know. */
  isUserKnown: boolean
  /** Undefined if the Namespace was not listed. */
  getNamespace: (name: string) => JsonObject | undefined
}

/** The object is the same reference if nothing has changed it. */
export interface Mutated {
  object: JsonObject
  faults: readonly Fault[]
}

/** The API server's two stages of admission policies, for the creation of a Pod or Job. */
export interface NativeModel {
  hasMutations: boolean
  /** False if every policy treats a Pod alike with and without digests. */
  readsImageNames: boolean
  /**
   * Runs the MutatingAdmissionPolicies, and returns the object that the mutating webhooks get.
   * `finish` takes what the webhooks leave, and runs the policies that are reinvoked. Call it once.
   */
  mutate(
    object: JsonObject,
    creation: Creation,
  ): { object: JsonObject; finish: (fromWebhooks?: JsonObject) => Mutated }
  validate(object: JsonObject, creation: Creation): Fault[]
}

export async function loadModel(
  policies: readonly NativePolicy[],
  params: Params,
  minor: number | undefined,
): Promise<NativeModel> {
  const cluster = await loadCluster(params, minor)
  const known = new Map(
    policies.map((each) => [getPolicyId(each.object), describe(each, params, cluster.minor)]),
  )
  const select = (kind: NativeKind) => {
    const own = policies.filter((each) => each.kind === kind)
    const bindings = own.flatMap((each) => each.bindings)
    return [
      own.map(({ object }) => ({ object })),
      bindings.map((each) => ({ object: params.unread.has(each) ? requireParams(each) : each })),
      cluster,
    ] as const
  }
  const runMutating = mutatingPolicies(...select(MUTATING_KIND))
  const runValidating = validatingPolicies(...select(VALIDATING_KIND))
  const start = (creation: Creation) => startRequest(cluster, known, creation)
  return {
    hasMutations: policies.some(({ kind }) => kind === MUTATING_KIND),
    readsImageNames: policies.some(({ object }) =>
      mayReadImageNames(JSON.stringify(object.spec ?? {})),
    ),
    mutate(sent, creation) {
      const { collector, run } = start(creation)
      const reinvocation = new Reinvocation()
      const runRound = (object: JsonObject) => {
        collector.startRound()
        collector.hasChanged = false
        const patched = run(object, (...call) => runMutating(...call, reinvocation))
        return (collector.hasChanged && patched) || object
      }
      const first = runRound(sent)
      const finish = (object = first) => {
        reinvocation.round = 1
        const isReinvoked = reinvocation.isRequested || object !== first
        return { object: isReinvoked ? runRound(object) : object, faults: collector.faults }
      }
      return { object: first, finish }
    },
    validate(object, creation) {
      const { collector, run } = start(creation)
      run(object, runValidating)
      return collector.faults
    },
  }
}

/** The cluster counts as complete, because each parameter was either read or is known as unread. */
async function loadCluster(params: Params, stated: number | undefined): Promise<ClusterState> {
  const minor = stated ?? ASSUMED_MINOR
  const catalog = await loadCatalog({ minor, definitions: params.resources.map(toDefinition) })
  const entries = params.objects.flatMap((object) => {
    const resource = catalog.resourceOf(stringAt(object, 'apiVersion'), stringAt(object, 'kind'))
    return resource ? { object, resource } : []
  })
  const isVersionAssumed = stated === undefined
  return createClusterState(entries, { minor, isVersionAssumed, catalog, isComplete: true })
}

/**
 * A stored parameter needs no schema, so discovery stands in for its CustomResourceDefinition. The
 * catalog prefers a built-in kind of the same name.
 */
function toDefinition({ group, version, kind, resource, isNamespaced }: ApiResource): JsonObject {
  const scope = isNamespaced ? 'Namespaced' : 'Cluster'
  const versions = [{ name: version, served: true }]
  return { spec: { group, scope, names: { kind, plural: resource }, versions } }
}

function describe({ object, bindings }: NativePolicy, params: Params, minor: number): KnownPolicy {
  const [error] = getPrograms(object, minor).errors
  return {
    deciding: new Set(bindings.filter(mayDecide).map(getName)),
    unread: new Map(
      bindings.flatMap((each) => {
        const why = params.unread.get(each)
        return why === undefined ? [] : [[getName(each), why] as const]
      }),
    ),
    error: error && `Countersign cannot compile its ${error.path} for Kubernetes 1.${minor}`,
    readsUser: JSON.stringify(object.spec ?? {}).includes('userInfo'),
  }
}

/** Makes a binding end in an error if it matches, so that the missing parameter is noticed. */
function requireParams(binding: JsonObject): JsonObject {
  const spec = objectAt(binding, 'spec')
  const paramRef = { ...objectAt(spec, 'paramRef'), parameterNotFoundAction: 'Deny' }
  return { ...binding, spec: { ...spec, paramRef } }
}

function startRequest(
  cluster: ClusterState,
  policies: ReadonlyMap<string, KnownPolicy>,
  { user, isUserKnown, getNamespace }: Creation,
) {
  const collector = new FaultCollector(policies, isUserKnown)
  const giveUp = (message: string) => collector.faults.push({ isRefusal: false, message })
  const context: ChainContext = {
    ...pastContext(cluster, 0),
    isTraced: false,
    namespace: (name) => getNamespace(name) ?? bareNamespace(name),
    report: (step) => collector.report(step),
    assume: (text) => collector.doubt(`the model has to assume that ${text}`),
    dependsOnVersion: (reason) => collector.doubt(reason),
    noteAuthorizer: () => collector.doubt("it asks the API server's authorizer"),
  }
  type Stage<Result> = (
    request: ReturnType<typeof toCreateRequest>,
    context: ChainContext,
  ) => Result
  const run = <Result>(object: JsonObject, stage: Stage<Result>): Result | undefined => {
    const [apiVersion, kind] = [stringAt(object, 'apiVersion'), stringAt(object, 'kind')]
    const resource = cluster.catalog.resourceOf(apiVersion, kind)
    if (resource === undefined) throw new TypeError('only Pods and Jobs are asked about')
    const request = { ...toCreateRequest(object, resource), user }
    if (getNamespace(request.namespace) === undefined) {
      const message = `namespace ${request.namespace} was not listed`
      collector.faults.push({ isRefusal: false, message, isUnread: true })
      return undefined
    }
    try {
      return stage(request, context)
    } catch (thrown) {
      if (thrown instanceof NotModelled || thrown instanceof DecodeError) giveUp(thrown.message)
      // A refusal has been reported as a step before it is thrown.
      else if (!(thrown instanceof StatusError)) throw thrown
      return undefined
    }
  }
  return { collector, run }
}
