import { statSync } from 'node:fs'
import { badInput } from '../errors.ts'

/** Throws `CommandError` if printed policies or exceptions would replace a file. */
export function refuseExistingFile(outputFile = '-'): void {
  if (outputFile !== '-' && statSync(outputFile, { throwIfNoEntry: false })?.isFile())
    throw badInput(`${outputFile} exists, and may have policies that you enforce: name a new file`)
}
