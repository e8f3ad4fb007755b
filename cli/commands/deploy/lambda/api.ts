import * as z from 'zod'
import { CommandError } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { getErrorName, getStatus } from '#functions/adapters/aws/errors.ts'
import { VersionDown } from '../rollout.ts'
import { LambdaClient } from './client.ts'
import { cannotStart } from './errors.ts'
import { type AtVersion, LATEST, type LambdaFunction, parseArn, toName } from './functions.ts'

/** What Lambda returns for a function that has thrown, exited or timed out. */
const FAILED = z.object({ errorMessage: z.string() })

/** The calls to Lambda that a deployment makes. They throw `CommandError`. */
export class LambdaApi {
  readonly #client: LambdaClient
  readonly #signal: AbortSignal

  constructor(io: Io, profile: string | undefined) {
    this.#client = new LambdaClient(io, profile)
    this.#signal = io.signal
  }

  /** The version behind the function's alias. There is none if either was deleted. */
  async readAlias({ arn, alias }: LambdaFunction): Promise<string | undefined> {
    const call = this.#describe('GetAlias', arn)
    const found = await this.#client
      .call(call, (lambda, options) => lambda.getAlias({ FunctionName: arn, Name: alias }, options))
      .catch((thrown: Error) => {
        if (getStatus(thrown.cause) !== 404) throw thrown
      })
    if (found === undefined) return undefined
    if (found.FunctionVersion !== undefined) return found.FunctionVersion
    throw new CommandError(`${call.what}: the response names no version`)
  }

  async moveAlias({ arn, alias, version }: AtVersion): Promise<void> {
    const input = { FunctionName: arn, Name: alias, FunctionVersion: version }
    await this.#client.call(this.#describe('UpdateAlias', arn), (lambda, options) =>
      lambda.updateAlias(input, options),
    )
  }

  /** Throws `VersionDown` if the version itself crashes or cannot start. */
  async invoke(invoked: AtVersion, body: object): Promise<unknown> {
    const { arn, version } = invoked
    const FunctionName = version === LATEST ? arn : `${arn}:${version}`
    const input = { FunctionName, Payload: JSON.stringify(body) }
    const result = await this.#client
      .call(this.#describe('InvokeFunction', FunctionName), async (lambda, options) => {
        const { Payload } = await lambda.invoke(input, options)
        return JSON.parse(Payload?.transformToString() || 'null')
      })
      .catch((thrown: Error) => {
        if (!cannotStart(thrown.cause)) throw thrown
        const name = getErrorName(thrown.cause)
        throw new VersionDown(`Lambda cannot start ${toName(invoked)}, and answered ${name}`)
      })
    if (!FAILED.safeParse(result).success) return result
    throw new VersionDown(`${toName(invoked)} has crashed or timed out: its log has the error`)
  }

  #describe(action: string, arn: string) {
    const { region } = parseArn(arn)
    return { what: `lambda:${action} on ${arn}`, region, signal: this.#signal }
  }
}
