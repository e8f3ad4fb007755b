import { onTestFinished, vi } from 'vitest'

/** Hides this machine's own AWS credentials from the SDK's provider chain until the test ends. */
export function hideAwsCredentials(): void {
  for (const name of Object.keys(process.env)) {
    if (/^AWS_(?!EC2_METADATA_DISABLED|SDK_JS)/.test(name)) vi.stubEnv(name, undefined)
  }
  vi.stubEnv('AWS_CONFIG_FILE', '/nowhere/config')
  vi.stubEnv('AWS_SHARED_CREDENTIALS_FILE', '/nowhere/credentials')
  onTestFinished(() => void vi.unstubAllEnvs())
}
