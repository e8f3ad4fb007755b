import { CommandError } from '#cli/common/errors.ts'
import { countErrors } from '#cli/files/read.ts'
import { locateErrors, readYaml } from '#cli/files/yaml.ts'
import { AdmissionError, type Diagnostic } from '#shared/errors.ts'
import { findCommonErrors } from './common.ts'
import { findLambdaErrors, findLambdaNotes } from './lambda.ts'
import type { Selection } from './selection.ts'
import { findWorkerErrors } from './workers.ts'

/** The values of `--target`, as `init` names them, and where their functions run. */
export const TARGETS = { aws: 'lambda', terraform: 'lambda', cloudflare: 'workers' } as const

export type TargetName = keyof typeof TARGETS

/** Throws `CommandError` with every reason why the target cannot serve a config. Returns its notes. */
export async function checkTarget(
  target: TargetName,
  selection: Selection,
  configFile: string,
): Promise<Diagnostic[]> {
  const isLambda = TARGETS[target] === 'lambda'
  const found = [
    ...findCommonErrors(selection),
    ...(isLambda ? findLambdaErrors(selection) : findWorkerErrors(selection)),
  ]
  if (found.length === 0) return isLambda ? findLambdaNotes(selection) : []
  // Clusters share endpoints, functions share variables, and variants share their policy's keys.
  const distinct = [
    ...new Map(found.map((each) => [`${each.path} ${each.message}`, each])).values(),
  ]
  const unplaced = new CommandError('', { errors: distinct })
  const placed = locateErrors(await readYaml(configFile), unplaced)
  const { errors } = placed instanceof AdmissionError ? placed : unplaced
  const message = `--target ${target} does not support ${configFile}: ${countErrors(errors)}`
  throw new CommandError(message, { errors })
}
