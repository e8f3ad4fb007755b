import type { Diagnostic } from '#shared/errors.ts'
import type { Selection } from './selection.ts'

/** Lambda and Workers have neither Google's metadata server nor a credential file. */
export function findGoogleErrors({ whole: { kms, registries } }: Selection): Diagnostic[] {
  const logins = [
    ...(kms.google === undefined ? [] : [{ login: kms.google, path: 'kms.google' }]),
    ...registries.credentials.flatMap((login, index) =>
      login.kind === 'google' ? [{ login, path: `registries.credentials[${index}]` }] : [],
    ),
  ]
  return logins
    .filter(({ login }) => !login.serviceAccountKeyEnv && !login.workloadIdentityProvider)
    .map(({ login, path }) => ({
      path,
      message: `only a server has ${login.metadataServer ? "Google's metadata server" : 'application default credentials'}: use workloadIdentityProvider or serviceAccountKeyEnv`,
    }))
}
