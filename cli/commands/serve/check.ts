import { readDeployment } from '#cli/common/deployment.ts'
import { badInput } from '#cli/common/errors.ts'
import type { ExitCode, Io } from '#cli/common/io.ts'
import { readLines } from '#cli/common/lines.ts'
import { packageBuild, packageVersion } from '#cli/common/package.ts'
import { serverPlatform } from '#cli/common/server-platform.ts'
import { withSecrets } from '#functions/adapters/variables.ts'
import { createApp } from '#functions/app.ts'
import { describeVersion } from '#functions/check/describe.ts'
import { checkDirectly } from '#functions/check/direct.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { toAdmissionError } from '#shared/errors.ts'
import { objectAt, stringAt } from '#shared/json/fields.ts'
import { isJsonObject, type JsonObject, parseJson } from '#shared/json.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { runPreflightChecks } from './preflight.ts'
import { parseSettings, type ServeOptions } from './settings.ts'
import { readTls } from './tls.ts'

/**
 * Answers the questions of `deploy`, which runs this with `kubectl exec`: the cluster has then
 * authenticated the caller. docs/reference/formats.md#questions-to-a-server has the format.
 */
export function answerQuestions(io: Io, options: ServeOptions): Promise<ExitCode> {
  let loading: ReturnType<typeof load> | undefined
  const reply = async (question: JsonObject) => {
    loading ??= load(io, options)
    const result = await loading.then((answer) => answer(question)).catch(toFailure)
    io.out(`${JSON.stringify({ id: question.id, ...result })}\n`)
  }
  return io.killable(async (): Promise<ExitCode> => {
    const replies: Promise<void>[] = []
    for await (const lines of readLines(io.input, MAX_BODY_BYTES)) {
      for (const line of lines) {
        const question = 'text' in line ? parseJson(line.text) : undefined
        if (!isJsonObject(question)) throw badInput('each line must be a question in JSON')
        replies.push(reply(question))
      }
    }
    await Promise.all(replies)
    return 0
  })
}

async function load(io: Io, options: ServeOptions) {
  const { deployment } = await readDeployment(options.config)
  const platform = withSecrets(
    deployment.config,
    serverPlatform(io.env, () => undefined),
  )
  const app = createApp(deployment, platform, ALL_PHASES)
  return async (question: JsonObject): Promise<object> => {
    switch (question.countersign) {
      case 'start': {
        const { tlsFiles } = parseSettings(options)
        await runPreflightChecks(deployment.config, io, tlsFiles)
        if (tlsFiles !== undefined) await readTls(tlsFiles)
        return { version: packageVersion(), code: packageBuild() }
      }
      case 'trusted':
        return describeVersion(deployment, platform)
      case 'check':
        return checkDirectly(app, {
          cluster: stringAt(question, 'cluster'),
          pod: objectAt(question, 'pod'),
        })
      default:
        throw badInput('this version does not know that question')
    }
  }
}

function toFailure(thrown: unknown): { error: string } {
  const { message, errors } = toAdmissionError(thrown, 'starting')
  return { error: [message, ...errors.map((each) => `${each.path} ${each.message}`)].join(': ') }
}
