import { examineGiven, findOmittedExceptions } from '#cli/common/policy-folder/given.ts'
import { acceptFolder } from '#cli/common/policy-folder/load.ts'
import { formatNote } from '#cli/config/policy-files.ts'
import type { SourceFile, SourceGatherer } from '#cli/sources/gather.ts'
import type { InputError } from '#shared/tools/apiserver/source.ts'
import { isRule } from '#shared/tools/scan/cluster/kinds.ts'
import { findUnrenderedInFiles } from '#shared/tools/scan/cluster/unrendered.ts'
import { listManifests } from '#shared/tools/scan/read/manifests.ts'
import type { ScanNotice } from '#shared/tools/scan/report.ts'

interface Checked {
  files: SourceFile[]
  errors: InputError[]
  notices: ScanNotice[]
}

/** Keeps what a cluster would get from the paths of `--policies`. Throws `POLICY_INVALID`. */
export async function selectGivenPolicies(
  gatherer: SourceGatherer,
  given: readonly SourceFile[],
): Promise<SourceFile[]> {
  let files = [...given]
  for (const { where, read, isGlob } of gatherer.listRead('policies')) {
    // A glob is meant to take only some of the files that a kustomization lists.
    const isRead = (real: string) => isGlob === true || gatherer.isSeen(real)
    const examined = await examineGiven(where, read, { isRead })
    if (examined === undefined) continue
    const isLoaded = acceptFolder(where, examined)
    files = files.filter(({ name }) => isLoaded(name))
  }
  return files
}

/**
 * Checks the policies among the scanned files, after rendering. The scan itself reports the
 * kustomizations that it has not built, so only exceptions and variables are left to look at.
 */
export async function checkScannedPolicies(
  gatherer: SourceGatherer,
  scanned: readonly SourceFile[],
): Promise<Checked> {
  const omitted = await findOmittedExceptions(gatherer.listRead('files'))
  const notices: ScanNotice[] = []
  const files = scanned.filter((file) => {
    const note = file.real && omitted.find((each) => each.file === file.name)
    if (!note) return true
    // The workloads that share a file with an exception still have to be scanned.
    const isKept = !listManifests([file]).every(({ input }) => isRule(input))
    const effect = isKept ? 'is applied here all the same' : 'is not applied here'
    const message = formatNote({ ...note, message: `${note.message}. The file ${effect}` })
    notices.push({ type: 'info', message })
    return isKept
  })
  const advice =
    'scan with --render, and give the ConfigMaps and Secrets of substituteFrom with --policies, or scan the rendered files'
  return { files, errors: findUnrenderedInFiles(files, advice), notices }
}
