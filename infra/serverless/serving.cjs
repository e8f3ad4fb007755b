// Lets `countersign deploy` check new versions before they get traffic. A plain `osls deploy` moves
// the aliases without a check, unless the build is one that has not passed it.
const { existsSync } = require('node:fs')
const { createRequire } = require('node:module')
const path = require('node:path')
const { isDeepStrictEqual } = require('node:util')

/** By function: what its logical ids start with. The controller has no alias. */
const IDS = { mutate: 'Mutate', validate: 'Validate', 'image-review': 'ImageReview' }
const CONTROLLER = ['ControllerLambdaFunction', 'ControllerRole']

/** The stack's functions and their aliases. Before the first deployment there are none. */
async function listFunctions(provider) {
  const resources = await provider.getStackResources().catch((error) => {
    if (error.name === 'ValidationError' && error.message.includes('does not exist')) return []
    throw error
  })
  const find = (id) =>
    resources.find((each) => each.LogicalResourceId === id && !/^DELETE_/.test(each.ResourceStatus))
      ?.PhysicalResourceId
  if (resources.length === 0) return []
  const { partition, accountId } = await provider.getAccountInfo()
  const prefix = `arn:${partition}:lambda:${provider.getRegion()}:${accountId}:function:`
  return Object.entries(IDS).flatMap(([kind, id]) => {
    const name = find(`${id}LambdaFunction`)
    const alias = find(`${id}ProvConcLambdaAlias`)?.split(':').at(-1)
    return name ? { kind, id, arn: prefix + name, alias } : []
  })
}

/** Loads the copy of an SDK client that osls has, which fits the settings that osls makes for it. */
function requireOfOsls({ config }, name) {
  return createRequire(`${config.serverlessPath}/`)(name)
}

/** Whether a stopped `countersign deploy` has left this build, and somebody else now runs osls. */
function isHeldBack(serviceDir, { onDisk }) {
  if (process.env.COUNTERSIGN_OUTPUTS_FILE) return false
  return existsSync(path.resolve(serviceDir, onDisk, 'unchecked.txt'))
}

/** Says which alias is on none of the expected versions, each a map by function, if there is one. */
async function findMovedAlias(serverless, ...expected) {
  const provider = serverless.getProvider('aws')
  const { Lambda } = requireOfOsls(serverless, '@aws-sdk/client-lambda')
  const lambda = new Lambda(await provider.getAwsSdkV3Config())
  for (const { kind, arn, alias } of await listFunctions(provider)) {
    const versions = expected.flatMap((each) => each?.[kind] ?? [])
    if (alias === undefined || versions.length === 0) continue
    const { FunctionVersion } = await lambda.getAlias({ FunctionName: arn, Name: alias })
    if (!versions.includes(FunctionVersion)) return `${arn.split(':')[6]}:${FunctionVersion}`
  }
  return undefined
}

async function readDeployedTemplate(serverless) {
  const provider = serverless.getProvider('aws')
  const { GetTemplateCommand } = requireOfOsls(serverless, '@aws-sdk/client-cloudformation')
  const client = await provider.getCloudFormationClient()
  const input = { StackName: provider.naming.getStackName(), TemplateStage: 'Original' }
  return JSON.parse((await client.send(new GetTemplateCommand(input))).TemplateBody)
}

/** Points the aliases at these versions, whatever the template publishes. Returns those functions' ids. */
function pinAliases({ Resources }, versions) {
  return Object.entries(IDS).flatMap(([kind, id]) => {
    const alias = Resources[`${id}ProvConcLambdaAlias`]
    if (alias === undefined || versions[kind] === undefined) return []
    alias.Properties.FunctionVersion = versions[kind]
    return id
  })
}

/** Changes the template, so that it publishes the new versions and these `versions` go on serving. */
function keepServing({ Resources }, { Resources: deployed }, versions) {
  for (const id of pinAliases({ Resources }, versions)) {
    // A stack of an earlier release would delete a version that leaves the template.
    for (const [name, resource] of Object.entries(deployed)) {
      if (name.startsWith(`${id}LambdaVersion`))
        Resources[name] ??= { ...resource, DeletionPolicy: 'Retain' }
    }
    keepRights(Resources, deployed, id)
  }
  // A new controller would sync and audit by policies that may never serve.
  if (CONTROLLER.every((name) => Resources[name] && deployed[name])) {
    for (const name of CONTROLLER) Resources[name] = deployed[name]
  }
}

/**
 * All versions share one role, so it keeps the rights that only the serving version needs. They get
 * a policy of their own, which CloudFormation deletes only after it has moved the alias.
 */
function keepRights(Resources, deployed, id) {
  const role = `${id}Role`
  const listPolicies = (resources) =>
    Object.values(resources).filter(
      ({ Type, Properties }) =>
        Type === 'AWS::IAM::Policy' && Properties.Roles?.some(({ Ref }) => Ref === role),
    )
  const listStatements = (policies) =>
    policies.flatMap(({ Properties }) => Properties.PolicyDocument.Statement)
  const policies = listPolicies(Resources)
  const granted = listStatements(policies)
  const Statement = []
  for (const { Resource, ...rest } of listStatements(listPolicies(deployed))) {
    const covered = [...granted, ...Statement].flatMap(({ Resource: others, ...other }) =>
      isDeepStrictEqual(other, rest) ? others : [],
    )
    const lost = [Resource ?? []]
      .flat()
      .filter((each) => !covered.some((other) => isDeepStrictEqual(each, other)))
    if (lost.length > 0) Statement.push({ ...rest, Resource: lost })
  }
  if (Statement.length === 0) return
  const name = `${id}ServingPolicy`
  for (const policy of policies) policy.DependsOn = [policy.DependsOn ?? [], name].flat()
  Resources[name] = {
    Type: 'AWS::IAM::Policy',
    Properties: {
      PolicyName: 'serving',
      Roles: [{ Ref: role }],
      PolicyDocument: { Version: '2012-10-17', Statement },
    },
  }
}

/** Earlier versions stay, so that an alias can go back to one. */
function retainVersions({ Resources }) {
  for (const resource of Object.values(Resources)) {
    if (resource.Type === 'AWS::Lambda::Version') resource.DeletionPolicy = 'Retain'
  }
}

module.exports = {
  findMovedAlias,
  isHeldBack,
  keepServing,
  listFunctions,
  pinAliases,
  readDeployedTemplate,
  retainVersions,
}
