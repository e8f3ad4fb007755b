import type { Lambda } from '@aws-sdk/client-lambda'
import * as z from 'zod'
import type { Io } from '#cli/common/io.ts'
import { getStatus } from '#functions/adapters/aws/errors.ts'
import { LambdaClient } from '../lambda/client.ts'
import { parseArn } from '../lambda/functions.ts'
import { findBeside, hasInModule, type Instance, toAddress } from '../terraform-state.ts'
import { openKms } from './kms.ts'

/** A resource that the state lacks, although it has the function or the key that it belongs to. */
export interface Missing {
  address: string
  /** Its id for `import`, or a placeholder if only AWS knows it. */
  id: string
  /** Asks AWS, and returns the id if the resource exists. Throws if AWS does not say. */
  find(): Promise<string | undefined>
}

const ALIAS = 'live'
const URL = 'aws_lambda_function_url.this'
/** The deployment can go on without the answer, so a call is repeated only a few times. */
const ATTEMPTS = 3

const WITH_ARN = z.object({ arn: z.string().startsWith('arn:') })
const POLICY = z.object({ Statement: z.array(z.object({ Sid: z.string().optional() })) })

/** The list is empty for a finished deployment, which therefore costs no call to AWS. */
export function listMissing(io: Io, state: readonly Instance[]): Missing[] {
  return state.flatMap((instance) => {
    const arn = WITH_ARN.safeParse(instance.attributes).data?.arn
    if (arn === undefined || instance.isTainted) return []
    if (instance.resource === 'aws_lambda_function.this')
      return listForFunction(io, state, instance, arn)
    return instance.resource === 'aws_kms_key.this' ? listForKey(io, state, instance, arn) : []
  })
}

function listForFunction(io: Io, state: readonly Instance[], owner: Instance, arn: string) {
  const { name, region } = parseArn(arn)
  const client = new LambdaClient(io, undefined)
  const has = (resource: string) => findBeside(state, owner, resource) !== undefined
  const input = { FunctionName: arn, Qualifier: ALIAS }

  function describe(
    resource: string,
    id: string,
    action: string,
    send: (lambda: Lambda, options: { abortSignal: AbortSignal }) => Promise<unknown>,
  ): Missing[] {
    if (has(resource)) return []
    const what = `lambda:${action} on ${arn}`
    const find = () =>
      client.call({ what, region, signal: io.signal, attempts: ATTEMPTS }, send).then(
        (found) => (found ? id : undefined),
        (thrown: Error) => {
          if (getStatus(thrown.cause) === 404) return undefined
          throw thrown
        },
      )
    return [{ address: toAddress({ ...owner, resource }), id, find }]
  }

  const describePermission = (sid: string) =>
    describe(
      `aws_lambda_permission.${sid.replaceAll('-', '_')}`,
      `${name}:${ALIAS}/${sid}`,
      'GetPolicy',
      async (lambda, options) => {
        const { Policy = '' } = await lambda.getPolicy(input, options)
        return POLICY.parse(JSON.parse(Policy)).Statement.some(({ Sid }) => Sid === sid)
      },
    )

  const id = `${name}/${ALIAS}`
  // The apply moves an imported alias without a check, so that is only for one that nobody calls yet.
  const alias =
    has(URL) || has('aws_lambda_permission.api')
      ? []
      : describe('aws_lambda_alias.live', id, 'GetAlias', (lambda, options) =>
          lambda.getAlias({ FunctionName: arn, Name: ALIAS }, options),
        )
  if (owner.key === 'controller') return alias
  const frontDoor = hasInModule(state, owner, 'aws_apigatewayv2_api.this')
    ? describePermission('api')
    : [
        ...describe(URL, id, 'GetFunctionUrlConfig', (lambda, options) =>
          lambda.getFunctionUrlConfig(input, options),
        ),
        ...describePermission('url'),
        ...describePermission('invoke-by-url'),
      ]
  const isPinged = hasInModule(state, owner, 'aws_cloudwatch_event_rule.ping')
  return [...alias, ...frontDoor, ...(isPinged ? describePermission('ping') : [])]
}

/** Only an alias of the state's own key counts. The apply would take any other from a key in use. */
function listForKey(io: Io, state: readonly Instance[], owner: Instance, arn: string): Missing[] {
  const resource = 'aws_kms_alias.this'
  if (findBeside(state, owner, resource)) return []
  const find = async () => {
    const aliases = await openKms(io, parseArn(arn).region).listAliases(arn.split('/').at(-1))
    return aliases.length === 1 ? aliases[0]?.AliasName : undefined
  }
  return [{ address: toAddress({ ...owner, resource }), id: 'alias/NAME', find }]
}
