import type { ExitCode } from '#cli/common/io.ts'

/** A Pod runs the image, a new Pod or a restart would, or only a rollback would. */
export const USE_STATES = ['runs', 'would-start', 'rollback'] as const

export type UseState = (typeof USE_STATES)[number]

/** What `audit --image` writes as JSON and YAML. */
export interface ImageReport {
  exitCode: ExitCode
  time: string
  /** The values of `--image`. */
  images: readonly string[]
  /** The image and its copies, which a block takes. */
  digests: readonly FoundDigest[]
  derived: readonly DerivedImage[]
  /** Where the digests were named or seen. */
  repositories: readonly string[]
  clusters: readonly SearchedCluster[]
  unknown: readonly Gap[]
}

export interface FoundDigest {
  digest: string
  relation: 'named' | 'platform' | 'config' | 'layers' | 'index'
  /** The value that names it, the index of a platform, the digest with the same config or layers, or the digest that an index holds. */
  of: string
}

/** An image in the clusters that has all layers of the sought one, and is no copy of it. */
export interface DerivedImage {
  digest: string
  /** The digest of the sought image. */
  of: string
  /** The value of `--image` that adds it to a block. */
  image: string
}

export interface SearchedCluster {
  name: string
  /** Why the cluster could not be read. */
  error?: string | undefined
  pods: number
  /** The workload resources of which a dump has no object. The cluster may have none either. */
  notInDump?: readonly string[]
  matches: readonly Match[]
}

/** One image of one top owner. */
export interface Match {
  namespace: string
  kind: string
  name: string
  state: UseState
  /** As the spec has it. */
  image: string
  /** Absent if only the name or the config's digest is known. */
  digest?: string | undefined
  /** The image is one of `derived`. */
  isDerived?: true
  /** The names of containers and image volumes. */
  containers: readonly string[]
  /** `Kind/name` of each Pod, workload or revision that has the image. */
  objects: readonly string[]
}

/** Something that may hide a match. */
export interface Gap {
  message: string
  /** It can hide only a rollback, and so does not change the exit code. */
  isRollbackOnly?: true
  /** A node has an image that no registry is known to have. This does not change the exit code either. */
  isImported?: true
}
