import { getName } from '../../../json/fields.ts'
import type { Catalog } from '../../apiserver/catalog.ts'
import { getIdentity, placed } from '../../apiserver/input/cluster.ts'
import type { QuotaCharge, StoredCharges } from '../../apiserver/input/quota-charges.ts'
import { QuotaLedger } from '../../apiserver/input/quota-ledger.ts'
import type { ScanCluster } from '../cluster/load.ts'
import type { ScanDiagnostics } from '../diagnostics.ts'
import { type JudgeSettings, ManifestJudge } from './manifest.ts'
import { createMask, type MessageMask } from './mask.ts'
import { type ScanRequest, ScanServer } from './server.ts'

const SECRETS = { group: '', resource: 'secrets' }

/** What checks the objects of one apply. Quota and node ports add up within it, and no further. */
export interface Apply {
  /** Hides the credentials in URLs, and the Secrets that a policy may have as its params. */
  mask: MessageMask
  catalog: Catalog
  server: ScanServer
  judge: ManifestJudge
  charges: ManifestCharges
}

/** The applies of a scan. The files of a rendered one are together, so only the latest is kept. */
export class Applies {
  readonly #cluster: ScanCluster
  readonly #stored: StoredCharges
  readonly #diagnostics: ScanDiagnostics
  readonly #settings: JudgeSettings
  readonly #open = new Map<string, Apply>()

  constructor(
    cluster: ScanCluster,
    stored: StoredCharges,
    diagnostics: ScanDiagnostics,
    settings: JudgeSettings,
  ) {
    this.#cluster = cluster
    this.#stored = stored
    this.#diagnostics = diagnostics
    this.#settings = settings
  }

  /** `name` is a result of `getApply`. */
  async get(name: string): Promise<Apply> {
    const known = this.#open.get(name)
    if (known !== undefined) return known
    for (const other of this.#open.keys()) if (other !== '') this.#open.delete(other)
    const { views, kyverno, policies, flux } = this.#cluster
    const view = await views.get(name)
    const { cluster } = view.chain
    const ledger = new QuotaLedger(() => cluster, this.#stored)
    const server = new ScanServer(
      view,
      ledger,
      this.#settings.now,
      this.#diagnostics,
      kyverno?.mutate,
    )
    const readsSecrets = view.applied.some(
      ({ policy }) => policy.paramKind?.resource?.gvr.resource === SECRETS.resource,
    )
    const apply = {
      mask: createMask(readsSecrets ? cluster.list(SECRETS) : []),
      catalog: cluster.catalog,
      server,
      judge: new ManifestJudge({ ...view, kyverno, policies, flux }, server, this.#settings),
      charges: new ManifestCharges(ledger, this.#stored),
    }
    this.#open.set(name, apply)
    return apply
  }
}

/** Keeps the charges of each manifest of an apply together, with those of its Pods. */
class ManifestCharges {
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
