import type { Phase } from '../admission/response.ts'
import type { Node } from '../cel/ast.ts'
import type { Faulted } from '../cel/fault.ts'
import type { Program } from '../cel/run/program.ts'
import type { CheckedExpression } from '../cel/types.ts'
import type { JsonObject } from '../json.ts'
import type { CredentialNames } from '../registry/types.ts'
import type { Attestation, Attestor, AttestorDraft } from '../signature/types.ts'

/** A label selector as Kubernetes spells it. */
export interface LabelSelector {
  matchLabels?: Record<string, string>
  matchExpressions?: {
    key: string
    operator: 'In' | 'NotIn' | 'Exists' | 'DoesNotExist'
    values?: string[]
  }[]
}

/** NamedRuleWithOperations of admissionregistration. */
export interface ResourceRule {
  apiGroups: string[]
  apiVersions: string[]
  operations: string[]
  resources: string[]
  resourceNames?: string[]
  scope?: 'Cluster' | 'Namespaced' | '*'
  /** The loader has added this rule for `kubectl debug`. */
  isAdded?: boolean
}

export interface MatchConstraints {
  resourceRules: ResourceRule[]
  excludeResourceRules: ResourceRule[]
  /** Decides what the API server sends; nothing here depends on it. */
  matchPolicy?: 'Exact' | 'Equivalent'
  objectSelector?: LabelSelector
  /** A selector on labels other than the name makes the engine look the namespace up. */
  namespaceSelector?: LabelSelector
}

/**
 * The groups of Pod controllers that Kyverno generates policies for. `extract` stands for custom
 * workloads: its expressions are those for Pods, and are evaluated for each Pod template.
 */
export type AutogenConfig = 'defaults' | 'cronjobs' | 'extract'

export type PatchType = 'ApplyConfiguration' | 'JSONPatch'

export type ValidationAction = 'Deny' | 'Audit' | 'Warn'

/**
 * The kinds of policy, by the segment of a webhook's URL that selects each. Every kind has a
 * namespaced one, with `Namespaced` before its name and `n` before its scope.
 * - `phases`: the functions that its webhooks call.
 * - `decidingPhase`: the function that denies for it, and so tells which policies it lacks.
 */
export const POLICY_KINDS = {
  ivpol: {
    kind: 'ImageValidatingPolicy',
    phases: ['mutate', 'validate'],
    decidingPhase: 'validate',
  },
  vpol: {
    kind: 'ValidatingPolicy',
    phases: ['validate'],
    decidingPhase: 'validate',
  },
  mpol: {
    kind: 'MutatingPolicy',
    phases: ['mutate'],
    decidingPhase: 'mutate',
  },
} as const

export type ClusterScope = keyof typeof POLICY_KINDS
export type PolicyScope = `${'' | 'n'}${ClusterScope}`
export type PolicyKind = `${'' | 'Namespaced'}${(typeof POLICY_KINDS)[ClusterScope]['kind']}`

export const POLICY_SCOPES = Object.fromEntries(
  Object.entries(POLICY_KINDS).flatMap(([scope, { kind }]) => [
    [kind, scope],
    [`Namespaced${kind}`, `n${scope}`],
  ]),
) as Readonly<Record<PolicyKind, PolicyScope>>

export function isNamespacedScope(scope: PolicyScope): boolean {
  return scope.startsWith('n')
}

/** The scope of the cluster-wide kind, which stands for the namespaced kind too. */
export function toClusterScope(scope: PolicyScope): ClusterScope {
  return (isNamespacedScope(scope) ? scope.slice(1) : scope) as ClusterScope
}

export function getClusterScope({ kind }: { kind: PolicyKind }): ClusterScope {
  return toClusterScope(POLICY_SCOPES[kind])
}

export function isNamespacedKind(kind: PolicyKind): boolean {
  return isNamespacedScope(POLICY_SCOPES[kind])
}

export function getPhases(scope: PolicyScope): readonly Phase[] {
  return POLICY_KINDS[toClusterScope(scope)].phases
}

export function isImageScope(scope: PolicyScope): boolean {
  return toClusterScope(scope) === 'ivpol'
}

export function isMutatingScope(scope: PolicyScope): boolean {
  return toClusterScope(scope) === 'mpol'
}

/** False for the validating and the mutating kinds, which have no images and no seal. */
export function isImagePolicy(policy: { kind: PolicyKind }): boolean {
  return getClusterScope(policy) === 'ivpol'
}

/** True for the two kinds of ValidatingPolicy. Takes the kind of any object, or of an event that has none. */
export function isValidatingKind(kind: string | undefined): boolean {
  return kind === 'ValidatingPolicy' || kind === 'NamespacedValidatingPolicy'
}

/** The same for the two kinds of MutatingPolicy. */
export function isMutatingKind(kind: string | undefined): boolean {
  return kind === 'MutatingPolicy' || kind === 'NamespacedMutatingPolicy'
}

/**
 * A policy as plain JSON, made by `compile/load.ts` at build time. Each autogen variant for
 * Pod controllers is a CompiledPolicy of its own with the same key. In a ValidatingPolicy the lists
 * about images are empty, and `mutateDigest`, `verifyDigest` and `required` are false. A
 * MutatingPolicy is like that, has no validations, and has the action Deny for its errors.
 */
export interface CompiledPolicy {
  kind: PolicyKind
  /** `evaluation.mode: JSON`: the policy is for files, not requests, and is never deployed. */
  mode?: 'JSON'
  apiVersion: string
  name: string
  /** Set for the namespaced kinds only. */
  namespace?: string
  /** The group of Pod controllers that this variant of the policy is about; absent in the policy as it was written. */
  autogen?: AutogenConfig
  /** SHA-256 hex of the spec with its defaults and of everything else its verdict depends on. */
  hash: string
  /** `file.yaml:12`, for messages to the operator. */
  source: string
  failurePolicy: 'Fail' | 'Ignore'
  validationActions: readonly ValidationAction[]
  matchConstraints: MatchConstraints
  matchConditions: readonly CompiledCondition[]
  matchImageReferences: readonly ({ glob: string } | { expression: CheckedExpression })[]
  /**
   * The extractors of `spec.images`, which give lists of strings, and then the built-in list of image
   * volumes if the policy has it. The expression of that list tells the analyses what it reads.
   */
  images: readonly {
    name: string
    expression: CheckedExpression
    isBuiltIn?: true
    /** The policy asks for the built-in list by its name. */
    isNamed?: true
  }[]
  variables: readonly { name: string; expression: CheckedExpression }[]
  attestors: readonly PolicyAttestor[]
  attestations: readonly Attestation[]
  /** The names in the annotation `countersign.dev/signer`: these attestations say who made an image. */
  signerAttestations?: readonly string[]
  /** By the annotation `countersign.dev/platforms`, the validations must hold for each platform of an index. */
  isPerPlatform?: true
  /** It has the annotation `countersign.dev/block`, and the form that `audit --print-block` prints. */
  isBlock?: true
  validations: readonly {
    expression: CheckedExpression
    message?: string
    messageExpression?: CheckedExpression
    /**
     * The parts that a ValidatingPolicy evaluates when `kubectl debug` adds a container. Without this
     * list, the whole validation sees the whole Pod.
     */
    onDebug?: readonly DebugPart[]
  }[]
  auditAnnotations: readonly { key: string; valueExpression: CheckedExpression }[]
  /** Set for the mutating kinds only. A variant has the same expressions, and sees a template as a Pod. */
  mutations?: readonly { patchType: PatchType; expression: CheckedExpression }[]
  /** `reinvocationPolicy: IfNeeded`. */
  isReinvoked?: true
  /** `evaluation.useServerSideApply`: an apply configuration may replace atomic values. */
  replacesAtomic?: true
  /** By its annotation, a MutatingPolicy may take images out of their image policies. */
  allowsUnverified?: true
  /** The OpenAPI schemas of the project's CRDs that the policy matches, by `group/version/Kind`. */
  schemas?: Readonly<Record<string, JsonObject>>
  /** Logins for all registry calls of this policy, in place of the registries' own. */
  credentials?: CredentialNames
  /**
   * The policy is monotone in its signature counts (see `analysis/`), so an inconclusive signature
   * may safely be counted as bad.
   */
  moreNeverHurts: boolean
  mutateDigest: boolean
  verifyDigest: boolean
  required: boolean
  /** Sorted by name. */
  exceptions: readonly CompiledException[]
  /** `webhookConfiguration.timeoutSeconds`, 1 to 30. */
  timeoutSeconds?: number
  /** `evaluation.background.enabled: false`: an audit leaves the policy out. */
  background?: false
  /**
   * `evaluation.admission.enabled: false`: only an audit evaluates the policy. Such policies are
   * kept in a separate list.
   */
  admission?: false
  /**
   * Set so that a function from before trusted identities refuses the policy's bundle: it refuses
   * unknown members here, but would ignore those of an attestor and trust every signer.
   */
  hasNotaryIdentities?: true
  /** The annotations `policies.kyverno.io/category` and `policies.kyverno.io/severity`. */
  category?: string
  severity?: string
}

/** What is known about a policy before it is loaded: all but its images, signers and checks. */
export type PolicyOutline = Omit<CompiledPolicy, (typeof LOADED_MEMBERS)[number]>

export const LOADED_MEMBERS = [
  'source',
  'matchImageReferences',
  'variables',
  'attestors',
  'attestations',
  'signerAttestations',
  'isPerPlatform',
  'validations',
  'auditAnnotations',
  'credentials',
  'moreNeverHurts',
  'hasNotaryIdentities',
] as const

/** An expression of a policy that is ready to run. */
export type PlannedExpression = Pick<Program, 'checked' | 'evaluate'>

/** One of the tests that a validation joins with `&&`. */
export interface DebugPart {
  /** Absent if the validation has only this part. */
  ast?: Node
  /**
   * `added` hides any container that may have failed before, and `beside` only earlier debug
   * containers. `inherited` lets the added container override what failed in the Pod's
   * `securityContext`. `pod` is the Pod as it was sent.
   */
  sees: 'added' | 'beside' | 'inherited' | 'pod'
}

/** Resource → group, of the objects that hold secret values. A TokenReview holds a bearer token. */
export const SECRET_RESOURCES: ReadonlyMap<string, string> = new Map([
  ['secrets', ''],
  ['tokenreviews', 'authentication.k8s.io'],
])

/** A condition that must hold for a request. */
export interface CompiledCondition {
  name: string
  expression: CheckedExpression
}

/**
 * An exception, attached to every policy it refers to and to their variants. Its conditions see
 * `object`, `oldObject`, `request` and `namespaceObject`. Only one with neither `images` nor
 * `allowedValues` may skip a policy.
 */
export interface CompiledException {
  /** `namespace/name`. */
  name: string
  /** `file.yaml:12`, for messages to the operator. */
  source: string
  /** All of them must hold; without any it always applies. */
  matchConditions: readonly CompiledCondition[]
  /** Globs of the images it is about, at least one. */
  images?: readonly string[]
  /** The values of `exceptions.allowedValues`; never empty. */
  allowedValues?: readonly string[]
  reportResult: 'skip' | 'pass'
  /** For a ValidatingPolicy: of several exceptions, the highest gives the `reportResult`. */
  priority?: number
  /** Epoch milliseconds: the last instant at which it exempts anything. */
  expiresAt?: number
  /**
   * It can apply only in these namespaces, so no other request evaluates its conditions. A single
   * one is a string, as stored bundles have it. A function that knows no list applies it nowhere.
   */
  onlyIn?: string | readonly string[]
}

/** False if the exception stays in other namespaces. A cluster-scoped object has none. */
export function mayApplyIn({ onlyIn }: CompiledException, namespace: string | undefined): boolean {
  if (typeof onlyIn === 'object') return namespace !== undefined && onlyIn.includes(namespace)
  return onlyIn === undefined || onlyIn === namespace
}

/** An attestor of a policy: literal, or with fields that expressions compute. */
export type PolicyAttestor = (Attestor | UnresolvedAttestor) & { fromConfig?: FromConfig }

/**
 * What the config has supplied to an attestor, so that a function can put its own config in that
 * place. It is empty if the policy sets its own mode or root, and stored bundles may lack it. No
 * hash of a policy or an attestor covers it.
 */
export interface FromConfig {
  /** The attestor has the mode of `revocation.mode`. */
  revocation?: true
  /** The attestor has the trusted root of this mirror. */
  mirror?: string
  /** SHA-256 hex of the TUF root that the policy demands of that mirror. */
  tufRoot?: string
  /** The key to which the KMS reference was resolved, which the policy's hash covers. */
  key?: string
}

/** An attestor whose keys, certificates or names are computed by expressions in each request. */
export interface UnresolvedAttestor {
  kind: 'unresolved'
  name: string
  draft: AttestorDraft
  /** At least one. */
  expressions: readonly AttestorExpression[]
  /** SHA-256 hex of the draft and the sources: part of the hash of the policy. */
  hash: string
}

/** The expression for one field of an attestor. */
export interface AttestorExpression {
  /** The field's name in Kyverno's messages: `key`, `cert chain`. */
  gives: string
  /** The field's path in the draft. */
  at: readonly (string | number)[]
  expression: CheckedExpression
}

/** The part of an attestor that is known before any request: its kind and literal fields. */
export function getDraft(attestor: PolicyAttestor): AttestorDraft {
  return attestor.kind === 'unresolved' ? attestor.draft : attestor
}

/**
 * What configs and messages call a policy: `name`, or `namespace/name`. Its autogen variants share
 * it, and so may policies of different kinds: `policyId` tells those apart.
 */
export function policyKey({ name, namespace }: Pick<CompiledPolicy, 'name' | 'namespace'>): string {
  return namespace === undefined ? name : `${namespace}/${name}`
}

/** A policy's identifier in a deployment: its key, after `vpol:` or `mpol:` unless it is an image policy. */
export function policyId(policy: Pick<CompiledPolicy, 'kind' | 'name' | 'namespace'>): string {
  const scope = getClusterScope(policy)
  return scope === 'ivpol' ? policyKey(policy) : `${scope}:${policyKey(policy)}`
}

/** The distinct keys of the policies. */
export function policyKeys(policies: readonly CompiledPolicy[]): string[] {
  return [...new Set(policies.map(policyKey))]
}

/** Order of two texts by code units: the same everywhere, whatever the locale. */
export function compareTexts(a: string, b: string): number {
  if (a === b) return 0
  return a < b ? -1 : 1
}

/** The result of loading policy documents. */
export interface LoadedPolicies {
  policies: readonly CompiledPolicy[]
  /** The policies that are for the background only. */
  background: readonly CompiledPolicy[]
  errors: readonly PolicyError[]
  warnings: readonly PolicyError[]
  /** The policies of other kinds, which `ignoreOtherKinds` leaves out. It is absent if there are none. */
  skipped?: readonly SkippedPolicy[]
  /** The exceptions that have loaded and that nothing keeps in a namespace, if there are any. */
  wideExceptions?: readonly WideException[]
  /** The keys of the unexpired exceptions that `exceptions.namespaces` leaves out, if there are any. */
  ignoredExceptions?: readonly string[]
  /** What other settings for exceptions would attach, if anything. A policy bundle holds them too. */
  leftOut?: readonly LeftOutException[]
}

/** An exception that `exceptions.namespaces` or `exceptions.crossNamespace` keeps from a policy. */
export interface LeftOutException {
  /** The `policyId`. */
  policy: string
  exception: CompiledException
}

export interface WideException {
  /** `namespace/name`. */
  key: string
  /** Why a project would refuse it. Only `ANY_REACH` loads one that has this. */
  note?: PolicyError
  /** A project would load it if `exceptions.central` had this value, which is the same for all. */
  central?: string
}

export interface SkippedPolicy {
  kind: string
  /** `name` or `namespace/name`. */
  key: string
}

/** One thing wrong with (or notable about) a document. */
export interface PolicyError {
  /** `POLICY_NOTE` is advice, and occurs in warnings only. */
  code:
    | 'POLICY_NOTE'
    | 'POLICY_INVALID'
    | 'POLICY_UNSUPPORTED'
    | 'CEL_PARSE'
    | 'CEL_CHECK'
    | 'CEL_PROGRAM'
  file: string
  /** One-based; 0 when there is no place. */
  line: number
  column: number
  /** `spec.validations[0].expression`. */
  path: string
  message: string
}

/** The config's settings for exceptions. */
export interface ExceptionOptions {
  /** The namespaces that may hold exceptions beside `central`; all of them for `*` or when absent. */
  namespaces?: readonly string[]
  /** An exception reaches namespaced policies of every namespace, as in Kyverno. */
  crossNamespace?: boolean
  /** The exceptions that may apply outside their namespace, as `namespace/name` or by namespace. */
  clusterWide?: readonly string[]
  /** The namespace whose exceptions may be for other namespaces, if their conditions name those. */
  central?: string
  /** Only `ANY_REACH` has it. The config's schema has no such key. */
  hasAnyReach?: true
}

/**
 * For callers without a config, which have nowhere to list an exception: it applies wherever its
 * conditions hold, as in Kyverno.
 */
export const ANY_REACH: ExceptionOptions = { hasAnyReach: true }

/** The images of a request that a policy is about. */
export type ImagesResult =
  | {
      status: 'ok'
      /** The CEL variable `images`: every extractor, with the matched images only. */
      map: Readonly<Record<string, readonly string[]>>
      /** Every matched image once. */
      all: readonly string[]
      /** Exempt image → name of its exception. These are in neither `map` nor `all`. */
      exempted?: ReadonlyMap<string, string>
    }
  | EvaluationError

/** An error that ends the evaluation of a policy. */
export interface EvaluationError extends Faulted {
  status: 'error'
  message: string
  /** The message without Kyverno's prefix, if it has that. */
  detail?: string | undefined
  /** Absent for a step that no caller tells from the others. */
  stage?: 'namespaceSelector' | 'auditAnnotations' | undefined
}

/**
 * Ends a webhook URL's hashes. The API server takes only DNS subdomains in the path of a
 * Service, and so any segment could be a name. Policies may not end in this one.
 */
export const URL_HASH_SUFFIX = '.hash.countersign.dev'

/** Ends the one name that stands for all names in a webhook URL. Policies may not end in it either. */
export const SHORT_NAME_SUFFIX = '.short.countersign.dev'
