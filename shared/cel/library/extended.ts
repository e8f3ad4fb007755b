import { type Library, overload, string } from '../run/implementation.ts'
import { authorizers } from './authorizer.ts'
import { cidrs } from './cidr.ts'
import { coreLibrary } from './core.ts'
import { encoders } from './encoders.ts'
import { formats } from './format.ts'
import { ips } from './ip.ts'
import { kyvernoFunctions } from './kyverno.ts'
import { kyvernoHostFunctions } from './kyverno-host.ts'
import { math } from './math.ts'
import { namedFormats } from './named-formats.ts'
import { quantities } from './quantity.ts'
import { kubernetesRegexes, regexExtension } from './regexes.ts'
import { semvers } from './semver.ts'
import { urls } from './url.ts'

const ESCAPES: Readonly<Record<string, string>> = { '~': '~0', '/': '~1' }

/** `jsonpatch.escapeKey`: a key as one segment of a JSON pointer. */
const jsonPatches: Library = {
  string_jsonpatch_escapeKey_string: overload('jsonpatch.escapeKey', [string], (key) =>
    key.replace(/[~/]/g, (character) => ESCAPES[character] ?? character),
  ),
}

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

/** The functions of the `kyverno` profile, without those that Kyverno itself defines. */
export const kyvernoLibrary: Library = {
  ...kubernetesLibrary,
  ...regexExtension,
  ...math,
  ...encoders,
}

/** Loaded only for a policy that calls something outside `coreLibrary`. */
export const extendedLibrary: Library = {
  ...kyvernoLibrary,
  ...kyvernoFunctions,
  ...kyvernoHostFunctions,
}
