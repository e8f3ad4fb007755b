import { statSync } from 'node:fs'
import { badInput } from '#cli/common/errors.ts'

export interface PrintFlags {
  output: string
  outputFile?: string
}

/** Checks the output flags beside `flag`, which prints documents for the policy folder. */
export function checkPrintFlags(flag: string, { output, outputFile = '-' }: PrintFlags): void {
  if (output !== 'text' && output !== 'yaml')
    throw badInput(`${flag} prints YAML: leave out -o ${output}`)
  if (outputFile !== '-' && statSync(outputFile, { throwIfNoEntry: false })?.isFile())
    throw badInput(`${outputFile} exists, and may have policies that you enforce: name a new file`)
}
