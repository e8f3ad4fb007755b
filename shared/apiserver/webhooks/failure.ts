/** A call that gave no usable answer. This is all that `failurePolicy: Ignore` forgives. */
export class CallFailure extends Error {
  override readonly name = 'CallFailure'
}

/** A failure of the HTTP client, decoding included. */
export function clientFailure(cause: string): CallFailure {
  return new CallFailure(`failed to call webhook: ${cause}`)
}
