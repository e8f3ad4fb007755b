import { readDeployment } from '#cli/common/deployment.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createApp } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { answerDirectly } from '#functions/runtimes/lambda/direct.ts'
import type { JsonObject } from '#shared/json.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import type { FakeBuild, Kind } from './service.ts'

let builds = 0

/** A new build of a project's files. Its real functions run in this process, with these variables. */
export async function buildInProcess(
  configFile: string,
  env: Record<string, string>,
): Promise<FakeBuild> {
  const { deployment } = await readDeployment(configFile)
  const platform = { env, log() {}, hash: nodeHash, maxBodyBytes: MAX_BODY_BYTES }
  const start = (kind: Kind) => {
    const phases = { [kind]: ALL_PHASES[kind] }
    const app = createApp(deployment, platform, phases)
    return { app, renewing: app, deployment, platform, phases }
  }
  const instances = { mutate: start('mutate'), validate: start('validate') }
  return {
    id: `build-${builds++}`,
    invoke: (kind, event) => answerDirectly(instances[kind], event as JsonObject, {}),
  }
}
