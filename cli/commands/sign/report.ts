import { addPlainHttpHint } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { print } from '#cli/common/output/print.ts'
import type { AdmissionError } from '#shared/errors.ts'
import type { Claim } from './claim.ts'
import { formatPinned, type NamedImage, type SigningSubject } from './images.ts'
import type { SigningOptions } from './options.ts'
import type { PushedSignature } from './signing.ts'

/** The result for one manifest. A manifest without one was skipped, because another failed. */
type Outcome =
  | { status: 'signed'; signature: PushedSignature }
  | { status: 'unchanged' }
  | { status: 'failed'; reason: string }

/** Prints progress on standard error, and the final result for scripts on standard output. */
export class SigningReport {
  readonly #io: Io
  readonly #claim: Claim
  readonly #outcomes = new Map<string, Outcome>()

  constructor(io: Io, claim: Claim) {
    this.#io = io
    this.#claim = claim
  }

  note(text: string): void {
    this.#io.err(`countersign ${this.#claim.command}: ${text}\n`)
  }

  record(subject: SigningSubject, outcome: Outcome): void {
    const pinned = formatPinned(subject)
    this.#outcomes.set(pinned, outcome)
    if (outcome.status === 'failed') this.note(`${pinned}: ${outcome.reason}`)
    if (outcome.status === 'unchanged') this.#io.err(`already signed by this key: ${pinned}\n`)
    if (outcome.status !== 'signed') return
    const { identity, logEntries } = outcome.signature
    const lines = [
      `${this.#claim.command}ed ${pinned}`,
      ...(identity ? [`  as ${identity.subject} of ${identity.issuer}`] : []),
      ...logEntries.map(({ url, logIndex }) => `  entry ${logIndex} of ${url}`),
    ]
    this.#io.err(`${lines.join('\n')}\n`)
  }

  has(status: Outcome['status']): boolean {
    return [...this.#outcomes.values()].some((outcome) => outcome.status === status)
  }

  /** Text output has one line for each completely signed image, because pipelines read it. */
  print(images: readonly NamedImage[], { layout, output }: SigningOptions): void {
    const described = images.map(({ subject, below }) => ({
      image: subject.reference.text,
      ...this.#describe(subject),
      manifests: below.map((each) => this.#describe(each)),
    }))
    const { predicateType } = this.#claim
    const isDone = ({ status }: { status: string }) => status === 'signed' || status === 'unchanged'
    print(this.#io, output, { predicateType, layout, images: described }, () =>
      described
        .filter((image) => [image, ...image.manifests].every(isDone))
        .map(({ reference }) => `${reference}\n`)
        .join(''),
    )
  }

  #describe(subject: SigningSubject) {
    const outcome = this.#outcomes.get(formatPinned(subject))
    const signature = outcome?.status === 'signed' ? outcome.signature : undefined
    return {
      reference: formatPinned(subject),
      digest: subject.descriptor.digest,
      status: outcome?.status ?? 'skipped',
      ...(outcome?.status === 'failed' && { reason: outcome.reason }),
      ...signature?.identity,
      ...(signature && { logEntries: signature.logEntries }),
    }
  }
}

/** Returns the message of a registry error, with a hint if there is one. */
export function addHint(error: AdmissionError): string {
  const { reason, message } = error
  if (reason === 'untrusted-token-service') return `${message}; allow that host with --token-host`
  if (reason === 'no-credential') return `${message}; log in with docker login`
  return addPlainHttpHint(message, error)
}
