import { text } from 'countersign:deployment'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createJsonLog } from '#functions/adapters/log.ts'
import { nodeNetwork } from '#functions/adapters/network-node.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import { STAGE_VARIABLE, withStage } from '#functions/middleware/metrics.ts'
import { parseDeployment } from '#shared/deployment/embedded.ts'
import { LAMBDA_MAX_BODY_BYTES } from '#shared/limits/review.ts'

/** The deployment embedded in this function bundle. */
export const deployment = parseDeployment(text)

/** Lambda: secrets in the environment, one log line per decision on standard output. */
export const platform: Platform = {
  env: process.env,
  log: withStage(
    createJsonLog((line) => process.stdout.write(`${line}\n`)),
    process.env[STAGE_VARIABLE],
  ),
  hash: nodeHash,
  ...nodeNetwork,
  metrics: true,
  maxBodyBytes: LAMBDA_MAX_BODY_BYTES,
}
