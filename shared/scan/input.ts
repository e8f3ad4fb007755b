import type { UserInfo } from '../admission/types.ts'
import type { InputError, InputObject } from '../apiserver/source.ts'
import type { JsonObject } from '../json.ts'
import type { FieldSteps, ScanNotice, ScanRegion } from './report.ts'

/** YAML or JSON, with any line ends and with or without a byte order mark. */
export interface ScanFile {
  name: string
  text: string
}

/** An object as a file has it. */
export interface ScanManifest {
  object: JsonObject
  /**
   * From the key of a field to the end of a scalar on that line, or else the key alone. A field that
   * is absent gives its nearest parent, and the object itself its `kind`.
   */
  locate(path: FieldSteps): ScanRegion
  /** The same object for the chain, which can also place a character within an expression. */
  input: InputObject
  /** The file of a chart that `helm template` made it from. */
  template: string | undefined
  /** The YAML comments that start with `countersign`, without their `#`. */
  directives: readonly { text: string; place: ScanRegion }[]
}

/** What is scanned, against what, and as which request. */
export interface ScanInput {
  /** Judged. The policies, params, CRDs and Namespaces among them also make up the cluster. */
  files: readonly ScanFile[]
  /** Policies and whatever else the cluster holds. Not judged. */
  policies?: readonly ScanFile[] | undefined
  /** As `policies`, but nobody expects all of a library to match. */
  libraries?: readonly ScanFile[] | undefined
  /** Names or control ids: only these policies apply. */
  only?: readonly string[] | undefined
  /** Names or control ids: these policies do not apply. */
  skip?: readonly string[] | undefined
  /** `Kind` or `Kind.group`: not judged, and counted in a notice. */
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
  /** Findings that are known, and so do not count. */
  baseline?: ScanFile | undefined
  /**
   * A policy that refuses a workload is still asked about its Pods. That takes time, and matters
   * only once the refusal is waived by a baseline, so `baseline` implies it.
   */
  isForBaseline?: boolean | undefined
  isStrict?: boolean | undefined
  failsOnWarnings?: boolean | undefined
  /** What the caller met while gathering the input. The report counts them as its own. */
  errors?: readonly InputError[] | undefined
  notices?: readonly ScanNotice[] | undefined
}
