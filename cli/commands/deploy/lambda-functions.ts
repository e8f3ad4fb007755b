import * as z from 'zod'
import { CommandError } from '#cli/common/errors.ts'
import type { AwsPlatform } from '#functions/adapters/aws/client.ts'
import { describeAwsError } from '#functions/adapters/aws/errors.ts'
import { nodeFetch } from '#functions/adapters/network-node.ts'
import { wait, withTimeout } from '#shared/timeout.ts'
import type { Job } from './job.ts'
import { callLambda, type LambdaCall } from './lambda-api.ts'
import { VersionDown } from './rollout.ts'

/** Milliseconds. It outlasts a cold start and the longest webhook timeout. */
const CALL_TIMEOUT_MS = 60_000
/** The pauses after a throttled call, milliseconds. The check competes with the clusters' calls. */
const THROTTLED_PAUSES_MS = [200, 1000, 3000]
/** What Lambda calls the code of a function without an alias. */
export const LATEST = '$LATEST'

/** A deployed function, as its template's tool knows it. */
export interface LambdaFunction {
  /** `mutate`, `validate`, `image-review` or `controller`. */
  kind: string
  /** It names the account, so that other credentials cannot reach a function of the same name. */
  arn: string
  /** Absent if clusters call the function's latest code. */
  alias?: string | undefined
  /** The version that was published last. */
  latest?: string | undefined
}

/** A function, and one of its versions. */
export type AtVersion<Deployed = LambdaFunction> = Deployed & { version: string }

export function toName({ arn, version }: AtVersion): string {
  return `${arn.split(':')[6]}:${version}`
}

/** What Lambda returns for a function that has thrown, exited or timed out. */
const FAILED = z.object({ errorMessage: z.string() })
const ALIAS = z.object({ FunctionVersion: z.string() })

/** The calls to Lambda that the check takes, with the user's own credentials. They throw `CommandError`. */
export class LambdaApi {
  readonly #platform: AwsPlatform
  readonly #signal: AbortSignal

  constructor({ io }: Job, profile: string | undefined) {
    this.#platform = { env: io.env, fetch: nodeFetch, profile }
    this.#signal = io.signal
  }

  /** The version behind the function's alias. There is none if either was deleted. */
  async readAlias({ arn, alias }: LambdaFunction): Promise<string | undefined> {
    const call = { method: 'GET', path: `aliases/${alias}` } as const
    const { status, json } = await this.#call('GetAlias', arn, call, [404])
    const version = ALIAS.safeParse(json).data?.FunctionVersion
    if (version !== undefined || status === 404) return version
    throw new CommandError(`lambda:GetAlias on ${arn}: the response names no version`)
  }

  async moveAlias({ arn, alias, version }: AtVersion): Promise<void> {
    const body = { FunctionVersion: version }
    await this.#call('UpdateAlias', arn, { method: 'PUT', path: `aliases/${alias}`, body })
  }

  /** Also throws `VersionDown`. */
  async invoke(invoked: AtVersion, body: object): Promise<unknown> {
    const { arn, version } = invoked
    const qualified = version === LATEST ? arn : `${arn}:${version}`
    const call = { method: 'POST', path: 'invocations', body } as const
    // With 409 and 502, Lambda says that it cannot start the function, as without a network or a key.
    const { status, json } = await this.#call('InvokeFunction', qualified, call, [409, 429, 502])
    if (status !== 200)
      throw new VersionDown(`Lambda could not run ${toName(invoked)}, and answered ${status}`)
    if (!FAILED.safeParse(json).success) return json
    throw new VersionDown(`${toName(invoked)} has crashed or timed out: its log has the error`)
  }

  async #call(
    action: string,
    arn: string,
    { path, ...call }: Omit<LambdaCall, 'region'>,
    expected: readonly number[] = [],
  ) {
    const what = `lambda:${action} on ${arn}`
    const request = {
      ...call,
      region: arn.split(':')[3] ?? '',
      path: `/2015-03-31/functions/${encodeURIComponent(arn)}/${path}`,
    }
    const send = () =>
      withTimeout(this.#signal, CALL_TIMEOUT_MS, 'Lambda', (signal) =>
        callLambda(this.#platform, request, signal),
      ).catch((cause) => {
        throw new CommandError(`${what}: ${describeAwsError(cause).reason}`, { cause })
      })
    let response = await send()
    for (const pauseMs of THROTTLED_PAUSES_MS) {
      if (response.status !== 429) break
      await wait(pauseMs, this.#signal).catch(() => undefined)
      response = await send()
    }
    const { status } = response
    if (status < 300 || expected.includes(status)) return response
    const advice = status === 403 ? '; allow that to the AWS credentials in your environment' : ''
    throw new CommandError(`${what}: Lambda answered ${status}${advice}`)
  }
}
