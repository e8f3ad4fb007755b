/** A way for an API server to authenticate to webhooks. It may use both. */
export type CallerCredential = 'certificate' | 'bearer'

/** The `user` of a kubeconfig. It holds paths on the API server's host and no secrets. */
export function toKubeconfigUser({
  folder,
  credentials,
}: {
  folder: string
  credentials: readonly CallerCredential[]
}): object {
  return {
    ...(credentials.includes('certificate') && {
      'client-certificate': `${folder}/client.crt`,
      'client-key': `${folder}/client.key`,
    }),
    ...(credentials.includes('bearer') && { tokenFile: `${folder}/bearer-token` }),
  }
}
