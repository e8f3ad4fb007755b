/** esbuild replaces this name, in the command line and in each function. */
declare const COUNTERSIGN_BUILD: string | undefined

/**
 * The hash of the sources that this code was compiled from. It tells two builds of one version
 * apart. Sources that run without a build have none.
 */
export const BUILD = typeof COUNTERSIGN_BUILD === 'string' ? COUNTERSIGN_BUILD : undefined
