import { hashJson } from '../../bytes.ts'
import type { Cache } from '../../cache.ts'
import type { CompiledPolicy, UnresolvedAttestor } from '../../policy/types.ts'
import { resolveAttestor } from '../../signature/resolve.ts'
import type { Attestor } from '../../signature/types.ts'
import type { AttestorInputs } from './settled.ts'

/** SHA-256 hex of the list as JSON, which keeps `['ab']` and `['a', 'b']` apart. */
export async function hashTexts(texts: readonly string[]): Promise<string> {
  return hashJson(texts)
}

/**
 * Builds an attestor from the results of its expressions. Cached by their hash, never by name
 * alone. Throws AdmissionError for an invalid key, certificate or name.
 */
export async function resolved(
  { hash }: CompiledPolicy,
  { name, draft, expressions }: UnresolvedAttestor,
  inputs: AttestorInputs,
  cache: Cache<Attestor>,
): Promise<Attestor> {
  const id = JSON.stringify([hash, name, inputs.hash])
  const known = cache.get(id, 0)
  if (known !== undefined) return known
  const texts = expressions.map(({ at }, index) => ({ at, text: inputs.texts[index] ?? '' }))
  const attestor = await resolveAttestor(draft, texts)
  cache.set(id, attestor, Number.POSITIVE_INFINITY)
  return attestor
}
