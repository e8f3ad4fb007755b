import { fileReason } from '#cli/files/file-reason.ts'
import type { InputError } from '#shared/apiserver/source.ts'
import type { ScanNotice } from '#shared/scan/report.ts'

/** Paths that a notice names for each reason to pass one over. `--verbose` names all. */
const MAX_NAMED_PATHS = 3

type Reason =
  | 'excluded'
  | 'hidden or installed'
  | 'not manifests'
  | 'not .yaml, .yml or .json'
  | 'not built: pipe in the output of kustomize build'
  | 'used by the scan'

/** Everything that was met and is not scanned. */
export class PassedOver {
  readonly #errors = new Set<string>()
  readonly #unreadable = new Set<string>()
  readonly #passed = new Map<Reason, Set<string>>()

  /** Notes what is left out on purpose. */
  pass(reason: Reason, name: string): void {
    this.#passed.set(reason, (this.#passed.get(reason) ?? new Set<string>()).add(name))
  }

  addError(message: string): void {
    this.#errors.add(message)
  }

  isUnreadable(name: string): boolean {
    return this.#unreadable.has(name)
  }

  unreadable(name: string, thrown: unknown): void {
    this.#unreadable.add(name)
    this.addError(`cannot read ${name}: ${fileReason(thrown)}`)
  }

  errors(): InputError[] {
    return [...this.#errors].map((message) => ({ message }))
  }

  /** One notice, or none. */
  notices(isVerbose: boolean): ScanNotice[] {
    const parts = [...this.#passed].map(([reason, names]) => {
      const shown = [...names].slice(0, isVerbose ? undefined : MAX_NAMED_PATHS)
      const more = names.size > shown.length ? ` and ${names.size - shown.length} more` : ''
      return `${shown.join(', ')}${more} (${reason})`
    })
    return parts.length === 0 ? [] : [{ type: 'info', message: `skipped ${parts.join('; ')}` }]
  }
}
