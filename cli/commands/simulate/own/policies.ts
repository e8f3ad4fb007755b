import { badInput, throwIfErrors } from '#cli/common/errors.ts'
import type { TextFile } from '#cli/files/read.ts'
import { isDefinition } from '#shared/policy/compile/definitions.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { getIdentity } from '#shared/tools/apiserver/input/cluster.ts'
import { compileKyvernoPolicies } from '#shared/tools/apiserver/input/kyverno-policies.ts'
import { isKyvernoDocument, readObjects } from '#shared/tools/apiserver/input/objects.ts'
import type { InputObject } from '#shared/tools/apiserver/source.ts'
import type { GivenObjects } from '../files.ts'

/** Throws `CONFIG_INVALID` if nothing is left to submit. */
export function withoutKyvernoDocuments({ manifests, old, cluster }: GivenObjects): GivenObjects {
  if (manifests.every(isKyvernoDocument))
    throw badInput('-f has only policies: add an object, such as a Pod, to evaluate them against')
  const others = (objects: InputObject[]) => objects.filter((each) => !isKyvernoDocument(each))
  return { manifests: others(manifests), old: others(old), cluster: others(cluster) }
}

/**
 * Compiles the given policies together with those of the files, so that exceptions apply across
 * both. If two have the same name, the last wins. Throws `CONFIG_INVALID`.
 */
export async function compileTogether(
  files: readonly TextFile[],
  given: readonly InputObject[],
  options: LoadOptions,
): Promise<readonly CompiledPolicy[]> {
  const objects = files.flatMap(({ file, text }) => readObjects(file, text).objects)
  const own = objects.filter(isKyvernoDocument)
  const definitions = objects.map(({ object }) => object).filter(isDefinition)
  const byIdentity = new Map([...own, ...given].map((each) => [getIdentity(each.object), each]))
  const { policies, errors } = await compileKyvernoPolicies([...byIdentity.values()], {
    ...options,
    definitions,
  })
  throwIfErrors(errors)
  return policies
}
