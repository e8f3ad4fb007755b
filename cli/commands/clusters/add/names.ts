/** The contexts that providers' tools write. `name` is the cluster's, and the rest tells equal names apart. */
const CONTEXTS = [
  /^arn:aws[a-z-]*:eks:(?<place>[^:]+):(?<owner>\d+):cluster\/(?<name>.+)$/,
  /^(?:.*@)?(?<name>[^.@]+)\.(?<place>[^.]+)\.eksctl\.io$/,
  /^(?:gke|connectgateway)_(?<owner>[^_]+)_(?<place>[^_]+)_(?<name>.+)$/,
  // `oc login` writes NAMESPACE/HOST:PORT/USER, with dashes for the dots of the host.
  /^[^/]*\/(?:api-)?(?<name>[^/]+):\d+\/.+$/,
  // kubeadm and Cluster API write USER@CLUSTER.
  /^(?<owner>.+)@(?<name>[^@]+)$/,
]

const MAX_NAME_CHARS = 63

/** The valid names for a context's cluster, the shortest first. */
export function listNames(context: string): string[] {
  const {
    name = context,
    place,
    owner,
  } = CONTEXTS.map((each) => each.exec(context)?.groups).find(Boolean) ?? {}
  const names = [[name], [name, place], [name, owner], [name, place, owner]]
  return names.map((parts) => toValid(parts.filter(Boolean).join('-'), MAX_NAME_CHARS))
}

function toValid(text: string, maxChars: number): string {
  const plain = text
    .toLowerCase()
    .replace(/[^a-z0-9.]+/g, '-')
    .replace(/[.-]{2,}/g, '-')
    .replace(/^[.-]/, '')
  return plain.slice(0, maxChars).replace(/[.-]$/, '') || 'cluster'
}

/** A name for each context that no other has, and that is not taken. Equal names all get longer. */
export function chooseNames(contexts: readonly string[], taken: readonly string[]): string[] {
  const used = new Set(taken)
  // A context that is a valid name keeps it, so that it needs no `context` in the config.
  const kept = contexts.filter((context) => listNames(context)[0] === context && !used.has(context))
  for (const name of kept) used.add(name)
  return contexts.map((context) => {
    if (kept.includes(context)) return context
    const others = contexts.filter((each) => each !== context).map(listNames)
    const names = listNames(context)
    let name = names.find(
      (each, level) => !used.has(each) && others.every((other) => other[level] !== each),
    )
    for (let number = 1; name === undefined || used.has(name); number++)
      name = toValid(names[0] ?? '', MAX_NAME_CHARS - 4) + (number === 1 ? '' : `-${number}`)
    used.add(name)
    return name
  })
}

/** The name of a variable for one login of a cluster, other than those that are taken. */
export function chooseVariable(cluster: string, login: string, taken: readonly string[]): string {
  const name = `${cluster}_${login}_token`
    .toUpperCase()
    .replace(/[^A-Z0-9]/g, '_')
    .replace(/^(?=\d|AWS_)/, 'CLUSTER_')
  let variable = name
  for (let number = 2; taken.includes(variable); number++) variable = `${name}_${number}`
  return variable
}
