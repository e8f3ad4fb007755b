import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import picomatch from 'picomatch'
import { JsonReporter, parseCLI, type TestModule } from 'vitest/node'
import { FULL_TAG, IS_FULL } from './full.ts'

const FULL_ONLY_FILE = new RegExp(`^// @module-tag ${FULL_TAG}$`, 'm')

/** A suite's files: those below `folder` that match `include`, and not `exclude`. */
interface Files {
  root: string
  folder: string
  include: string[]
  exclude: string[]
}

/**
 * Lists the files that have only variants, since vitest would import each of them to skip its tests. Files that the command line names are
 * imported all the same, so that the run can say how many variants they have.
 */
export function listLeftOut({ root, folder, include, exclude }: Files): string[] {
  if (IS_FULL || parseCLI(['vitest', ...process.argv.slice(2)]).filter.length > 0) return []
  const isInSuite = picomatch(include, { ignore: exclude })
  return listFiles(root, folder)
    .filter((file) => isInSuite(file))
    .filter((file) => FULL_ONLY_FILE.test(readFileSync(path.join(root, file), 'utf8')))
}

function listFiles(root: string, folder: string): string[] {
  return readdirSync(path.join(root, folder), { withFileTypes: true })
    .filter(({ name }) => name !== 'node_modules')
    .flatMap((entry) => {
      const file = `${folder}/${entry.name}`
      return entry.isDirectory() ? listFiles(root, file) : [file]
    })
}

/** Writes vitest's JSON report for `.ci/run`, with those files as `leftOut`. */
export class ReportWithLeftOut extends JsonReporter {
  readonly #file: string
  readonly #leftOut: readonly string[]

  constructor(outputFile: string, leftOut: readonly string[]) {
    super({ outputFile })
    this.#file = outputFile
    this.#leftOut = leftOut
  }

  override async onTestRunEnd(modules: readonly TestModule[]): Promise<void> {
    await super.onTestRunEnd(modules)
    const file = path.resolve(this.ctx.config.root, this.#file)
    const report = JSON.parse(readFileSync(file, 'utf8'))
    writeFileSync(file, JSON.stringify({ ...report, leftOut: this.#leftOut }))
  }
}
