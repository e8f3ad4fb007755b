import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { packageRoot } from '#cli/common/package.ts'

const SCHEMA = 'infra/countersign.schema.json'
const PINNED_SCHEMA = `node_modules/countersign/${SCHEMA}`

/**
 * Renders the first line of a config, by which editors find its schema. The schema has no public
 * URL, and a copy would age. So the line names the file in the Countersign that the project pins,
 * or else in the one that is running.
 */
export function renderSchemaLine(isPinned: boolean): string {
  const schema = isPinned ? PINNED_SCHEMA : pathToFileURL(path.join(packageRoot(), SCHEMA)).href
  return `# yaml-language-server: $schema=${schema}\n`
}
