import path from 'node:path'
import pLimit from 'p-limit'
import { badInput } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { hasAllCas } from '#cli/common/kubeconfig/cluster-ca.ts'
import { listContexts } from '#cli/common/kubeconfig/context.ts'
import { PLACEHOLDER_CLUSTER } from '#cli/common/placeholder.ts'
import { CLUSTER_NAME } from '#cli/config/schema/cluster.ts'
import { getRejection } from '#cli/config/schema/values.ts'
import { readTextIfThere } from '#cli/files/read.ts'
import { resolveFrom } from '#cli/files/resolve.ts'
import { AdmissionError } from '#shared/errors.ts'
import { groupsOf } from '#shared/tools/grouped.ts'
import { type Entry, GENERAL_KEYS } from '../entries.ts'
import { type Inspected, inspectContext } from './inspect.ts'
import { chooseNames, listNames } from './names.ts'
import type { AddFlags } from './types.ts'

/** Contexts that are asked at once. Each costs a kubectl process, and perhaps a login plugin. */
const CONCURRENT_CONTEXTS = 8

/** A context that the user has asked for, and the name that they gave its cluster. */
interface Request {
  context: string
  name?: string
}

export interface Selected {
  name: string
  found: Inspected
  /** The further contexts of the same cluster. */
  others: string[]
  /** Whether `found.context` has to be written, since the entry names none that exists. */
  needsContext: boolean
}

export interface Selection {
  clusters: Selected[]
  failures: { name: string; context: string; error: string }[]
  /** The entry of `init` that the first new cluster replaces. */
  placeholder?: Entry
}

/** Finds the clusters that the arguments mean, each once, and their names in the config. */
export async function selectClusters(
  io: Io,
  entries: readonly Entry[],
  names: readonly string[],
  flags: AddFlags,
): Promise<Selection> {
  const contexts = await listContexts(io, flags.kubeconfig)
  const requests = listRequests(entries, contexts, names, flags)
  const failures: Selection['failures'] = []
  const fail = ({ context, name }: Request, error: string) => {
    const known = entries.find((entry) => getContext(entry) === context)?.name
    failures.push({ name: name ?? known ?? listNames(context)[0] ?? context, context, error })
  }
  let asked = 0
  const results = await pLimit(CONCURRENT_CONTEXTS).map(requests, async (request) => {
    const result = await inspectContext(io, request.context, flags.kubeconfig).catch((thrown) => {
      if (thrown instanceof AdmissionError) return thrown
      throw thrown
    })
    io.status?.(`asking the clusters (${++asked} of ${requests.length})`)
    return { request, result }
  })
  io.status?.('')
  const reached = results.flatMap(({ request, result }) => {
    if (!(result instanceof AdmissionError)) return [{ ...request, found: result }]
    fail(request, result.message)
    return []
  })

  const clusters: (Omit<Selected, 'name'> & { name: string | undefined })[] = []
  for (const group of groupsOf(reached, ({ found }) => found.id)) {
    const same = await findEntry(entries, group, flags.config)
    const given = group.find(({ name }) => name !== undefined) ?? group[0]
    const entry = same ?? entries.find(({ name }) => name === given.name)
    const error =
      same && given.name !== undefined && given.name !== same.name
        ? `context ${given.context} reaches the cluster that the config has as ${same.name}`
        : entry && !same && contexts.includes(getContext(entry))
          ? `the config has cluster ${entry.name} with context ${getContext(entry)}: choose another name, or change clusters[].context`
          : entry && clusters.some(({ name }) => name === entry.name)
            ? `another context of the kubeconfig also looks like cluster ${entry.name}: name the right one`
            : undefined
    if (error !== undefined) {
      fail(given, error)
      continue
    }
    const rank = ({ context, found }: (typeof group)[number]) =>
      entry && getContext(entry) === context
        ? 0
        : (found.mayWriteWebhooks ? 1000 : 2000) + context.length
    const [{ found } = given, ...others] = group.toSorted((a, b) => rank(a) - rank(b))
    clusters.push({
      name: entry?.name ?? given.name,
      found,
      others: others.map(({ context }) => context),
      // A colleague's kubeconfig may have the entry's context, so only a flag replaces one.
      needsContext:
        entry === undefined ||
        flags.context !== undefined ||
        (entry.context === undefined && !contexts.includes(entry.name)),
    })
  }
  const unnamed = clusters.filter(({ name }) => name === undefined)
  const taken = [...entries, ...clusters].flatMap(({ name }) => name ?? [])
  const chosen = chooseNames(
    unnamed.map(({ found }) => found.context),
    taken,
  )
  const named = clusters.map((each) => ({
    ...each,
    name: each.name ?? chosen[unnamed.indexOf(each)] ?? '',
  }))
  const [first] = entries
  const isUnused =
    entries.length === 1 &&
    first !== undefined &&
    isPlaceholder(first) &&
    !contexts.includes(PLACEHOLDER_CLUSTER) &&
    named.every(({ name }) => name !== PLACEHOLDER_CLUSTER)
  return { clusters: named, failures, ...(isUnused && { placeholder: first }) }
}

function listRequests(
  entries: readonly Entry[],
  contexts: readonly string[],
  names: readonly string[],
  flags: AddFlags,
): Request[] {
  if (names.length > 0 === (flags.all === true))
    throw badInput('name the clusters, or give --all for every context of the kubeconfig')
  if (flags.context !== undefined) {
    const [name = '', ...more] = names
    const rejection =
      more.length > 0 ? '--context is for one cluster' : getRejection(CLUSTER_NAME, name)
    if (rejection !== undefined) throw badInput(`${names.join(' ')}: ${rejection}`)
    return [{ context: flags.context, name }]
  }
  if (contexts.length === 0)
    throw badInput('the kubeconfig has no contexts: see `kubectl config get-contexts`')
  if (flags.all) return contexts.map((context) => ({ context }))
  return [...new Set(names)].map((name) => {
    const entry = entries.find((each) => each.name === name)
    if (entry && contexts.includes(getContext(entry))) return { context: getContext(entry), name }
    if (contexts.includes(name)) return { context: name }
    const [context, ...more] = contexts.filter((each) => listNames(each).includes(name))
    if (context !== undefined && more.length === 0) return { context, name }
    const found =
      context === undefined
        ? `the kubeconfig has no context ${name}`
        : `${name} may be any of ${[context, ...more].join(', ')}`
    throw badInput(
      `${found}: name one that \`kubectl config get-contexts\` lists, or give it with --context`,
    )
  })
}

export function getContext({ name, context }: Entry): string {
  return context ?? name
}

/** The entry of the cluster that these contexts reach: by its applied token, its context or its address. */
async function findEntry(
  entries: readonly Entry[],
  group: readonly { found: Inspected }[],
  configFile: string,
): Promise<Entry | undefined> {
  const all = group.map(({ found }) => found)
  const known =
    entries.find(({ tokens }) =>
      all.some(({ appliedTokens }) => tokens.some((hash) => appliedTokens.includes(hash))),
    ) ?? entries.find((entry) => all.some(({ context }) => context === getContext(entry)))
  if (known !== undefined) return known
  for (const entry of entries.filter(({ server }) => all.some((each) => each.server === server))) {
    // Tunnels and local clusters have one address for many, and may share a company's root CA.
    const ca =
      entry.caFile && (await readTextIfThere(resolveFrom(path.dirname(configFile), entry.caFile)))
    const hasCa = (each: Inspected) =>
      ca && each.ca ? hasAllCas(ca, each.ca) || hasAllCas(each.ca, ca) : ca === each.ca
    if (all.some((each) => each.server === entry.server && hasCa(each))) return entry
  }
  return undefined
}

/** Any other key, or a second token, shows that somebody uses the entry. */
function isPlaceholder({ name, tokens, ...rest }: Entry): boolean {
  const isGeneral = (key: string) => GENERAL_KEYS.some((each) => each === key)
  return name === PLACEHOLDER_CLUSTER && tokens.length <= 1 && Object.keys(rest).every(isGeneral)
}
