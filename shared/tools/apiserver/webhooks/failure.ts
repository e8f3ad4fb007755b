/** A call without a usable response. `failurePolicy: Ignore` applies only to these errors. */
export class CallFailure extends Error {
  override readonly name = 'CallFailure'
}

/** A failure of the HTTP client, decoding included. */
export function clientFailure(cause: string): CallFailure {
  return new CallFailure(`failed to call webhook: ${cause}`)
}
