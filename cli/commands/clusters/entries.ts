import { type ConfigChange, editConfig } from '#cli/config/edit.ts'
import { checkDraft } from '#cli/config/files.ts'
import type { ConfigDocument } from '#cli/config/schema/root.ts'
import { parseYaml, type YamlFile } from '#cli/files/yaml.ts'
import type { Config } from '#shared/deployment/config.ts'

/** The keys that a user may set before the first cluster, and that then hold for all that are added with it. */
export const GENERAL_KEYS = [
  'mode',
  'pin',
  'policies',
  'exceptions',
  'limits',
  'timeouts',
  'webhooks',
  'replacements',
] as const

/** A cluster as it is written in the config, so perhaps without the keys that have defaults. */
export type Entry = ConfigDocument['clusters'][number]

/** What is written in a config that has been checked. Absent clusters and tokens are empty lists. */
export function readDocument({
  document,
}: YamlFile): Partial<ConfigDocument> & { clusters: Entry[] } {
  const written: Partial<ConfigDocument> = document.toJS()
  const clusters = (written.clusters ?? []).map((each) => ({ ...each, tokens: each.tokens ?? [] }))
  return { ...written, clusters }
}

/** The config as it would be after these changes. Throws `CONFIG_INVALID`. */
export function preview(
  yaml: YamlFile,
  changes: readonly ConfigChange[],
): { yaml: YamlFile; config: Config } {
  const changed = parseYaml({ file: yaml.file, text: editConfig(yaml, changes) })
  return { yaml: changed, config: checkDraft(changed) }
}
