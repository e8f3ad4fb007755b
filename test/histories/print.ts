import { Document, stringify, visit } from 'yaml'
import type { Attempt } from './attempt.ts'
import type { History } from './history.ts'
import { START } from './play/clock.ts'
import { writeDocuments } from './play/documents.ts'
import { writeConfig } from './play/project.ts'
import type { Broken } from './rules.ts'

/** One line for each document and step, as in the files of `cases/`. */
export function printHistory(history: History): string {
  const document = new Document(history, { aliasDuplicateObjects: false })
  visit(document, {
    Map(_, node, path) {
      if (path.length > 3) node.flow = true
    },
  })
  return document.toString({ lineWidth: 0, flowCollectionPadding: false })
}

/** The files with which the history begins, as the product reads them. */
export function printFiles({ files }: History): string {
  const print = (value: object) => stringify(JSON.parse(JSON.stringify(value)), { lineWidth: 0 })
  const config = print(writeConfig(files, { endpoint: 'https://admission.example.com' }))
  return `# countersign.yaml\n${config}\n# policies/all.yaml\n${writeDocuments(files, START).map(print).join('---\n')}`
}

function describeAnswer({ admitted, code, message }: Attempt): string {
  return admitted ? `admitted as ${admitted.join(', ')}` : `refused with ${code}: ${message}`
}

export function describeBroken(
  { promise, attempt, other, objections }: Broken,
  isChanged = false,
): string {
  const against = objections?.[0]?.map(
    ({ policy, image, why }) => `${image.name} ${why} (policy ${policy.name})`,
  )
  return [
    `Broken: ${promise}`,
    `${isChanged ? 'With the change, in' : 'In'} ${attempt.title}: ${describeAnswer(attempt)}`,
    against && `The files say: ${against.join('; ')}`,
    attempt.foretoldBy && !attempt.admitted && `Foretold by: ${attempt.foretoldBy}`,
    other && `Without the change: ${describeAnswer(other)}`,
  ]
    .filter(Boolean)
    .join('\n')
}
