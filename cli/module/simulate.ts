import { objectAt } from '#shared/json/fields.ts'
import { findContradiction, toSettings } from '#shared/tools/apiserver/input/flags.ts'
import { abortable } from './abort.ts'
import { createWebhookClients } from './answers.ts'
import {
  type CheckedOptions,
  flag,
  type OptionReaders,
  oneOf,
  readOptions,
  record,
  text,
} from './arguments.ts'
import { COMMON_READERS, findEmptyTexts, toInputFiles } from './inputs.ts'
import { toJsonValue } from './json.ts'
import { play, type SimulateArguments } from './play.ts'
import type { ManifestInput, ModuleSimulateOptions, SimulationReport } from './types.ts'

const READERS = {
  ...COMMON_READERS,
  with: toInputFiles,
  answers: createWebhookClients,
  operation: oneOf(['CREATE', 'UPDATE', 'DELETE', 'CONNECT']),
  subresource: text,
  patch: (value, name) => toJsonValue(Array.isArray(value) ? value : record(value, name), name),
  patchType: oneOf(['strategic', 'merge', 'json', 'apply']),
  body: (value, name) => objectAt(toJsonValue(record(value, name), name)),
  dryRun: flag,
  validate: oneOf(['strict', 'warn', 'ignore']),
} satisfies OptionReaders<ModuleSimulateOptions>

/**
 * Submits manifests to a model of the API server, as `countersign simulate` does. Webhooks are
 * answered from `answers` alone. Rejects with a TypeError for a wrong argument.
 */
export async function simulate(
  manifests: ManifestInput,
  options: ModuleSimulateOptions = {},
): Promise<SimulationReport> {
  const checked = readOptions(options, READERS)
  const given: SimulateArguments = {
    manifests: toInputFiles(manifests, 'manifests'),
    cluster: checked.with ?? [],
    old: checked.old ?? [],
    answers: checked.answers ?? new Map(),
    settings: getSettings(checked),
    errors: findEmptyTexts({ manifests, with: options.with, old: options.old }),
  }
  return abortable(checked.signal, (checkpoint) => play(given, checkpoint))
}

function getSettings(options: CheckedOptions<typeof READERS>): SimulateArguments['settings'] {
  const contradiction = findContradiction({ ...options, old: options.old?.[0] }, options.operation)
  if (contradiction !== undefined)
    throw new TypeError(contradiction.replace('--patch-type', 'patchType').replaceAll('--', ''))
  return { ...toSettings(options), minor: options.kubernetes }
}
