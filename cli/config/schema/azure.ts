import * as z from 'zod'
import { checkFields, ENV_NAME, type Issue } from './values.ts'

/** The optional fields of a login to Azure, which `kms.azure` and `provider: azure` share. */
export function describeAzureOptions(prefix: string) {
  const describe = (text: string) =>
    prefix === '' ? text.charAt(0).toUpperCase() + text.slice(1) : prefix + text
  return {
    clientSecretEnv: ENV_NAME.exactOptional().describe(
      describe('variable with the application secret.'),
    ),
    tokenFileEnv: ENV_NAME.exactOptional().describe(
      describe(
        'variable with the path of a workload identity token, such as AZURE_FEDERATED_TOKEN_FILE.',
      ),
    ),
    awsRole: z
      .literal(true)
      .exactOptional()
      .describe(describe("log in with the function's AWS role, which the application must trust.")),
    cloud: z
      .enum(['AzurePublicCloud', 'AzureUSGovernmentCloud', 'AzureChinaCloud'])
      .exactOptional()
      .describe(describe("the tenant's cloud. Defaults to AzurePublicCloud.")),
  }
}

const AZURE_PROOFS = ['clientSecretEnv', 'tokenFileEnv', 'awsRole']

/** Checks that a login has exactly one way to prove who it is. */
export function checkAzureProof(fields: Record<string, unknown>): Issue[] {
  if (AZURE_PROOFS.filter((name) => Object.hasOwn(fields, name)).length === 1) return []
  return [{ path: [], message: 'give either clientSecretEnv, or tokenFileEnv, or awsRole' }]
}

export const AZURE_LOGIN = z
  .strictObject({
    tenantEnv: ENV_NAME.describe('Variable with the directory (tenant) ID.'),
    clientIdEnv: ENV_NAME.describe('Variable with the application ID.'),
    ...describeAzureOptions(''),
  })
  .check(checkFields(checkAzureProof))
