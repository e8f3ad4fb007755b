/** With the value `each`, a policy verifies each platform of an image index in place of the index. */
export const PLATFORMS_ANNOTATION = 'countersign.dev/platforms'

/**
 * The platforms of an index, or why it cannot be verified by them. The list is empty for an image
 * that is no index. Seals store it as JSON.
 */
export type PlatformList = { name: string; digest: string }[] | string

/** Adds the platform for which a policy has not passed to its message. */
export function namePlatform(message: string, platform: string | undefined): string {
  return platform === undefined ? message : `${message} (platform ${platform})`
}
