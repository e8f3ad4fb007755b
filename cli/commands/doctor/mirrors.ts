import type { Io } from '#cli/common/io.ts'
import { serverPlatform } from '#cli/common/server-platform.ts'
import { type Diagnosis, ok, skip, warn } from '#cli/common/webhooks/diagnosis.ts'
import { createLive } from '#functions/adapters/live.ts'
import { createKms } from '#functions/adapters/ports.ts'
import { withSecrets } from '#functions/adapters/variables.ts'
import type { Config } from '#shared/deployment/config.ts'
import { toAdmissionError } from '#shared/errors.ts'
import { isReference, parseReference } from '#shared/image/reference.ts'
import { createRouteFinder } from '#shared/registry/mirrors/rules.ts'
import { toRepository } from '#shared/registry/resolve.ts'
import { formatRepository } from '#shared/registry/types.ts'

const FROM_HERE =
  "doctor uses this machine's network and variables: look for mirror-failed in the log of the functions"

/**
 * Asks each mirror of the named image for it, with the config's login. The reviews cannot show a
 * broken mirror, since the functions fall back. No name is made up, which a cache might create.
 */
export async function checkMirrors(
  config: Config,
  image: string | undefined,
  { env, signal }: Io,
): Promise<Diagnosis[]> {
  const { mirrors: rules } = config.registries
  if (rules === undefined) return []
  const reference = image !== undefined && isReference(image) ? parseReference(image) : undefined
  const route = reference && createRouteFinder(rules)(toRepository(reference))
  if (reference === undefined || route === undefined) {
    const origins = rules.map(({ origin }) => origin).join(', ')
    return [skip('mirrors', 'no mirror was asked', `pass an image of ${origins} with --image`)]
  }
  const platform = withSecrets(
    config,
    serverPlatform(env, () => undefined),
  )
  return Promise.all(
    route.mirrors.map(async (mirror) => {
      const name = formatRepository(mirror)
      try {
        const session = createLive(config, platform, createKms(platform)).registry.session(signal)
        const at = { ...reference, registry: mirror.host, repository: mirror.repository }
        const { digest } = (await session.resolve(at)).descriptor
        return ok('mirrors', `${name} has the image, as ${digest}`)
      } catch (thrown) {
        const { code, message } = toAdmissionError(thrown, `reading ${name}`)
        const fix =
          code === 'REGISTRY_NOT_FOUND'
            ? 'check the prefix in registries.mirrors, and that the mirror may fetch the image'
            : FROM_HERE
        return warn('mirrors', message.includes(mirror.host) ? message : `${name}: ${message}`, fix)
      }
    }),
  )
}
