/** The version and the build of Countersign that a command or a function runs. */
export interface CodeVersion {
  version: string
  /** The hash of the sources. */
  build?: string | undefined
}

/** Writes the build as semantic versioning does: `0.6.0+0123456789ab`. */
export function formatVersion({ version, build }: CodeVersion): string {
  return build === undefined ? version : `${version}+${build}`
}

/**
 * True if both have the same version but different code. An unknown build does not count as
 * different.
 */
export function isOtherBuild(found: Partial<CodeVersion>, own: Partial<CodeVersion>): boolean {
  if (found.version !== own.version) return false
  return found.build !== undefined && own.build !== undefined && found.build !== own.build
}

/** True for functions from before 0.10.0, of which commands say only that they have to be deployed again. */
export function isTooOld({ version = '' }: Partial<CodeVersion>): boolean {
  return /^0\.\d\./.test(version)
}

/** True for functions of 0.10, whose config can select rules for which no webhooks are generated. */
export function mayHaveOlderRules({ version = '' }: Partial<CodeVersion>): boolean {
  return version.startsWith('0.10.')
}

const VERSION = /^(\d+\.\d+\.\d+)(?:-([^+]+))?(?:\+.*)?$/

/**
 * True if `found` comes after `own`, in the order 0.9.0, 0.10.0-dev, 0.10.0. Every earlier release
 * has a version of that form, so a version of another form counts as newer.
 */
export function isNewerVersion(found: string, own: string): boolean {
  const [, release, suffix] = VERSION.exec(found) ?? []
  const [, ownRelease = '', ownSuffix] = VERSION.exec(own) ?? []
  if (release === undefined) return found !== own
  if (release !== ownRelease) return sortsAfter(release, ownRelease)
  return ownSuffix !== undefined && (suffix === undefined || sortsAfter(suffix, ownSuffix))
}

function sortsAfter(text: string, other: string): boolean {
  return text.localeCompare(other, 'en', { numeric: true }) > 0
}
