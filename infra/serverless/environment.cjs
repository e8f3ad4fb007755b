// The environment variables of each function. Without these checks, the first symptom of a missing
// one would be a denied review.

/** Lambda's quota for the names and values of a function's variables, written as JSON. */
const MAX_ENVIRONMENT_BYTES = 4096
const REFERENCE = /\{\{resolve:.*?\}\}/g
/** Matches JSON with a value that CloudFormation works out when it deploys. */
const UNRESOLVED = /\{\{resolve:|"(Fn::\w+|Ref)":/

function selectEnvironment({ name, key, id, variables }, { own, built, stage, values }) {
  // A secret that only other functions read, such as the sealing key, is kept from this one.
  const isForOthers = (variable) =>
    !variable.startsWith('AWS_') &&
    !variables.includes(variable) &&
    built.some((other) => other.variables.includes(variable))
  const { environment: shared = {}, vpc, layers, kmsKeyArn } = own.provider
  const environment = {
    ...Object.fromEntries(Object.entries(shared).filter(([variable]) => !isForOthers(variable))),
    ...(name === 'controller' && own.custom?.controllerEnvironment),
    ...own.functions?.[key]?.environment,
    // Metrics are in a namespace of the stage.
    COUNTERSIGN_STAGE: stage,
  }
  // osls deploys, and publishes the version that an alias points at, only if the text of a function
  // has changed. It sees neither a new value behind a reference, nor `resources.extensions`.
  const settings = [environment, vpc, layers, kmsKeyArn, own.functions?.[key]]
  const hasAlias = values.useAlias === 'always' || values.provisioned > 0
  const isOpaque =
    UNRESOLVED.test(JSON.stringify(settings)) ||
    (hasAlias && own.resources?.extensions?.[`${id}LambdaFunction`] !== undefined)
  // `countersign deploy` packages twice, and gives both runs one time, so that both have one version.
  const packagedAt = process.env.COUNTERSIGN_PACKAGED_AT || new Date().toISOString()
  return { ...environment, ...(isOpaque && { COUNTERSIGN_PACKAGED_AT: packagedAt }) }
}

function checkEnvironment(context) {
  const { own, built, called } = context
  const isShared = (variable) => called.some(({ variables }) => variables.includes(variable))
  const errors = built.flatMap((each) => {
    const environment = selectEnvironment(each, context)
    const misplaced = each.variables.flatMap((variable) => {
      const isSet = Object.hasOwn(environment, variable)
      if (variable.startsWith('AWS_') || (isSet && isShared(variable))) return []
      if (isShared(variable)) {
        return `${variable}: the config names it, so it has to be in provider.environment`
      }
      return isSet && !Object.hasOwn(own.provider.environment ?? {}, variable)
        ? []
        : `${variable}: belongs to the controller, so it has to be in the file of controllerEnvironment and not in provider.environment`
    })
    return [...misplaced, ...checkSize(each.key, environment)]
  })
  return [...new Set(errors)]
}

/** The values behind references are not known here, so they count as empty. */
function checkSize(key, environment) {
  const known = Object.entries(environment).map(([name, value]) => [
    name,
    typeof value === 'object' ? '' : String(value).replace(REFERENCE, ''),
  ])
  const bytes = Buffer.byteLength(JSON.stringify(Object.fromEntries(known)))
  if (bytes <= MAX_ENVIRONMENT_BYTES) return []
  return [
    `${key}: its variables take at least ${bytes} bytes, and Lambda allows ${MAX_ENVIRONMENT_BYTES}: read secrets at run time, or build for fewer clusters with --cluster`,
  ]
}

module.exports = { checkEnvironment, selectEnvironment }
