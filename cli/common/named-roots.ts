import type { Config } from '#shared/deployment/config.ts'
import type { TrustSources } from '#shared/policy/compile/cosign.ts'
import { normalizeMirror, PUBLIC_GOOD } from '#shared/signature/sigstore/mirror.ts'
import type { NamedRoot } from '#shared/tools/fleet/signers/trust.ts'

/** The root of the public-good instance and those of the config, whether or not a policy uses them. */
export function listNamedRoots(config: Config | undefined, sources: TrustSources): NamedRoot[] {
  const others = (config?.trust ?? [])
    .map(({ mirror }) => mirror)
    .filter((mirror) => normalizeMirror(mirror) !== PUBLIC_GOOD)
  return [undefined, ...others].flatMap((mirror) => {
    const root = sources.trustedRoot?.(mirror)
    return root === undefined ? [] : [{ mirror, root }]
  })
}
