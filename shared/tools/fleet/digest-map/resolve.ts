import { type AdmissionError, toAdmissionError } from '../../../errors.ts'
import { parseReference } from '../../../image/reference.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import { isIndexType } from '../../../registry/manifest.ts'
import { distinct } from '../../grouped.ts'
import { type EvaluationPorts, POD_TIMEOUT_MS } from '../audit/evaluate-pod.ts'
import { withWorkTimeout } from '../audit/pauses.ts'
import { type Login, TagLookup } from '../audit/tags.ts'

export type Resolution = { digest: string; isIndex: boolean } | { error: AdmissionError }

/** Asks the registry about an image, with each policy's login until one works. It never rejects. */
export type ImageResolver = (
  image: string,
  policies: readonly CompiledPolicy[],
) => Promise<Resolution>

export function createImageResolver(ports: EvaluationPorts): ImageResolver {
  const known = new Map<string, Promise<Resolution>>()
  const ask = (image: string, login: Login): Promise<Resolution> =>
    withWorkTimeout(ports, POD_TIMEOUT_MS, `resolving ${image}`, async (signal) => {
      const session = new TagLookup(ports.live, signal).open(login)
      const { digest, mediaType } = (await session.resolve(parseReference(image), 'write'))
        .descriptor
      return { digest, isIndex: isIndexType(mediaType) }
    }).catch((thrown: unknown) => ({ error: toAdmissionError(thrown, `resolving ${image}`) }))
  return async (image, policies) => {
    const logins = distinct(policies.map(({ credentials }) => (credentials ? { credentials } : {})))
    const failures: Resolution[] = []
    for (const login of logins) {
      const key = JSON.stringify([image, login])
      const answer = known.get(key) ?? ask(image, login)
      known.set(key, answer)
      const found = await answer
      if ('digest' in found) return found
      failures.push(found)
    }
    return failures[0] ?? ask(image, {})
  }
}

/** True if the registry has said that it has no such image. A refusal may be due to our login. */
export function isGone({ code }: AdmissionError): boolean {
  return code === 'REGISTRY_NOT_FOUND' || code === 'IMAGE_REFERENCE_INVALID'
}
