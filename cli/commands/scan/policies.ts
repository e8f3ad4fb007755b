import { MAY_HAVE_VARIABLE } from '#cli/common/policy-folder/contents.ts'
import { examineGiven, findOmittedExceptions } from '#cli/common/policy-folder/given.ts'
import { acceptFolder } from '#cli/common/policy-folder/load.ts'
import { formatNote } from '#cli/config/policy-files.ts'
import type { SourceFile, SourceGatherer } from '#cli/sources/gather.ts'
import type { PolicyError } from '#shared/policy/types.ts'
import type { InputError } from '#shared/tools/apiserver/source.ts'
import { isRule, RULE_AND_POLICY_KINDS } from '#shared/tools/scan/cluster/kinds.ts'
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
  refusesUnrendered: boolean,
): Promise<Omit<Checked, 'errors'>> {
  const notices: ScanNotice[] = []
  const tell = (note: PolicyError) => notices.push(toNotice(note))
  let files = [...given]
  for (const { where, read, isGlob } of gatherer.listRead('policies')) {
    // A glob is meant to take only some of the files that a kustomization lists.
    const isRead = (real: string) => isGlob === true || gatherer.isSeen(real)
    const examined = await examineGiven(where, read, { refusesUnrendered, isRead })
    if (examined === undefined) continue
    const isLoaded = acceptFolder(where, examined, tell)
    files = files.filter(({ name }) => isLoaded(name))
  }
  return { files, notices }
}

/**
 * Checks the policies among the scanned files, after rendering. The scan itself reports the
 * kustomizations that it has not built, so only exceptions and variables are left to look at.
 */
export async function checkScannedPolicies(
  gatherer: SourceGatherer,
  scanned: readonly SourceFile[],
  refusesUnrendered: boolean,
): Promise<Checked> {
  const omitted = await findOmittedExceptions(gatherer.listRead('files'))
  const notices: ScanNotice[] = []
  const files = scanned.filter((file) => {
    const note = file.real && omitted.find((each) => each.file === file.name)
    if (!note) return true
    // The workloads that share a file with an exception still have to be scanned.
    const isKept = !listManifests([file]).every(({ input }) => isRule(input))
    const effect = isKept ? 'is applied here all the same' : 'is not applied here'
    notices.push(toNotice({ ...note, message: `${note.message}. The file ${effect}` }))
    return isKept
  })
  const variables = await findScannedVariables(files)
  if (refusesUnrendered) return { files, errors: variables, notices }
  const assumed = variables.map((each): ScanNotice => ({ type: 'info', ...each }))
  return { files, errors: [], notices: [...notices, ...assumed] }
}

async function findScannedVariables(files: readonly SourceFile[]): Promise<InputError[]> {
  const having = files.filter(({ text }) => text.includes('Policy') && MAY_HAVE_VARIABLE.test(text))
  // Flux substitutes nothing in what a release installs.
  const rules = listManifests(having, RULE_AND_POLICY_KINDS).filter(
    ({ input, unknownValues }) => isRule(input) && !unknownValues,
  )
  if (rules.length === 0) return []
  const { adviseOptOut, describeVariable, isExported, listVariables } = await import(
    '#cli/common/policy-folder/variables.ts'
  )
  const advice =
    'scan with --render, and give the ConfigMaps and Secrets of substituteFrom with --policies, or scan the rendered files'
  return rules
    .filter(({ object }) => !isExported(object))
    .flatMap(({ object, locate }) =>
      listVariables(object).map((each) => ({
        message: `the ${object.kind} ${describeVariable(each)}: ${advice}${adviseOptOut([each])}`,
        place: locate(each.path),
      })),
    )
}

function toNotice(note: PolicyError): ScanNotice {
  return { type: 'info', message: formatNote(note) }
}
