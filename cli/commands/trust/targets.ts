import path from 'node:path'
import { CommandError } from '#cli/common/errors.ts'
import { compileFiles } from '#cli/common/policy-folder/load.ts'
import { saveConfig } from '#cli/config/edit.ts'
import { checkConfig } from '#cli/config/files.ts'
import { readPolicyFolder } from '#cli/config/policy-files.ts'
import { getPolicyOptions } from '#cli/config/policy-settings.ts'
import { loadPublicGoodSeed, TRUSTED_ROOT } from '#cli/config/trust/seed.ts'
import { redoIfChanged } from '#cli/files/edit.ts'
import { resolveFrom } from '#cli/files/resolve.ts'
import { readYaml } from '#cli/files/yaml.ts'
import { fromUtf8 } from '#shared/bytes.ts'
import type { Config } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import { checkMirror, normalizeMirror, PUBLIC_GOOD } from '#shared/signature/sigstore/mirror.ts'

export interface TargetOptions {
  config?: string
  mirror?: string
  root?: string
  out?: string
  check?: true
}

/** A trusted root to refresh, with paths usable from the working directory. */
export interface Target {
  mirror: string
  file: string
  root?: string | undefined
  /** The file that the config lists for the mirror. It may differ from `file`. */
  listed?: string | undefined
  /** Set to check the copy in this package in place of the file, because the project uses that. */
  isPackaged?: boolean
}

/** The trusted root named by the options, else all that the project uses, else the public-good one. */
export async function getTargets(options: TargetOptions): Promise<Target[]> {
  const { config: configFile, mirror, root, out, check } = options
  const folder = path.dirname(configFile ?? '.')
  // The files of the entries are not loaded, because they may need repair.
  const config = configFile === undefined ? undefined : checkConfig(await readYaml(configFile))
  const entries = (config?.trust ?? []).map((entry) => ({
    mirror: normalizeMirror(entry.mirror),
    file: resolveFrom(folder, entry.trustedRoot),
    listed: resolveFrom(folder, entry.trustedRoot),
    root: entry.root && resolveFrom(folder, entry.root),
  }))
  const requested = checkMirror(mirror)
  const entry = entries.find((each) => each.mirror === requested)
  const usual = path.join(folder, TRUSTED_ROOT)
  const isTaken = requested === PUBLIC_GOOD && entries.some(({ file }) => isSameFile(file, usual))
  const target = {
    mirror: requested,
    file: out ?? entry?.file ?? (isTaken ? path.join(folder, 'public_good_root.json') : usual),
    root: root ?? entry?.root,
    listed: entry?.file,
    isPackaged: Boolean(check && config && requested === PUBLIC_GOOD && !entry && !out),
  }
  const isNamed = mirror !== undefined || root !== undefined || out !== undefined
  const others = isNamed ? [] : entries
  if (config && others.length > 0 && (entry || !(await usesPublicGood(config, folder))))
    return entries
  const owner = entries.find((each) => each !== entry && isSameFile(each.file, target.file))
  if (owner !== undefined) {
    const message = `${target.file} is the trusted root of ${owner.mirror}: name another file for ${requested} with --out`
    throw new CommandError(message)
  }
  return [...others, target]
}

export function isSameFile(a: string, b: string | undefined): boolean {
  return b !== undefined && path.resolve(a) === path.resolve(b)
}

/**
 * True if a policy needs the public-good root. A project that uses only its own Sigstore may be
 * unable to reach the public one.
 */
async function usesPublicGood(config: Config, folder: string): Promise<boolean> {
  const asked = new Set<string>()
  const note = (mirror: string | undefined) => void asked.add(normalizeMirror(mirror))
  // Any root will do, since the policies are not run.
  const anyRoot = fromUtf8(loadPublicGoodSeed().trustedRoot)
  const options = { trustedRoot: (mirror?: string) => note(mirror) ?? anyRoot, tufRootHashes: note }
  try {
    // Every file counts, so that a folder which is refused for now still gets its root.
    const { files } = await readPolicyFolder(resolveFrom(folder, config.policies))
    await compileFiles(files, [], getPolicyOptions(config, { options }, Date.now()))
  } catch (thrown) {
    // Policies that cannot be read are reported by `lint`, and must not hold up a refresh.
    if (!(thrown instanceof AdmissionError)) throw thrown
  }
  return asked.has(PUBLIC_GOOD)
}

/**
 * Adds the target to the config's `trust` list, and returns whether it did. A file outside the
 * config's folder is left out, because other checkouts of the project would not have it.
 */
export async function addToConfig(configFile: string, target: Target): Promise<boolean> {
  const toEntryPath = (file: string | undefined) => {
    if (file === undefined) return undefined
    const relative = path.relative(path.dirname(configFile), file)
    const steps = relative.split(path.sep)
    return steps[0] === '..' || path.isAbsolute(relative) ? undefined : steps.join('/')
  }
  const trustedRoot = toEntryPath(target.file)
  if (trustedRoot === undefined) return false
  const mirror = target.mirror === PUBLIC_GOOD ? undefined : target.mirror
  const value = { mirror, trustedRoot, root: toEntryPath(target.root) }
  await redoIfChanged(async () => {
    const yaml = await readYaml(configFile)
    const { length } = checkConfig(yaml).trust ?? []
    await saveConfig(yaml, [{ path: ['trust', length], value }])
  })
  return true
}
