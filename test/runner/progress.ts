import {
  DefaultReporter,
  type TestCase,
  type TestModule,
  type TestSpecification,
  type TestSuite,
} from 'vitest/node'
import { FULL_TAG, IS_FULL } from './full.ts'
import { IS_SCALED, RANDOM_ENV } from './random.ts'

/** A file of `npm test` is named if it takes more CPU time than this, which is twice what it should. */
const NAMED_CPU_SECONDS = 2

/**
 * Starts the line of each finished file with "n of N", since vitest's own reporter counts files only on a terminal. Ends with the quick
 * files that were not quick, what the run left out, and after a failure with its seed.
 */
export class ProgressReporter extends DefaultReporter {
  #finished = 0
  #total = 0
  readonly #leftOut: readonly string[]

  constructor(leftOut: readonly string[]) {
    super()
    this.#leftOut = leftOut
  }

  override onTestRunStart(files: readonly TestSpecification[]): void {
    this.#finished = 0
    this.#total = files.length
    super.onTestRunStart(files)
  }

  override onTestModuleEnd(file: TestModule): void {
    this.#finished++
    super.onTestModuleEnd(file)
  }

  override onTestRunEnd(...args: Parameters<DefaultReporter['onTestRunEnd']>): void {
    super.onTestRunEnd(...args)
    const [files, errors, outcome] = args
    if (!IS_SCALED) this.#logCostlyFiles(files)
    const variants = files
      .flatMap(({ children }) => [...children.allTests()])
      .filter(({ tags }) => tags.includes(FULL_TAG))
    if (!IS_FULL && variants.length > 0)
      this.log(`Variants left out: ${variants.length}. To run them, set TEST_FULL=1.`)
    if (this.#leftOut.length > 0)
      this.log(`Files of variants left out: ${this.#leftOut.length}. To run them, set TEST_FULL=1.`)
    if (outcome === 'passed' && errors.length === 0) return
    const settings = Object.entries({ ...(IS_FULL && { TEST_FULL: '1' }), ...RANDOM_ENV })
    this.log(
      `To draw the same random cases again, set ${settings.map((pair) => pair.join('=')).join(' ')}`,
    )
  }

  #logCostlyFiles(files: readonly TestModule[]): void {
    const costly = files
      .map((file) => {
        const { cpuSeconds = 0 } = file.meta() as { cpuSeconds?: number }
        return { name: file.relativeModuleId, cpuSeconds }
      })
      .filter(({ cpuSeconds }) => cpuSeconds > NAMED_CPU_SECONDS)
      .sort((a, b) => b.cpuSeconds - a.cpuSeconds)
    if (costly.length > 0) this.log('Files that should take about one second of CPU, and took:')
    for (const { name, cpuSeconds } of costly)
      this.log(`${cpuSeconds.toFixed(1).padStart(6)} s  ${name}`)
  }

  protected override getEntityPrefix(entity: TestCase | TestModule | TestSuite): string {
    const finished = String(this.#finished).padStart(String(this.#total).length)
    return `${finished} of ${this.#total} ${super.getEntityPrefix(entity)}`
  }
}
