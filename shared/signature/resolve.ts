import { isJsonObject, type JsonValue } from '../json.ts'
import { createCosignKeyAttestor } from './attestor.ts'
import type { Attestor, AttestorDraft } from './types.ts'

/** A string to fill into an attestor draft, and its path there. */
export interface DraftText {
  at: readonly (string | number)[]
  text: string
}

/**
 * Fills the strings into a draft and validates it like an attestor written out in a policy, loading
 * the code for its kind. Throws `KEY_INVALID`, `CONFIG_INVALID` or `POLICY_INVALID`.
 */
export async function resolveAttestor(
  draft: AttestorDraft,
  texts: readonly DraftText[],
): Promise<Attestor> {
  const filled = withTexts(draft, texts)
  switch (filled.kind) {
    case 'notary': {
      const { createNotaryAttestor } = await import('./notary/attestor.ts')
      return createNotaryAttestor(filled)
    }
    case 'cosign-key': {
      const { key, ...fields } = filled
      const attestor = await createCosignKeyAttestor({ ...fields, ...key })
      // `createCosignKeyAttestor` validates only the key.
      if (attestor.trust !== undefined) await (await sigstore()).loadSignerAndTrust(attestor)
      return attestor
    }
    case 'cosign-keyless':
      return (await sigstore()).createKeylessAttestor(filled)
    case 'cosign-certificate':
      return (await sigstore()).createCertificateAttestor(filled)
  }
}

function sigstore() {
  return import('./sigstore/attestor.ts')
}

function withTexts(draft: AttestorDraft, texts: readonly DraftText[]): AttestorDraft {
  // The casts hold: a draft is JSON, and setting a string field does not change its type.
  const json = draft as unknown as JsonValue
  return texts.reduce(
    (value, { at, text }) => withText(value, at, text),
    json,
  ) as unknown as AttestorDraft
}

function withText(
  value: JsonValue | undefined,
  [step, ...rest]: readonly (string | number)[],
  text: string,
): JsonValue {
  if (step === undefined) return text
  if (Array.isArray(value)) {
    return value.map((item, index) => (index === step ? withText(item, rest, text) : item))
  }
  const fields = isJsonObject(value) ? value : {}
  return { ...fields, [step]: withText(fields[step], rest, text) }
}
