import type { Catalog } from '../../apiserver/catalog.ts'
import type { StoredCharges } from '../../apiserver/input/quota-charges.ts'
import { QuotaLedger } from '../../apiserver/input/quota-ledger.ts'
import type { ScanCluster } from '../cluster/load.ts'
import type { ScanDiagnostics } from '../diagnostics.ts'
import { type JudgeSettings, ManifestJudge } from './manifest.ts'
import { ManifestCharges } from './quota.ts'
import { ScanServer } from './server.ts'

/** What checks the objects of one apply. Quota and node ports add up within it, and no further. */
export interface Apply {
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
    const apply = {
      catalog: cluster.catalog,
      server,
      judge: new ManifestJudge({ ...view, kyverno, policies, flux }, server, this.#settings),
      charges: new ManifestCharges(ledger, this.#stored),
    }
    this.#open.set(name, apply)
    return apply
  }
}
