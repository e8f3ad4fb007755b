import type { World } from './world.ts'

/** The folder of the project into which the guide generates the webhooks. */
export const WEBHOOKS_FOLDER = 'deploy/prod-eu'

/** What a tool's status says once it has applied a commit, or has given up. */
export interface Outcome {
  isApplied: boolean
  /** The tool's own words. */
  message: string
}

/**
 * A running GitOps tool with two applications: the shop, in the namespace `shop`, and the webhooks.
 * Each method returns only when the tool has a result that it reached after the call.
 */
export interface Tool {
  /** Commits these objects as all of the shop's manifests. The tool gives up soon if they are refused. */
  release(objects: readonly object[]): Promise<Outcome>
  /** Makes the tool compare the shop with the last commit now, and undo what differs. */
  heal(): Promise<Outcome>
  /** Runs the tool's steps under "After an outage" in the manual, for a release that has failed. */
  retry(): Promise<Outcome>
  /**
   * Commits `WEBHOOKS_FOLDER` as it is, and gives the tool the token in `tokens/prod-eu.token`. The
   * first call sets the tool up as the guide says. The tool prunes.
   */
  releaseWebhooks(): Promise<Outcome>
  /** Stops applying the webhooks and leaves them in the cluster, as "Take the webhooks back" says. */
  leaveWebhooks(): Promise<void>
}

/** What the steps of the story act on. */
export interface Story {
  world: World
  tool: Tool
}

/** Starts a tool. Countersign's webhooks are in force by then, and the namespace `shop` exists. */
export type StartTool = (world: World) => Promise<Tool>
