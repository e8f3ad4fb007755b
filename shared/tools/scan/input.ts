import type { UserInfo } from '../../admission/types.ts'
import type { JsonObject } from '../../json.ts'
import type { InputError, InputObject, InputPlace } from '../apiserver/source.ts'
import type { FieldSteps, RenderSource, ScanNotice, ScanRegion } from './report.ts'

/** YAML or JSON, with any line ends and with or without a byte order mark. */
export interface ScanFile {
  name: string
  text: string
  /** Present if a release applies the file, or if a tool printed it under `rendered.from.name`. */
  rendered?: Rendering | undefined
  /** The Flux or Argo CD object that applies the file. By default, kubectl is assumed. */
  applier?: Applier | undefined
}

/** The kind of Flux or Argo CD object that applies a file, with the settings that affect how. */
export type Applier =
  | { kind: 'Kustomization' }
  | { kind: 'HelmRelease'; isServerSide: boolean }
  | { kind: 'Application'; syncOptions: readonly string[] }

/** Where the output of kustomize or Helm came from. */
export interface Rendering {
  from: RenderSource
  /** The files that `trace` can name. Baselines and excerpts need them. Absent for a file on disk. */
  sources?: readonly ScanFile[]
  /** The apply that holds the release. */
  parent?: string | undefined
  /** The values of Secrets that went into the text. */
  secrets?: readonly string[]
  /** Gives a rendered object the places and the comments of its source. */
  trace(manifest: ScanManifest): ScanManifest
  /** Moves the place of an error in the text to its source. */
  tracePlace?(place: InputPlace): InputPlace
}

/** A kustomization or chart without output. It is reported as unknown. */
export interface Unrendered {
  from: RenderSource
  /** Why it was not rendered, and the command to run. */
  message: string
  /**
   * Lists the `source` of each coverage gap that a baseline records for this failure. A cause that
   * has no name is listed as an empty string.
   */
  listSources?: () => string[]
}

/** A release, or one source of it, that the scan did not try to render. */
export interface SkippedRelease {
  reason: 'no-render' | 'remote-chart' | 'other-repository' | 'missing-path' | 'unsupported-source'
  /** Why, and what to do. It does not name the release, so that many can share one notice. */
  message: string
  /**
   * The chart, repository or folder, without a version, credentials or an absolute path. A baseline
   * identifies a coverage gap by this source, the reason and the object that refers to the source.
   */
  source?: string | undefined
}

/** An object as a file has it. */
export interface ScanManifest {
  object: JsonObject
  /**
   * Locates a field, from its key to the end of a scalar on that line. An absent field gives its
   * nearest parent, and the object itself gives its `kind`.
   */
  locate(path: FieldSteps): ScanRegion
  /** The same object for the chain, which can also place a character within an expression. */
  input: InputObject
  /** The file of a chart that `helm template` made it from. */
  template: string | undefined
  /** The YAML comments that start with `countersign`, without their `#`. */
  directives: readonly { text: string; place: ScanRegion }[]
  renderedFrom?: RenderSource | undefined
  applier?: Applier | undefined
  /** The object as its source file has it, if it was rendered from a whole one. */
  original?: JsonObject | undefined
  /** The object's name if its source is rendered by itself, and the name of that apply. */
  withoutRelease?: { name: string; namespace: string; apply: string | undefined } | undefined
  /** `renderedFrom.name` without the cluster, if it names one. Older baselines use this form. */
  withoutCluster?: string | undefined
  /** The values from Secrets that were substituted in rendering, with their variables' names. */
  secrets?: ReadonlyMap<string, string> | undefined
  /** Present if a release installs the object. Flux substitutes nothing in it. */
  unknownValues?: UnknownValues | undefined
}

/** What the values of a release that only the cluster has do to one object. */
export interface UnknownValues {
  /** The variables that stand for them in the object, each with the message of an unknown check. */
  variables: ReadonlyMap<string, string>
  /** Other fields that they decide. */
  fields?: readonly { path: FieldSteps; reason: string }[] | undefined
  /** Present if they may change any field, or leave the object out. */
  doubt?: { reason: string; isCertain(path: FieldSteps): boolean; keepsPasses: boolean } | undefined
}

/** What is scanned, against what, and as which request. */
export interface ScanInput {
  /** The files to check. Their policies, params, CRDs and Namespaces also make up the cluster. */
  files: readonly ScanFile[]
  unrendered?: readonly Unrendered[] | undefined
  /**
   * What was left out of each release and Flux Kustomization, by `getReleaseKey`. With an empty
   * list, all that it installs is in `files` or `unrendered`. A release without an entry is not rendered.
   */
  releases?: ReadonlyMap<string, readonly SkippedRelease[]> | undefined
  /** The values for `--chart-host` that charts needed, and that were not given. */
  unlistedHosts?: readonly string[] | undefined
  /** The files, by name, that only a tool which the scan does not run can render. */
  skippedFiles?: ReadonlyMap<string, SkippedRelease> | undefined
  /** Policies and other cluster objects. They are not scanned. */
  policies?: readonly ScanFile[] | undefined
  /** Like `policies`, but a library's policies need not match anything. */
  libraries?: readonly ScanFile[] | undefined
  /** The files among `policies` that may hold kinds which Countersign does not run. */
  mixedFiles?: readonly string[] | undefined
  /** Names or control ids: only these policies apply. */
  only?: readonly string[] | undefined
  /** Names or control ids: these policies do not apply. */
  skip?: readonly string[] | undefined
  /** `Kind` or `Kind.group` of objects that are skipped, and counted in a notice. */
  skipKinds?: readonly string[] | undefined
  /** The stored versions of the objects. */
  old?: readonly ScanFile[] | undefined
  /** By default UPDATE for an object with an old version, else CREATE. */
  operation?: 'CREATE' | 'UPDATE' | 'DELETE' | undefined
  /** Without one, a check that reads the user is unknown. */
  user?: UserInfo | undefined
  /** For objects that name none. */
  namespace?: string | undefined
  minor?: number | undefined
  /** True if the cluster holds nothing but what is given. */
  isComplete?: boolean | undefined
  /** False leaves out the Pods and other objects that controllers make of a workload. */
  hasControllers?: boolean | undefined
  /** The baseline file. It lists known findings, which are suppressed, and known coverage gaps. */
  baseline?: ScanFile | undefined
  /**
   * If true, a policy that refuses a workload is still evaluated on its Pods, and an object with
   * an unknown field is also judged without it. That is slower, and matters only once a baseline
   * suppresses the refusal, so `baseline` implies it.
   */
  isForBaseline?: boolean | undefined
  isStrict?: boolean | undefined
  failsOnWarnings?: boolean | undefined
  /** Returns the advice for a file that holds no Kubernetes object. Only the first such error gets it. */
  adviseOnStray?: ((file: string | undefined) => string | undefined) | undefined
  /** Errors from gathering the input. The report includes them. */
  errors?: readonly InputError[] | undefined
  notices?: readonly ScanNotice[] | undefined
}
