import manifest from '../../package.json' with { type: 'json' }

// esbuild replaces these names, in the command line and in each function.
declare const COUNTERSIGN_VERSION: string | undefined
declare const COUNTERSIGN_BUILD: string | undefined

/** Only sources that run without a build read the manifest, so compiled code holds nothing else of it. */
export const VERSION =
  typeof COUNTERSIGN_VERSION === 'string' ? COUNTERSIGN_VERSION : manifest.version

/**
 * The hash of the sources that this code was compiled from. It tells two builds of one version
 * apart. Sources that run without a build have none.
 */
export const BUILD = typeof COUNTERSIGN_BUILD === 'string' ? COUNTERSIGN_BUILD : undefined
