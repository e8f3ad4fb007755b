import { badInput } from '#cli/common/errors.ts'
import { refuseExistingFile } from '#cli/common/output/new-file.ts'

export interface PrintFlags {
  output: string
  outputFile?: string
}

/** Checks the output flags beside `flag`, which prints documents for the policy folder. */
export function checkPrintFlags(flag: string, { output, outputFile }: PrintFlags): void {
  if (output !== 'text' && output !== 'yaml')
    throw badInput(`${flag} prints YAML: leave out -o ${output}`)
  refuseExistingFile(outputFile)
}
