import { userNamed } from '#shared/tools/apiserver/input/user.ts'
import { findUnrenderedInFiles } from '#shared/tools/scan/cluster/unrendered.ts'
import type { ScanInput } from '#shared/tools/scan/input.ts'
import { scanFiles } from '#shared/tools/scan/judge/scan.ts'
import type { ScanReport } from '#shared/tools/scan/report.ts'
import { abortable } from './abort.ts'
import {
  type CheckedOptions,
  flag,
  type OptionReaders,
  oneOf,
  readOptions,
  text,
  texts,
} from './arguments.ts'
import { COMMON_READERS, findEmptyTexts, toInputFiles } from './inputs.ts'
import { toPlainJson } from './json.ts'
import type { FixResult, ManifestInput, ModuleScanOptions } from './types.ts'

const READERS = {
  ...COMMON_READERS,
  policies: toInputFiles,
  library: toInputFiles,
  only: texts,
  skip: texts,
  skipKind: texts,
  operation: oneOf(['CREATE', 'UPDATE', 'DELETE']),
  baseline: (value, name) => ({ name, text: text(value, name) }),
  strict: flag,
  failOnWarn: flag,
} satisfies OptionReaders<ModuleScanOptions>

/**
 * Checks manifests as `countersign scan` does. They passed only if `exitCode` is 0: text that
 * cannot be read is among the report's `faults`. Rejects with a TypeError for a wrong argument.
 */
export async function scan(
  manifests: ManifestInput,
  options: ModuleScanOptions = {},
): Promise<ScanReport> {
  const checked = readOptions(options, READERS)
  const input = scanInput(manifests, checked, options)
  return abortable(checked.signal, async (progress) =>
    toPlainJson(await scanFiles(input, { now: Date.now(), progress })),
  )
}

/** The manifests with every fix that is certain, as `countersign scan --fix` would write them. */
export async function fix(
  manifests: ManifestInput,
  options: ModuleScanOptions = {},
): Promise<FixResult> {
  const checked = readOptions(options, READERS)
  const input = scanInput(manifests, checked, options)
  return abortable(checked.signal, async (progress) => {
    const { fixFiles } = await import('#shared/tools/scan/fix/files.ts')
    const ports = { now: Date.now(), progress }
    const { changes, left, after } = await fixFiles(
      input,
      (each) => scanFiles(each, ports),
      () => true,
    )
    const changed = new Map(changes.map(({ name, after, fixed }) => [name, { text: after, fixed }]))
    const files = input.files.map((file) => ({ ...file, fixed: 0, ...changed.get(file.name) }))
    return toPlainJson({ files, left, report: after })
  })
}

function scanInput(
  manifests: ManifestInput,
  options: CheckedOptions<typeof READERS>,
  given: ModuleScanOptions,
): ScanInput {
  const { policies, only, skip, old, operation, namespace, baseline, user, group } = options
  if (group?.length && !user) throw new TypeError('group needs user')
  if (old?.length && operation === 'CREATE') throw new TypeError('a CREATE has no old object')
  const files = toInputFiles(manifests, 'manifests')
  return {
    files,
    policies,
    only,
    skip,
    old,
    operation,
    namespace,
    baseline,
    // `render` can make a baseline of any report.
    isForBaseline: true,
    libraries: options.library,
    skipKinds: options.skipKind,
    user: user === undefined ? undefined : userNamed(user, group),
    minor: options.kubernetes,
    isComplete: options.complete,
    hasControllers: options.controllers,
    isStrict: options.strict,
    failsOnWarnings: options.failOnWarn,
    errors: [
      ...findEmptyTexts({
        manifests,
        policies: given.policies,
        library: given.library,
        old: given.old,
      }),
      ...findUnrenderedInFiles([...(policies ?? []), ...files]),
    ],
  }
}
