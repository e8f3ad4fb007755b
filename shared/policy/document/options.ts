import type { JsonObject } from '../../json.ts'
import type { VaultSettings } from '../../signature/keys/kms-reference.ts'
import type { RevocationMode } from '../../signature/revocation/types.ts'
import type { ExceptionOptions } from '../types.ts'
import type { KnownRegistries } from './credentials.ts'

/** The text of one file. The name is for messages, as the operator would write it: `policies/signed.yaml`. */
export interface PolicyFile {
  name: string
  text: string
}

/**
 * Settings from the operator's config that affect how policies load. A function has to apply one
 * that changes a compiled policy to its policy bundle too, in `functions/policy-bundle/config/`.
 */
export interface LoadOptions {
  /** Region of `awskms://` references that name none. */
  kmsRegion?: string
  /** KMS endpoints that references may name: origins such as `https://kms.internal:4566`. */
  kmsEndpoints?: readonly string[]
  /** The Vault server for `hashivault://` references. Without it they are rejected. */
  kmsVault?: VaultSettings
  /** References to keys in these clouds get a warning. */
  cloudsWithoutLogin?: readonly ('azure' | 'google')[]
  /**
   * The credentials that policies may name. If undefined, names are not checked at load time and an
   * unknown one fails every call.
   */
  registries?: KnownRegistries
  /**
   * Returns a TUF mirror's trusted root as JSON, if known. An undefined mirror means Sigstore's
   * public-good instance.
   */
  trustedRoot?: (mirror: string | undefined) => string | undefined
  /**
   * SHA-256 hex of the TUF roots that the mirror's trusted root descends from; none where the
   * operator named none. A policy that names another root must not load.
   */
  tufRootHashes?: (mirror: string | undefined) => readonly string[] | undefined
  /** The revocation mode of notary attestors whose policy sets none. Default: `strict`. */
  notaryRevocation?: RevocationMode
  /**
   * Which exceptions are accepted. By default, one is refused if it may apply outside its own
   * namespace. A caller without a config passes `ANY_REACH`.
   */
  exceptions?: ExceptionOptions
  /** Objects that are neither policies nor exceptions are left out with a warning. Without it each of them is an error. */
  ignoreOtherKinds?: boolean
  /** The `exceptions` of each cluster that lists its own. Only advice depends on them. */
  exceptionLists?: readonly { cluster: string; keys: readonly string[] }[]
  /** CRDs that MutatingPolicies may use, beside those in the files. */
  definitions?: readonly JsonObject[]
  /**
   * Allows `http.*` in namespaced policies. Their authors can then send request data to the hosts
   * in `http.allow`.
   */
  httpInNamespacedPolicies?: boolean
  /**
   * The default for namespaced documents, like that of a kubectl context. Without it, documents
   * must name their namespace.
   */
  defaultNamespace?: string
  /** Whether a cluster uses the policy with this key for image reviews. Only warnings depend on it. */
  isForImageReviews?: (key: string) => boolean
  /** The `policies` of each cluster that lists its own. Only warnings depend on them. */
  policyLists?: readonly (readonly string[])[]
  /** The clusters that have no `api` login, so that the functions cannot read their namespaces' labels. */
  clustersWithoutApi?: readonly { name: string; policies?: readonly string[] | undefined }[]
  /** `outcomes.onMissing: deny`: validate knows only the signatures that the seal holds. */
  needsSeal?: boolean
  /** Accepts policies with evaluation mode JSON. They apply to files and cannot be deployed. */
  jsonMode?: boolean
  /**
   * Epoch milliseconds: exceptions and pinned certificates that have expired by then get a warning.
   * Expiry is checked at request time, so this only keeps an expired exception from being refused.
   */
  now?: number
}
