import { existsSync } from 'node:fs'
import path from 'node:path'
import { BaseSequencer, type TestSpecification, type TestUserConfig } from 'vitest/node'

/**
 * Starts these files of a suite first, so that none of them runs alone at the end. In a new checkout vitest knows no durations, and takes a
 * short file for a quick one. `.ci/run` lists the slowest files.
 */
export function startFirst(
  folder: string,
  names: readonly string[],
): Pick<TestUserConfig, 'sequence'> {
  // Vitest ignores `--sequence.shuffle.files` if the config has an order.
  if (process.argv.some((word) => word.startsWith('--sequence.shuffle'))) return {}
  class Sequencer extends BaseSequencer {
    override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
      const first = names.map((name) => path.join(this.ctx.config.root, folder, `${name}.test.ts`))
      const missing = first.find((file) => !existsSync(file))
      if (missing)
        throw new Error(`${missing} does not exist: correct the suite's vitest.config.ts`)
      const rank = ({ moduleId }: TestSpecification) =>
        first.includes(moduleId) ? first.indexOf(moduleId) : first.length
      return (await super.sort(files)).sort((a, b) => rank(a) - rank(b))
    }
  }
  return { sequence: { sequencer: Sequencer } }
}
