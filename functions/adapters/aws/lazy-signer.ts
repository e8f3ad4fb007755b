import type { AwsSignerPort } from '#shared/ports.ts'
import type { AwsPlatform } from './client.ts'

/** AWS Signer. Its client is loaded on first use, as only policies with a signing profile need it. */
export function createLazyAwsSigner(platform: AwsPlatform, now: () => number): AwsSignerPort {
  let loaded: AwsSignerPort | undefined
  return async (query, signal) => {
    const { createAwsSigner } = await import('./signer.ts')
    loaded ??= createAwsSigner(platform, now)
    return loaded(query, signal)
  }
}
