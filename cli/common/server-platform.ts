import { nodeHash } from '#functions/adapters/hash-node.ts'
import { nodeNetwork } from '#functions/adapters/network-node.ts'
import type { EnvVars, Platform } from '#functions/adapters/ports.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import type { LogPort } from '#shared/ports.ts'

/** The Platform of a Node process that outlives its requests. */
export function serverPlatform(env: EnvVars, log: LogPort): Platform {
  return {
    env,
    log,
    hash: nodeHash,
    ...nodeNetwork,
    sharesQuestions: true,
    maxBodyBytes: MAX_BODY_BYTES,
  }
}
