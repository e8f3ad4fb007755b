import * as z from 'zod'
import { LOGIN_NAMES } from '#shared/deployment/logins.ts'
import { isRecord } from '#shared/json.ts'
import { API_SERVER, AWS_REGION, ENV_NAME, either, file, type Issue, text } from './values.ts'

const EKS_NAME = text(/^[0-9A-Za-z][\w-]{0,99}$/, 'expected the name of an EKS cluster')

export const EKS_CLUSTER = z.strictObject({
  cluster: EKS_NAME.describe('Name of the cluster in EKS.'),
  region: AWS_REGION.describe('Its region.'),
})

const EKS_LOGIN = z.strictObject({
  roleArn: text(
    /^arn:aws[a-z-]*:iam::[0-9]{12}:role\/([\w+=,.@-]+\/)*[\w+=,.@-]{1,64}$/,
    'expected the ARN of an IAM role, such as arn:aws:iam::123456789012:role/countersign-api',
  )
    .exactOptional()
    .describe("The IAM role to assume for this login. Defaults to the function's own role."),
  cluster: EKS_NAME.exactOptional().describe("Overrides the cluster's eks.cluster."),
  region: AWS_REGION.exactOptional().describe("Overrides the cluster's eks.region."),
})

const LOGIN = {
  tokenEnv: ENV_NAME.exactOptional().describe(
    'Environment variable with the token of a service account that is used for nothing else.',
  ),
  tokenFile: text(/^(\/|[A-Za-z]:[\\/])\S/, 'expected an absolute path')
    .exactOptional()
    .describe(
      'Absolute path of a file with such a token, which is read for each request. Only a server has files.',
    ),
  eks: z
    .union([z.literal(true), EKS_LOGIN], 'expected true or an object')
    .exactOptional()
    .describe('Log in to EKS with an IAM role, in place of a token.'),
  server: API_SERVER.exactOptional().describe("Overrides the cluster's server for this login."),
  caFile: file('prod-ca.pem')
    .exactOptional()
    .describe(
      "Overrides the cluster's caFile for this login. With a server on another host or port, it defaults to the public CAs.",
    ),
}

/** A login to the cluster's API server, with these further keys. */
export function login<Shape extends z.ZodRawShape>(more: Shape) {
  return either(
    ['tokenEnv', 'tokenFile', 'eks'].map((key) => ({ required: [key] })),
    z.strictObject({ ...LOGIN, ...more }),
  )
}

export type LoginDocument = z.output<z.ZodObject<typeof LOGIN>>

/** Checks that each login of a cluster has an address. */
export function checkAddresses(cluster: Record<string, unknown>): Issue[] {
  if (cluster.server !== undefined) return []
  const lacking = LOGIN_NAMES.filter((name) => {
    const section = cluster[name]
    return isRecord(section) && section.server === undefined
  })
  return [...lacking, ...(cluster.caFile === undefined ? [] : ['caFile'])].map((key) => ({
    path: [key],
    message: "needs the URL of the API server: set server beside the cluster's name",
  }))
}
