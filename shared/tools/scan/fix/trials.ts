import { MAX_FIX_SCANS } from '../../../limits/scan.ts'
import { grouped } from '../../grouped.ts'
import type { ScanFile } from '../input.ts'
import type { ScannedObject, ScanReport } from '../report.ts'
import { findRegression } from './compare.ts'
import { splitInHalves } from './edit.ts'
import type { FixSetback, Repair } from './repair.ts'
import { editFile } from './text/file.ts'

interface State {
  files: readonly ScanFile[]
  report: ScanReport
}

type Scan = (files: readonly ScanFile[]) => Promise<ScanReport>

/** Tries a batch of every object in each scan, so the number of scans does not grow with the input. */
export class Trials {
  /** The state is replaced only by files that were scanned and found to be no worse. */
  state: State
  readonly #scan: Scan
  #scans = 0

  constructor(state: State, scan: Scan) {
    this.state = state
    this.#scan = scan
  }

  /** A fix to a Namespace or a param can break other objects. Such a fix is found by bisection. */
  async run(repairs: readonly Repair[]): Promise<void> {
    const groups = [repairs]
    for (const group of groups) {
      const unsettled = await this.#settle(group)
      const kinds = [...grouped(unsettled, (repair) => this.#object(repair).kind).values()]
      groups.push(...(kinds.length === 1 ? splitInHalves(unsettled) : kinds))
    }
  }

  /** Returns the repairs that are still open if one of them harms another object. */
  async #settle(group: readonly Repair[]): Promise<Repair[]> {
    while (this.#scans < MAX_FIX_SCANS) {
      const open = group.filter((repair) => repair.advance(this.#object(repair)))
      if (open.length === 0) break
      const harm = await this.#round(open)
      if (harm === undefined) continue
      if (open.length > 1) return open
      open[0]?.takeBack({ why: harm, suspects: [] })
    }
    return []
  }

  /** Keeps or reverts each batch. If a regression remains without the bad ones, only returns it. */
  async #round(open: readonly Repair[]): Promise<string | undefined> {
    const trial = await this.#attempt(open)
    const tried = open.filter(({ batch }) => batch.length > 0)
    const setbacks = this.#setbacks(tried, trial.report)
    const good = tried.filter((repair) => !setbacks.has(repair))
    const next = setbacks.size === 0 ? trial : await this.#attempt(good)
    const harm = next === this.state ? undefined : findRegression(this.state.report, next.report)
    if (harm !== undefined) return harm
    this.state = next
    for (const repair of good) repair.keep()
    for (const [repair, setback] of setbacks) repair.takeBack(setback)
    return undefined
  }

  #setbacks(tried: readonly Repair[], report: ScanReport): Map<Repair, FixSetback> {
    const setbacks = new Map<Repair, FixSetback>()
    if (report.objects.length !== this.state.report.objects.length) return setbacks
    for (const repair of tried) {
      const setback = repair.setback(this.#object(repair), this.#object(repair, report))
      if (setback !== undefined) setbacks.set(repair, setback)
    }
    return setbacks
  }

  async #attempt(repairs: readonly Repair[]): Promise<State> {
    const targets = repairs.map((repair) => ({
      ...this.#object(repair).place,
      edits: repair.batch,
      refuse: repair.refuse.bind(repair),
    }))
    const byFile = grouped(targets, ({ file }) => file)
    const files = this.state.files.map((file) => {
      const inside = byFile.get(file.name)
      return inside ? { ...file, text: editFile(file.text, inside) } : file
    })
    for (const repair of repairs) repair.dropRefused()
    if (repairs.every(({ batch }) => batch.length === 0)) return this.state
    this.#scans++
    return { files, report: await this.#scan(files) }
  }

  #object({ index }: Repair, report = this.state.report): ScannedObject {
    const object = report.objects[index]
    if (object === undefined) throw new TypeError(`the report has no object ${index}`)
    return object
  }
}
