import * as z from 'zod'
import { AZURE_LOGIN } from './azure.ts'
import { GOOGLE_KMS } from './google.ts'
import {
  AWS_REGION,
  checkFields,
  ENV_NAME,
  type Issue,
  KMS_KEY,
  ORIGIN,
  set,
  text,
} from './values.ts'

/** A path segment other than `.` and `..`. */
const SEGMENT = '(?!\\.{1,2}(?:/|$))[A-Za-z0-9_.-]+'
const VAULT_PATH = text(
  new RegExp(`^${SEGMENT}(?:/${SEGMENT})*$`),
  'expected a path without a leading or trailing /',
)

function describeRole(method: string) {
  return {
    role: text(/^[\w.@-]+$/, 'expected the name of a role').describe('The role to log in to.'),
    mount: VAULT_PATH.default(method).describe('Path of the auth method, below auth/.'),
    namespace: VAULT_PATH.exactOptional().describe(
      'Vault namespace of the auth method. Defaults to that of the transit engine.',
    ),
  }
}

const KUBERNETES_LOGIN = z.strictObject({
  ...describeRole('kubernetes'),
  tokenFile: text(/^(?:\/[\w.@-]+)+$/, 'expected an absolute path')
    .default('/var/run/secrets/vault/token')
    .describe("Absolute path of the service account's token, which is read for each login."),
})

const AWS_LOGIN = z.strictObject({
  ...describeRole('aws'),
  region: AWS_REGION.exactOptional().describe(
    "The auth method's sts_region, if it has one. Defaults to the global endpoint of STS.",
  ),
  serverId: text(/^[\x21-\x7e]+$/, 'expected printable ASCII without spaces')
    .exactOptional()
    .describe(
      "The auth method's iam_server_id_header_value. Defaults to the host name in address.",
    ),
})

function checkLogin(fields: Record<string, unknown>): Issue[] {
  const given = ['tokenEnv', 'kubernetes', 'aws'].filter((name) => Object.hasOwn(fields, name))
  if (given.length === 1) return []
  return [{ path: [], message: 'give either tokenEnv, or kubernetes, or aws' }]
}

const VAULT = z
  .strictObject({
    address: ORIGIN.describe('The active node or a load balancer: redirects are not followed.'),
    tokenEnv: ENV_NAME.exactOptional().describe(
      'Environment variable with a token that may read the keys, and verify with verifyRemotely. The token is renewed.',
    ),
    kubernetes: KUBERNETES_LOGIN.exactOptional().describe(
      "Log in with the Pod's service account. Only on a server.",
    ),
    aws: AWS_LOGIN.exactOptional().describe("Log in with the function's AWS role."),
    mount: VAULT_PATH.default('transit').describe('Path of the transit engine.'),
    namespace: VAULT_PATH.exactOptional().describe(
      'Vault namespace of the transit engine, if any.',
    ),
  })
  .check(checkFields(checkLogin))

export const KMS = z.strictObject({
  region: AWS_REGION.exactOptional().describe('Region of references that are not ARNs.'),
  preferRegion: AWS_REGION.exactOptional().describe(
    'Region whose replica is used when a reference is the ARN of a multi-region key (mrk-…) in another region.',
  ),
  endpoints: set(ORIGIN)
    .default([])
    .describe(
      'Endpoints that an awskms:// reference may name. Signed requests go there: list only your own.',
    ),
  verifyRemotely: z
    .boolean()
    .default(false)
    .describe(
      'Also have the key service verify each signature (kms:Verify, transit verify), for its audit trail and so that disabling a key takes effect sooner.',
    ),
  additionalKeys: set(KMS_KEY)
    .min(1)
    .exactOptional()
    .describe(
      "Signing keys that the functions' roles may read although no built policy names them, such as those of later policy bundles.",
    ),
  azure: AZURE_LOGIN.exactOptional().describe(
    'The login for azurekms:// keys. It has clientSecretEnv, tokenFileEnv or awsRole.',
  ),
  vault: VAULT.exactOptional().describe(
    'The HashiCorp Vault or OpenBao server for hashivault:// and openbao:// keys. It has tokenEnv, kubernetes or aws.',
  ),
  google: GOOGLE_KMS.exactOptional().describe(
    'The login for gcpkms:// keys. Defaults to application default credentials.',
  ),
})
