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

/** An instance of a resource or a data source in the state. */
export interface Instance {
  module: string | undefined
  /** Such as `aws_lambda_alias.live`. */
  resource: string
  /** The function, key or domain that it is for. */
  key: unknown
  /** The tool plans to replace it, because its creation has failed or somebody has run `taint`. */
  isTainted: boolean
  attributes: unknown
}

const INSTANCE = z.object({
  index_key: z.unknown().optional(),
  status: z.string().optional(),
  attributes: z.unknown().optional(),
})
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

/** Reads the output of `state pull`. That output is empty before the first apply. */
export function parseState(text: string): Instance[] {
  return parse(STATE, text.trim() || '{}').resources.flatMap(({ module, type, name, instances }) =>
    instances.map(({ index_key: key, status, attributes }) => ({
      module,
      resource: `${type}.${name}`,
      key,
      isTainted: status === 'tainted',
      attributes,
    })),
  )
}

/** Finds the instance of another resource that is for the same function, key or domain. */
export function findBeside(
  state: readonly Instance[],
  { module, key }: Instance,
  resource: string,
) {
  return state.find(
    (each) => each.module === module && each.resource === resource && each.key === key,
  )
}

/** Whether the instance's module has any instance of this resource. */
export function hasInModule(state: readonly Instance[], { module }: Instance, resource: string) {
  return state.some((each) => each.module === module && each.resource === resource)
}

/**
 * Leaves out the user's own modules, where a name such as `aws_kms_key.this` is common too. The two
 * marks need nothing of AWS, so even an apply that has failed early has recorded them.
 */
export function selectOwn(state: readonly Instance[]): Instance[] {
  const modules = state
    .filter(({ resource }) => resource === 'terraform_data.checks')
    .filter((each) => hasInModule(state, each, 'archive_file.code'))
    .map(({ module }) => module)
  return state.filter(({ module }) => modules.includes(module))
}

/** The address that the tool's commands take. */
export function toAddress({ module, resource, key }: Instance): string {
  return `${module === undefined ? '' : `${module}.`}${resource}[${JSON.stringify(key)}]`
}

/** Lists the module's functions that have an alias. */
export function listModuleFunctions(state: readonly Instance[]): ModuleFunction[] {
  return state.flatMap((instance) => {
    const { module, resource, key: kind, attributes } = instance
    const readBeside = (other: string) => findBeside(state, instance, other)?.attributes
    if (resource !== 'aws_lambda_function.this' || typeof kind !== 'string') return []
    const own = FUNCTION.safeParse(attributes).data
    const alias = ALIAS.safeParse(readBeside('aws_lambda_alias.live')).data?.name
    if (own === undefined || alias === undefined) return []
    const policy = ROLE_POLICY.safeParse(readBeside('aws_iam_role_policy.function')).data?.policy
    const statements = policy === undefined ? [] : parse(POLICY, policy).Statement
    const found = FUNCTION_URL.safeParse(readBeside('aws_lambda_function_url.this')).data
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
