import { getName } from '../../../json/fields.ts'
import { getIdentity, placed } from '../../apiserver/input/cluster.ts'
import type { QuotaCharge, StoredCharges } from '../../apiserver/input/quota-charges.ts'
import type { QuotaLedger } from '../../apiserver/input/quota-ledger.ts'
import type { ScanRequest } from './server.ts'

/** Keeps the charges of each manifest of an apply together, with those of its Pods. */
export class ManifestCharges {
  readonly #ledger: QuotaLedger
  readonly #stored: StoredCharges
  readonly #byIdentity = new Map<string, readonly QuotaCharge[]>()

  constructor(ledger: QuotaLedger, stored: StoredCharges) {
    this.#ledger = ledger
    this.#stored = stored
  }

  /**
   * Frees what an earlier copy of the manifest uses. The result must be called with the verdict
   * before the next manifest is sent. Undefined if no quota applies.
   */
  open({ sent, written }: ScanRequest): ((isDenied: boolean) => void) | undefined {
    const ledger = this.#ledger
    const { namespace = '', operation } = sent
    if (!ledger.hasQuota(namespace)) return undefined
    const identity = getIdentity(placed(written, namespace))
    const stored = operation === 'CREATE' ? this.#stored.get(namespace).get(identity) : undefined
    const before = ledger.mark
    ledger.cancel(this.#byIdentity.get(identity) ?? stored ?? [])
    const own = ledger.mark
    return (isDenied) => {
      if (isDenied) ledger.cancel(ledger.listSince(before))
      else if (getName(written) !== '') this.#byIdentity.set(identity, ledger.listSince(own))
    }
  }
}
