import {
  DefaultReporter,
  type TestCase,
  type TestModule,
  type TestSpecification,
  type TestSuite,
} from 'vitest/node'

/** Starts the line of each finished file with "n of N". Vitest's own reporter counts files only on a terminal. */
export class ProgressReporter extends DefaultReporter {
  #finished = 0
  #total = 0

  override onTestRunStart(files: readonly TestSpecification[]): void {
    this.#finished = 0
    this.#total = files.length
    super.onTestRunStart(files)
  }

  override onTestModuleEnd(file: TestModule): void {
    this.#finished++
    super.onTestModuleEnd(file)
  }

  protected override getEntityPrefix(entity: TestCase | TestModule | TestSuite): string {
    const finished = String(this.#finished).padStart(String(this.#total).length)
    return `${finished} of ${this.#total} ${super.getEntityPrefix(entity)}`
  }
}
