import { badInput, throwIfErrors } from '#cli/common/errors.ts'
import { parseOperation, parseTimeout } from '#cli/common/flags.ts'
import { readInput } from '#cli/common/input.ts'
import type { Io } from '#cli/common/io.ts'
import type { Operation } from '#shared/admission/types.ts'
import { isJsonObject, type JsonValue } from '#shared/json.ts'
import { readInputDocuments } from '#shared/tools/apiserver/input/documents.ts'
import { findContradiction, toSettings } from '#shared/tools/apiserver/input/flags.ts'
import type { SimulationInput } from '#shared/tools/apiserver/input/options.ts'
import type { SimulateOptions } from './options.ts'

const OPERATIONS: readonly Operation[] = ['CREATE', 'UPDATE', 'DELETE', 'CONNECT']

/** Reads the request options. Throws `CONFIG_INVALID` if they conflict. */
export async function readRequestSettings(
  io: Io,
  options: SimulateOptions,
): Promise<Omit<SimulationInput, 'manifests' | 'cluster'>> {
  const operation = parseOperation(options.operation, OPERATIONS)
  const contradiction = findContradiction(options, operation)
  if (contradiction !== undefined) throw badInput(contradiction)
  if (options.ca && !options.forward) throw badInput('--ca needs --forward')
  const patch = await valueGiven(io, '--patch', options.patch)
  const body = await valueGiven(io, '--body', options.body)
  if (body !== undefined && !isJsonObject(body)) throw badInput('--body: expected a map')
  return {
    ...toSettings({ ...options, operation, patch, body }),
    isCollection: options.all,
    timeoutMs: getTimeout(options),
  }
}

/** Like kubectl, takes 0 for no limit. */
function getTimeout({ timeout = '0' }: SimulateOptions): number | undefined {
  const ms = parseTimeout(timeout)
  if (ms !== undefined || /^0s?$/.test(timeout)) return ms
  throw badInput(`--timeout ${timeout}: expected a duration such as 10s or 500ms`)
}

/** The JSON or YAML that follows a flag, or that of the file that it names. */
async function valueGiven(
  io: Io,
  flag: string,
  given: string | undefined,
): Promise<JsonValue | undefined> {
  if (given === undefined) return undefined
  const isInline = /^\s*([[{]|$)|:\s/.test(given)
  const { file, text } = isInline ? { file: flag, text: given } : await readInput(io, given)
  const { documents, errors } = readInputDocuments(file, text)
  throwIfErrors(errors)
  if (documents.length !== 1)
    throw badInput(`${file}: expected one document, found ${documents.length}`)
  return documents[0]?.value
}
