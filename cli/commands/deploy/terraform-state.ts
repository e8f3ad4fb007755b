import * as z from 'zod'
import { CommandError } from '#cli/common/errors.ts'
import { STAGE_VARIABLE } from '#functions/middleware/metrics.ts'
import type { LambdaFunction } from './lambda/functions.ts'

/** A Lambda function that our Terraform module created. */
export interface ModuleFunction extends LambdaFunction {
  /** Its zip file, relative to the project. */
  zip: string
  /** The SHA-256 of the code that Lambda has, in base64. */
  codeHash: string | undefined
  /** The statements of its role's policy. There are none if the role is the user's own. */
  statements: { Sid?: string | undefined }[]
}

const INSTANCE = z.object({ index_key: z.unknown().optional(), attributes: z.unknown().optional() })
const STATE = z.object({
  resources: z
    .array(
      z.object({
        module: z.string().optional(),
        type: z.string(),
        name: z.string(),
        instances: z.array(INSTANCE),
      }),
    )
    .default([]),
})
const FUNCTION = z.object({
  arn: z.string(),
  version: z.string(),
  filename: z.string(),
  code_sha256: z.string().optional().catch(undefined),
  // This variable distinguishes the module's functions from the user's own.
  environment: z.tuple([z.object({ variables: z.object({ [STAGE_VARIABLE]: z.string() }) })]),
})
const ALIAS = z.object({ name: z.string() })
const FUNCTION_URL = z.object({ function_url: z.string() })
const ROLE_POLICY = z.object({ policy: z.string() })
const POLICY = z.object({ Statement: z.array(z.looseObject({ Sid: z.string().optional() })) })

/**
 * Lists the module's functions that have an alias, from the output of `state pull`. That output is
 * empty before the first apply.
 */
export function listModuleFunctions(text: string): ModuleFunction[] {
  const instances = parse(STATE, text.trim() || '{}').resources.flatMap(
    ({ module, type, name, instances }) =>
      instances.map((each) => ({ ...each, module, address: `${type}.${name}` })),
  )
  return instances.flatMap(({ module, address, index_key: kind, attributes }) => {
    const findBeside = (other: string) =>
      instances.find(
        (each) => each.module === module && each.address === other && each.index_key === kind,
      )?.attributes
    if (address !== 'aws_lambda_function.this' || typeof kind !== 'string') return []
    const own = FUNCTION.safeParse(attributes).data
    const alias = ALIAS.safeParse(findBeside('aws_lambda_alias.live')).data?.name
    if (own === undefined || alias === undefined) return []
    const policy = ROLE_POLICY.safeParse(findBeside('aws_iam_role_policy.function')).data?.policy
    const statements = policy === undefined ? [] : parse(POLICY, policy).Statement
    const found = FUNCTION_URL.safeParse(findBeside('aws_lambda_function_url.this')).data
    const url = found?.function_url.replace(/\/$/, '')
    const { arn, version: latest, filename: zip, code_sha256: codeHash } = own
    return { module, kind, arn, alias, url, latest, zip, codeHash, statements }
  })
}

/** The error quotes nothing, because a state may hold secrets. */
function parse<Parsed>(schema: z.ZodType<Parsed>, text: string): Parsed {
  try {
    return schema.parse(JSON.parse(text))
  } catch {
    throw new CommandError('the output of `state pull` is not a state that this version can read')
  }
}
