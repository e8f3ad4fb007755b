import type { Origin } from './notes.ts'
import type { RequestTerm, SourceSelector } from './terms.ts'

/** A signer in the form of `spec.attestors`, and where the source names it. */
export interface MigratedAttestor {
  /** Made unique when the policy is written. */
  name: string
  origin: Origin
  fields: { cosign: Record<string, unknown> } | { notary: Record<string, unknown> }
}

export interface PlannedAttestation {
  name: string
  fields: { intoto: { type: string } } | { referrer: { type: string } }
  /** CEL about `predicate` that has to hold. */
  condition?: string
}

/** What an image needs. It has no negation, so `false` in place of any part only denies more. */
export type Demand =
  | boolean
  | { by: MigratedAttestor; attestation?: PlannedAttestation }
  | { least: number; of: readonly Demand[] }

export function requireAll(of: readonly Demand[]): Demand {
  return { least: of.length, of }
}

export function requireSome(of: readonly Demand[]): Demand {
  return { least: 1, of }
}

/** True if no attestations can meet the demand without a signature of the image. */
export function needsSignature(demand: Demand): boolean {
  if (typeof demand === 'boolean') return !demand
  if ('by' in demand) return demand.attestation === undefined
  return demand.of.filter((each) => !needsSignature(each)).length < demand.least
}

/** Reports a rule that cannot be translated, and returns `false`, so that it denies. */
export function failClosed(origin: Origin, reason: string): false {
  origin.report('closed', `${reason}; until then no image passes this check`)
  return false
}

/** One image policy to write, whatever it comes from. */
export interface PolicyPlan {
  name: string
  namespace?: string
  /** Holds the notes that become the policy's comments. */
  origin: Origin
  /** What it was, for the first comment. */
  title: string
  annotations?: Record<string, string>
  actions: readonly ('Deny' | 'Audit' | 'Warn')[]
  failurePolicy?: string
  kinds: readonly string[]
  namespaceSelector?: SourceSelector
  conditions: Readonly<Record<string, RequestTerm>>
  references: readonly ({ glob: string } | { expression: string })[]
  /** CEL about `ref` that narrows `references`, which also match other spellings of an image. */
  filter?: string
  hasVolumes?: true
  credentials?: object
  digests: { mutateDigest: boolean; verifyDigest: boolean; required: boolean }
  checks: readonly { demand: Demand; message: string }[]
  /** Images without any signature, and whether the source admits them where it applies. */
  examples: readonly { image: string; isAdmitted: boolean }[]
}

/** The lists of a Sigstore trusted root. */
export type RootParts = Record<
  'certificateAuthorities' | 'tlogs' | 'ctlogs' | 'timestampAuthorities',
  readonly unknown[]
>

/** A TUF repository. The config needs `root`, which is absent for Sigstore's public instance. */
export interface RemoteRoot {
  mirror: string
  root?: { file: string; text: string }
}

/** What a TrustRoot stands for, or why it cannot be used and what to do. */
export type TrustRoot = RemoteRoot | { parts: RootParts } | { error: string }

/** A release of the old verifier. */
export interface SourceVersion {
  major: number
  minor: number
}

export type MigrationStep = 'translating' | 'checking'

/** Is called and awaited before each piece of work, so that the caller can show it or stop it. */
export type OnProgress = (step: MigrationStep, done: number, total: number) => unknown

/** What the command line says. */
export interface MigrationOptions {
  namespace?: string
  unmatched?: string
  newestAttestation?: true
  validate?: true
  /** Kyverno's `--exceptionNamespace`: a name, `*` for all, or empty if Kyverno has none. */
  exceptionNamespace?: string
  /** Kyverno has exceptions turned off. */
  ignoreExceptions?: true
  kyvernoVersion?: SourceVersion
  connaisseurVersion?: SourceVersion
}

/** What the command line and the other input documents say. */
export interface MigrationSettings extends MigrationOptions {
  trustRoots: ReadonlyMap<string, TrustRoot>
  /** The CustomResourceDefinitions among the input. */
  definitions: readonly unknown[]
  /** The PolicyExceptions of `kyverno.io`, without those that Kyverno ignores. */
  exceptions: readonly Origin[]
  /** The entries of a Secret among the input. Without a namespace, the name must be unique. */
  secret: (name: string, namespace?: string) => Readonly<Record<string, string>> | undefined
}
