import { printVerdicts, type Verdict } from '../peers/report.ts'
import { measureCommands } from './commands.ts'
import { measureListed } from './listed.ts'
import { parseOptions, type VendorOptions } from './options.ts'
import { measurePod, POD_CASES } from './pod.ts'

/** A part sets up once for all of its cases, and runs if one of them is chosen. */
interface Part {
  cases: readonly string[]
  measure(options: VendorOptions): Promise<Verdict[]>
}

const PARTS: readonly Part[] = [
  { cases: POD_CASES, measure: measurePod },
  { cases: ['commands'], measure: measureCommands },
  { cases: ['listed'], measure: measureListed },
]

const CASES = PARTS.flatMap(({ cases }) => cases)

const USAGE = `Usage: npm run bench -- --vendors [--case NAME]… [--count N]… [--short] [--beside CHECKOUT]
  --case    ${CASES.join(', ')} (default: all)
  --count   a number of vendors to compare with none (default: 100 and 1000)
  --short   a third of the rounds, for a first look
  --beside  another built checkout, whose cold Pod without vendors is measured too
COUNTERSIGN_CLI names another build of the command to measure.`

/** Returns the exit code: 1 if a target is missed, and 2 for bad arguments. Throws on a wrong verdict. */
export async function benchVendors(args: string[]): Promise<number> {
  let options: VendorOptions
  try {
    options = parseOptions(args, CASES)
  } catch (thrown) {
    console.error(`${thrown instanceof Error ? thrown.message : thrown}\n${USAGE}`)
    return 2
  }
  const verdicts: Verdict[] = []
  for (const { cases, measure } of PARTS) {
    if (cases.some((name) => options.cases.includes(name)))
      verdicts.push(...(await measure(options)))
  }
  console.log('\nThe targets')
  return printVerdicts(verdicts) ? 0 : 1
}
