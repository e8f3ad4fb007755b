import type { FieldEdit } from '#shared/tools/scan/fix/edit.ts'
import { editFile } from '#shared/tools/scan/fix/text/file.ts'
import { readManifests } from '#shared/tools/scan/read/manifests.ts'

/** Makes the same edits in every object of a text. */
export function edited(text: string, edits: FieldEdit[]): { text: string; refused: string[] } {
  const refused: string[] = []
  const refuse = (_: FieldEdit, why: string) => refused.push(why)
  const targets = [...readManifests({ name: 'app.yaml', text })]
    .filter((each) => 'object' in each)
    .map((manifest) => ({ ...manifest.locate([]), edits, refuse }))
  return { text: editFile(text, targets), refused }
}
