// Finds variables that the config names but the functions would lack. Otherwise the first symptom
// would be a denied review.

/** The distinct variable names, with their config paths: values of `env` and `…Env` keys. */
function named(value, path = '') {
  if (typeof value !== 'object' || value === null) return new Map()
  const found = new Map()
  for (const [key, member] of Object.entries(value)) {
    const at = Array.isArray(value) ? `${path}[${key}]` : path === '' ? key : `${path}.${key}`
    const below =
      /^env$|Env$/.test(key) && typeof member === 'string' ? [[member, at]] : named(member, at)
    for (const [name, place] of below) if (!found.has(name)) found.set(name, place)
  }
  return found
}

/**
 * Reports missing variables. Those under `clusters` are left to the operator, because a build may
 * cover only some clusters.
 */
function variableErrors({ clusters: _, ...config }, environment) {
  return [...named(config)]
    .filter(([name]) => !name.startsWith('AWS_') && !Object.hasOwn(environment, name))
    .map(
      ([name, place]) =>
        `${name}: the config names it at ${place}, so it has to be in infra/serverless/environment.yml`,
    )
}

module.exports = { variableErrors }
