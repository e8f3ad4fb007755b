import * as z from 'zod'
import { checkFields, ENV_NAME, type Issue, text } from './values.ts'

/** The keys of a login, for registries and for Cloud KMS. Each description starts with `prefix`. */
export function describeGoogleLogin(prefix: string) {
  return {
    serviceAccountKeyEnv: ENV_NAME.exactOptional().describe(
      `${prefix}Variable that holds the JSON of a service account's key.`,
    ),
    workloadIdentityProvider: text(
      /^projects\/[0-9]+\/locations\/global\/workloadIdentityPools\/[a-z0-9-]+\/providers\/[a-z0-9-]+$/,
      'expected projects/NUMBER/locations/global/workloadIdentityPools/POOL/providers/PROVIDER',
    )
      .exactOptional()
      .describe(`${prefix}The workload identity provider that trusts the function's AWS role.`),
    metadataServer: z
      .boolean()
      .exactOptional()
      .describe(
        `${prefix}Log in as the workload on GKE or Cloud Run, through Google's metadata server.`,
      ),
    impersonate: text(
      /^[a-z0-9-]+@[a-z0-9.-]+\.gserviceaccount\.com$/,
      'expected the address of a service account, such as NAME@PROJECT.iam.gserviceaccount.com',
    )
      .exactOptional()
      .describe(`${prefix}A service account to impersonate after the login.`),
  }
}

/** Checks that a login has at most one source of credentials. */
export function checkGoogleLogin(fields: Record<string, unknown>): Issue[] {
  const sources = ['serviceAccountKeyEnv', 'workloadIdentityProvider', 'metadataServer']
  const [first, ...more] = sources.filter((name) => fields[name])
  return more.map((name) => ({ path: [name], message: `cannot be combined with ${first}` }))
}

export const GOOGLE_KMS = z
  .strictObject({
    ...describeGoogleLogin(''),
    endpoint: text(
      /^(https:\/\/cloudkms(\.[a-z0-9-]+\.rep|-[a-z0-9]+\.p)?\.googleapis\.com|http:\/\/(localhost|127\.0\.0\.1|\[::1\])(:[0-9]{1,5})?)$/,
      'expected https://cloudkms.REGION.rep.googleapis.com or https://cloudkms-NAME.p.googleapis.com (http:// only for localhost)',
    )
      .exactOptional()
      .describe('A regional or Private Service Connect endpoint of Cloud KMS.'),
  })
  .check(checkFields(checkGoogleLogin))
