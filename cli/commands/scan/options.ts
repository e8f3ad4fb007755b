import { badInput } from '#cli/common/errors.ts'
import { parseOperation } from '#cli/common/flags.ts'
import type { RenderFlags } from '#cli/render/job.ts'
import { parseChartHosts } from '#cli/render/remote/hosts.ts'
import { findContradiction } from '#shared/tools/apiserver/input/flags.ts'
import { userNamed } from '#shared/tools/apiserver/input/user.ts'
import type { ScanFile, ScanInput } from '#shared/tools/scan/input.ts'
import type { ScanPorts } from '#shared/tools/scan/ports.ts'
import type { ScanNotice } from '#shared/tools/scan/report.ts'
import { parseMinor } from '#shared/tools/webhook/version.ts'

/** The options of `scan` that name a project and its registries. */
export interface ScanProjectOptions {
  verifyImages?: boolean | undefined
  registry?: string | undefined
  config?: string | undefined
  cluster?: string | undefined
  project: boolean
}

/** What a project and the registries add to a scan. */
export interface ScanProject {
  kyverno: ScanPorts['kyverno']
  /** The project's policy folder. The scan hands its Kyverno policies to `kyverno`. */
  policies: ScanFile[]
  /** The config has `ignoreOtherKinds`, so that folder may hold policies of other systems. */
  isMixed?: boolean
  kubernetes?: string
  contact?: string | undefined
  /** The project's own files and folders, absolute: they are watched, but are not manifests. */
  paths: string[]
  notices: ScanNotice[]
  /** Aborts the calls in flight. */
  close(): void
}

/** The options of `scan`, as they were typed. */
export interface ScanFlags extends RenderFlags {
  exclude?: string[]
  dryRun?: true
  watch?: true

  operation?: string
  old?: string[]
  controllers: boolean

  output?: string[]
  outputFile?: string
  strict?: true
  failOnWarn?: true
  writeBaseline?: string
  quiet?: true
  verbose?: true
}

/** Converts the options that need no file. Throws `CONFIG_INVALID` if they conflict. */
export function toScanSettings(flags: ScanFlags): Omit<ScanInput, 'files'> {
  const operation = parseOperation(flags.operation, ['CREATE', 'UPDATE', 'DELETE'])
  const contradiction = findContradiction(flags, operation)
  if (contradiction !== undefined) throw badInput(contradiction)
  if (flags.dryRun && !flags.fix) throw badInput('--dry-run needs --fix')
  if (flags.values && !flags.render) throw badInput('--values needs --render')
  if (flags.release && !flags.render) throw badInput('--release needs --render')
  if (flags.chartHost && !flags.render) throw badInput('--chart-host needs --render')
  // A mistyped host is reported even if no chart needs it.
  parseChartHosts(flags.chartHost ?? [])
  // A made-up name could pass a check that the real one fails.
  if (flags.group && !flags.user) throw badInput('--group needs --user')
  return {
    operation,
    only: flags.only,
    skip: flags.skip,
    skipKinds: flags.skipKind,
    user: flags.user ? userNamed(flags.user, flags.group) : undefined,
    namespace: flags.namespace,
    minor: parseMinor(flags.kubernetes),
    isComplete: flags.complete,
    hasControllers: flags.controllers,
    isStrict: flags.strict,
    failsOnWarnings: flags.failOnWarn,
  }
}
