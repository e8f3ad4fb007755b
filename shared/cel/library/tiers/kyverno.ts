import type { Library } from '../../run/implementation.ts'
import { authorizers } from '../authorizer.ts'
import { cidrs } from '../cidr.ts'
import { encoders } from '../encoders.ts'
import { formats } from '../format.ts'
import { ips } from '../ip.ts'
import { jsonPatches } from '../jsonpatch.ts'
import { math } from '../math.ts'
import { namedFormats } from '../named-formats.ts'
import { quantities } from '../quantity.ts'
import { kubernetesRegexes, regexExtension } from '../regexes.ts'
import { semvers } from '../semver.ts'
import { urls } from '../url.ts'
import { coreLibrary } from './core.ts'

/** Everything the API server's environment may call. */
export const kubernetesLibrary: Library = {
  ...coreLibrary,
  ...formats,
  ...kubernetesRegexes,
  ...urls,
  ...ips,
  ...cidrs,
  ...quantities,
  ...semvers,
  ...namedFormats,
  ...authorizers,
  ...jsonPatches,
}

/**
 * The largest tier: every function of the `kyverno` profile. Kyverno's own functions
 * (../kyverno.ts, ../kyverno-host.ts) are added separately.
 */
export const kyvernoLibrary: Library = {
  ...kubernetesLibrary,
  ...regexExtension,
  ...math,
  ...encoders,
}
