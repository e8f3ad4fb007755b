import type { AdmissionError } from '../../errors.ts'
import { isJsonObject, type JsonValue } from '../../json.ts'
import type { MemoryPort } from '../../ports.ts'
import type { Attestation, AttestedBlob } from '../../signature/types.ts'
import { readPayload } from './payload.ts'
import type { Live } from './types.ts'

/** The memory for the text and the values of a payload, as a multiple of the size of its blob. */
const PARSING_MEMORY_FACTOR = 5

/** A payload that a review has verified, or whose blob its seal names. */
export interface WantedPayload {
  /** The cluster and logins of the review. */
  scope: string
  attestation: Attestation
  blob: AttestedBlob
  read(): Promise<Uint8Array>
}

/**
 * Parses a payload once the instance has room for it. The replicas of an image take their turns
 * one after the other, so each reuses the value of the one before unless it has been collected.
 */
export async function parseWithinMemory(
  { scope, attestation, blob, read }: WantedPayload,
  memory: MemoryPort | undefined,
  parsed: Live['payloads'],
): Promise<JsonValue | AdmissionError> {
  const key = JSON.stringify([scope, 'intoto' in attestation, blob.digest])
  // Only JSON objects are stored below.
  const recall = () => parsed?.get(key, 0)?.deref() as JsonValue | undefined
  await memory?.reserve(blob.size * PARSING_MEMORY_FACTOR)
  const known = recall()
  if (known !== undefined) return known
  const bytes = await read()
  const value = recall() ?? readPayload(bytes, attestation.name)
  if (!(value instanceof Error) && isJsonObject(value)) {
    parsed?.set(key, new WeakRef(value), Number.POSITIVE_INFINITY)
  }
  return value
}
