import * as z from 'zod'
import { AZURE_LOGIN } from './azure.ts'
import { GOOGLE_KMS } from './google.ts'
import { AWS_REGION, ENV_NAME, KMS_KEY, ORIGIN, set, text } from './values.ts'

/** A path segment other than `.` and `..`. */
const SEGMENT = '(?!\\.{1,2}(?:/|$))[A-Za-z0-9_.-]+'
const VAULT_PATH = text(
  new RegExp(`^${SEGMENT}(?:/${SEGMENT})*$`),
  'expected a path without a leading or trailing /',
)

const VAULT = z.strictObject({
  address: ORIGIN.describe('The active node or a load balancer: redirects are not followed.'),
  tokenEnv: ENV_NAME.describe(
    'Environment variable with a token that may read the keys, and verify with verifyRemotely.',
  ),
  mount: VAULT_PATH.default('transit').describe('Path of the transit engine.'),
  namespace: VAULT_PATH.exactOptional().describe('Vault namespace of the transit engine, if any.'),
})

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
    'The HashiCorp Vault or OpenBao server for hashivault:// and openbao:// keys.',
  ),
  google: GOOGLE_KMS.exactOptional().describe(
    'The login for gcpkms:// keys. Defaults to application default credentials.',
  ),
})
