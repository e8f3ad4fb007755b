import type { GroupVersionResource, Operation, UserInfo } from '#shared/admission/types.ts'
import type { InputError } from '#shared/tools/apiserver/source.ts'
import type { TraceStep } from '#shared/tools/apiserver/trace.ts'
import type { ScanReport } from '#shared/tools/scan/report.ts'

type OneOrMany<Item> = Item | readonly Item[]
type Fields = Record<string, unknown>
/** `Partial` that also takes `undefined` under `exactOptionalPropertyTypes`. */
type Optional<Members> = { [Name in keyof Members]?: Members[Name] | undefined }

/** YAML or JSON text, the same with a file name, or a Kubernetes object. Never a path. */
export type ManifestInput = OneOrMany<
  string | { name: string; text: string } | Optional<{ apiVersion: string; kind: string }> | Fields
>

export type CommonModuleOptions = Optional<{
  /** The stored versions of the manifests, which make the requests UPDATEs. */
  old: ManifestInput
  /** Who sends the requests. */
  user: string
  group: OneOrMany<string>
  /** For objects that name none. */
  namespace: string
  /** The version of the API server, such as `'1.33'`. */
  kubernetes: string
  /** If true, the cluster contains only the given objects. */
  complete: boolean
  /** False does not follow a workload down to its Pod. */
  controllers: boolean
  signal: AbortSignal
}>

/** The flags of `countersign scan`. */
export type ModuleScanOptions = CommonModuleOptions &
  Optional<{
    /** Policies and other cluster objects. They are not scanned. */
    policies: ManifestInput
    /** Policies that need not match anything. */
    library: ManifestInput
    /** Names or control ids of the only policies that apply. */
    only: OneOrMany<string>
    /** Names or control ids of policies that do not apply. */
    skip: OneOrMany<string>
    /** `Kind` or `Kind.group` of objects that are not scanned. */
    skipKind: OneOrMany<string>
    operation: 'CREATE' | 'UPDATE' | 'DELETE'
    /** The text of a baseline file. Its findings are suppressed. */
    baseline: string
    /** Also fail on unused policies and exceptions, and on files that no policy applies to. */
    strict: boolean
    failOnWarn: boolean
  }>

export interface FixResult {
  /** Every manifest, in the order given, with the number of fixes that its text now has. */
  files: { name: string; text: string; fixed: number }[]
  /** Fixes that could not be applied, and why. */
  left: InputError[]
  /** The scan of `files`. */
  report: ScanReport
}

export type RenderFormat =
  'text' | 'json' | 'sarif' | 'junit' | 'github' | 'policyreport' | 'markdown' | 'html' | 'baseline'

export type RenderOptions = Optional<{
  /** What was scanned. Without it, findings have no excerpts. */
  manifests: ManifestInput
  color: boolean
}>

/** A word of `--answer`, or an entry of an answers file such as `{ allowed: false }`. */
export type WebhookAnswer =
  | 'allow'
  | 'deny'
  | 'timeout'
  | 'down'
  | 'garbage'
  | `${'deny' | 'delay' | 'http'}:${string}`
  | Optional<{ allowed: boolean; response: object }>
  | Fields

/** Gets the AdmissionReview of one call, and returns an answer or a whole AdmissionReview. */
export type WebhookFunction = (review: {
  apiVersion: string
  kind: string
  request: Fields & {
    uid: string
    operation: Operation
    name?: string
    namespace?: string
    userInfo: UserInfo
    object: Fields | null
    oldObject: Fields | null
  }
}) => ReturnedAnswer | Promise<ReturnedAnswer>

/** TypeScript widens the words that a function returns. */
type ReturnedAnswer = WebhookAnswer | string

/** The flags of `countersign simulate`. */
export type ModuleSimulateOptions = CommonModuleOptions &
  Optional<{
    /** What the cluster holds: webhook configurations, policies, Namespaces and other objects. */
    with: ManifestInput
    /** By webhook name, with `*` for the others. A list is used call by call. */
    answers: Readonly<Record<string, OneOrMany<WebhookAnswer> | WebhookFunction>>
    operation: Operation
    subresource: string
    patch: OneOrMany<Fields>
    /** By default `json` for a list, else `strategic`. `apply` alone is server-side apply. */
    patchType: 'strategic' | 'merge' | 'json' | 'apply'
    /** The options of a DELETE or CONNECT, or the fields of an Eviction. */
    body: Fields
    dryRun: boolean
    /** How unknown fields are treated. */
    validate: 'strict' | 'warn' | 'ignore'
  }>

interface SimulatedStep extends Omit<TraceStep, 'call' | 'changes'> {
  changes?: readonly { path: string; before?: unknown; after?: unknown }[]
  failurePolicy?: string
  timeoutSeconds?: number
  answeredBy?: string | undefined
}

interface SimulatedRequest {
  /** `CREATE Pod shop/web`. */
  title: string
  /** For a controller's request, the title of the request that made its workload. */
  owner?: string | undefined
  operation: string
  resource: GroupVersionResource
  subresource?: string | undefined
  namespace?: string | undefined
  user: UserInfo
  dryRun?: boolean | undefined
  verdict: SimulationReport['verdict']
  status: { code: number; reason: string; message: string; details?: Fields }
  /** As it is stored, or as it was when it was refused. */
  object: Fields | null
  oldObject: Fields | null
  warnings: readonly string[]
  auditAnnotations: Record<string, string>
  assumptions: readonly string[]
  steps: readonly SimulatedStep[]
  /** The index of the step that refused the request. */
  refusedAt?: number
  /** Simulated time. */
  ms: number
}

/** What `countersign simulate -o json` prints, and `faults`. */
export interface SimulationReport {
  /** `undecided`: nothing was refused, but there are errors, a webhook could not be called or a feature is not modelled. */
  verdict: 'admitted' | 'refused' | 'undecided'
  requests: readonly SimulatedRequest[]
  notes: readonly string[]
  /** Input that could not be used. */
  faults: readonly InputError[]
}
