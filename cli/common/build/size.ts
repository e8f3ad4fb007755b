import { CommandError } from '#cli/common/errors.ts'

export class TooLargeError extends CommandError {}

export type BuildPlatform = 'lambda' | 'workers'

const MB = 1_000_000

/** The config and policies that a function's code may hold, bytes. A printed policy takes about 750. */
const MAX_DEPLOYMENT_BYTES: Readonly<Record<BuildPlatform, number>> = {
  // Lambda takes an archive of 50 MB.
  lambda: 40 * MB,
  // Cloudflare takes 10 MB with the code, and gives a Worker 128 MB of memory.
  workers: 8 * MB,
}

const NAMES: Readonly<Record<BuildPlatform, string>> = {
  lambda: 'a Lambda function',
  workers: 'a Worker',
}

/** Why the text of a deployment does not fit into the platform's functions, if it does not. */
export function explainTooLarge({ length }: string, platform: BuildPlatform): string | undefined {
  const limit = MAX_DEPLOYMENT_BYTES[platform]
  if (length <= limit) return undefined
  return `the config and policies take ${(length / MB).toFixed(1)} MB, and ${NAMES[platform]} can hold ${limit / MB} MB. Give each vendor one policy for all its repositories, or build for some clusters and their policies with --cluster`
}
