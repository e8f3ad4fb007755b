import { isDeepStrictEqual } from 'node:util'
import { LOGINS, type LoginWord } from '#cli/common/logins/login-rbac.ts'
import type { ConfigChange } from '#cli/config/edit.ts'
import { checkDraft } from '#cli/config/files.ts'
import { listVariables } from '#cli/config/schema/controller.ts'
import type { YamlFile } from '#cli/files/yaml.ts'
import { NAMESPACE_NAME_LABEL } from '#shared/policy/selector.ts'
import { chooseSecret, type Store } from '../credentials.ts'
import { type Entry, GENERAL_KEYS, readDocument } from '../entries.ts'
import { chooseVariable } from './names.ts'

// The changes to the config that add or update one cluster. They are made anew for each state of
// the file, since an earlier cluster that fails moves the entries of the later ones.

/** What the entry of a cluster is to have. */
export interface Wanted {
  name: string
  /** The keys to set. */
  keys: Partial<Entry>
  /** The logins to add, without their variables. */
  logins: Partial<Record<LoginWord, object>>
  /** True to make the entry's controller also refresh the verified list. */
  addsTask: boolean
  store: Store
  /** The name of the entry that this one takes the place of, if that is still there. */
  replaces?: string | undefined
}

export function listChanges(
  yaml: YamlFile,
  { name, keys, logins, addsTask, store, replaces }: Wanted,
): ConfigChange[] {
  const document = readDocument(yaml)
  const { clusters } = document
  const at = clusters.findIndex((each) => each.name === name || each.name === replaces)
  const entry = ['clusters', at < 0 ? clusters.length : at]
  const changes: ConfigChange[] = Object.entries({ name, ...keys }).map(([key, value]) => ({
    path: [...entry, key],
    value,
  }))
  if (addsTask) changes.push({ path: [...entry, 'controller', 'replacements'], value: true })
  const taken = listVariables(document, []).map((each) => each.name)
  for (const [word, settings] of Object.entries(logins) as [LoginWord, object][]) {
    const tokenEnv = chooseVariable(name, word, taken)
    changes.push({ path: [...entry, LOGINS[word]], value: { tokenEnv, ...settings } })
    if (store === 'env-file') continue
    const value = { secretsManager: chooseSecret(checkDraft(yaml), word), key: tokenEnv }
    changes.push({ path: ['secrets', 'variables', tokenEnv], value })
  }
  const sinks = document.events?.sinks ?? []
  if (logins.events && !sinks.some(({ kind }) => kind === 'kubernetes'))
    changes.push({ path: ['events', 'sinks', sinks.length], value: { kind: 'kubernetes' } })
  return changes
}

/**
 * What a new cluster takes from the config: all settings of the placeholder, or else the timeouts
 * and the endpoint's CA if the clusters agree on them.
 */
export function inheritSettings(
  entries: readonly Entry[],
  placeholder: Entry | undefined,
): Partial<Entry> {
  if (placeholder !== undefined)
    return Object.fromEntries(
      Object.entries(placeholder).filter(([key]) => GENERAL_KEYS.some((each) => each === key)),
    )
  const agree = <T>([first, ...rest]: readonly T[]) =>
    rest.every((each) => isDeepStrictEqual(each, first)) ? first : undefined
  const timeouts = agree(entries.map((each) => each.timeouts))
  const ofEndpoint = entries.filter(({ webhooks }) => !webhooks?.endpoint && !webhooks?.service)
  const caFile = agree(ofEndpoint.map(({ webhooks }) => webhooks?.caFile))
  return { ...(timeouts && { timeouts }), ...(caFile && { webhooks: { caFile } }) }
}

export function excludeNamespaces(
  webhooks: Entry['webhooks'],
  values: string[],
): NonNullable<Entry['webhooks']> {
  const term = { key: NAMESPACE_NAME_LABEL, operator: 'NotIn' as const, values }
  return {
    ...webhooks,
    namespaceSelector: {
      matchExpressions: [...(webhooks?.namespaceSelector?.matchExpressions ?? []), term],
    },
  }
}
