import type { Deployed } from '../job.ts'
import type { AtVersion, LambdaFunction } from './functions.ts'

/** What differs between Terraform and CloudFormation. */
export interface LambdaTemplate<Listed extends LambdaFunction> {
  target: 'aws' | 'terraform'
  /** The command with which users deploy without a check, such as `tofu apply`. */
  plainCommand: string
  /** The AWS profile and region that the user has given the tool, if it takes any. */
  profile?: string | undefined
  region?: string | undefined
  /** Runs after the build, and before any other method. */
  prepare?(): Promise<void>
  /** The deployed functions. With `cleansUp`, it works after an interruption too. */
  listFunctions(options?: { cleansUp: boolean }): Promise<Listed[]>
  /** Like `listFunctions`, after `apply`. It throws if the last versions are another deployment's. */
  listPublished(): Promise<Listed[]>
  /** How many executions a first deployment would reserve in this region. Undefined if it cannot tell. */
  readReserved(region: string): Promise<number | undefined>
  /**
   * Keeps `plainCommand` from moving the aliases off these versions, until `release` or the next
   * build.
   */
  hold(serving: readonly AtVersion<Listed>[]): Promise<void>
  release(): Promise<void>
  /**
   * Runs the tool. The aliases of `kept` stay on those versions, which keep their permissions. The
   * tool fails if it finds an alias on another version.
   */
  apply(kept: readonly AtVersion<Listed>[]): Promise<void>
  /**
   * Gives the checked versions the traffic, and then removes the permissions that were kept for the
   * previous versions.
   */
  promote(promotion: Promotion<Listed>): Promise<void>
  /** The URLs of what `apply` has made. */
  readEndpoint(): Promise<Deployed['endpoint']>
}

export interface Promotion<Listed> {
  serving: readonly AtVersion<Listed>[]
  checked: readonly AtVersion<Listed>[]
  /** For a tool that cannot move the aliases itself. It returns once only `checked` gets calls. */
  moveAliases(): Promise<void>
}
