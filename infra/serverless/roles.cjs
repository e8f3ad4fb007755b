// Each function's role: the permissions of the build, with those that parameters override.

const Version = '2012-10-17'
const arnOf = (resource) => ({ 'Fn::GetAtt': [resource, 'Arn'] })
const allow = (Action, Resource) => ({ Effect: 'Allow', Action, Resource })

/** `own` is the project's serverless.yml. osls gives its boundary only to a role that we do not use. */
function describeRole(Service, PolicyName, Statement, { own: { provider } }) {
  const { permissionsBoundary, permissionBoundary } = provider.iam?.role ?? {}
  const boundary = permissionsBoundary ?? permissionBoundary ?? provider.rolePermissionsBoundary
  const trust = { Effect: 'Allow', Principal: { Service }, Action: 'sts:AssumeRole' }
  return {
    Type: 'AWS::IAM::Role',
    Properties: {
      AssumeRolePolicyDocument: { Version, Statement: [trust] },
      Policies: [{ PolicyName, PolicyDocument: { Version, Statement } }],
      ...(boundary && { PermissionsBoundary: boundary }),
    },
  }
}

const NETWORK_ACTIONS = [
  'ec2:AssignPrivateIpAddresses',
  'ec2:CreateNetworkInterface',
  'ec2:DeleteNetworkInterface',
  'ec2:DescribeNetworkInterfaces',
  'ec2:DescribeSubnets',
  'ec2:UnassignPrivateIpAddresses',
]

/** What a function in a VPC needs. As in osls, its own `vpc` overrides the provider's. */
function listNetworkStatements({ key }, { own }) {
  const vpc = own.functions?.[key]?.vpc
  if (vpc === null || vpc === false || !(vpc?.subnetIds ?? own.provider.vpc?.subnetIds)) return []
  // Lambda manages the interfaces with this role. Only calls of the function's code have this key.
  const Condition = { ArnLike: { 'lambda:SourceFunctionArn': ['arn:*:lambda:*:*:function:*'] } }
  const statement = allow(NETWORK_ACTIONS, ['*'])
  return [statement, { ...statement, Effect: 'Deny', Condition }]
}

const MAC = { test: 'StringEquals', variable: 'kms:MacAlgorithm', values: ['HMAC_SHA_256'] }
const isCalled = (name) => name !== 'controller'
const verifies = (name, { schedules }) =>
  isCalled(name) || schedules.some(({ audit, replacements }) => audit || replacements)

/**
 * By purpose: the policy's logical id and name, the parameter that turns it off with `none`, and the
 * one whose `arns` replace its resources. A parameter can also grant what the build does not ask
 * for; then the functions that `isFor` selects get `actions`. `alias` names the CDK stack's key.
 */
const PURPOSES = {
  'sealing-key': {
    policy: ['Seal', 'seal'],
    toggle: 'sealingKey',
    arns: 'sealingKeyArn',
    alias: 'seal',
    actions: ['kms:GenerateMac'],
    conditions: [MAC],
    isFor: (name) => name === 'mutate' || name === 'validate',
  },
  'signing-keys': {
    policy: ['Keys', 'signing-keys'],
    toggle: 'signingKeys',
    arns: 'signingKeyArns',
    alias: 'release',
    actions: ['kms:GetPublicKey'],
    isFor: verifies,
  },
  'signer-revocation': { policy: ['Signer', 'signer-revocation'] },
  'registry-login': {
    policy: ['Registry', 'registry'],
    toggle: 'registries',
    actions: ['ecr:GetAuthorizationToken'],
    isFor: verifies,
  },
  'registry-read': {
    policy: ['Registry', 'registry'],
    toggle: 'registries',
    arns: 'ecrRepositoryArns',
    actions: ['ecr:BatchGetImage', 'ecr:GetDownloadUrlForLayer'],
    isFor: verifies,
  },
  'registry-pull-through': { policy: ['Registry', 'registry'], toggle: 'registries' },
  'azure-login': { policy: ['AzureLogin', 'azure-login'] },
  'cluster-login': { policy: ['ClusterLogin', 'cluster-login'] },
  events: {
    policy: ['Events', 'events'],
    toggle: 'eventBusArn',
    arns: 'eventBusArn',
    actions: ['events:PutEvents'],
    isFor: isCalled,
  },
  'policy-bundle': {
    policy: ['Bundle', 'policy-bundle'],
    arns: 'policyBundleArn',
    actions: ['s3:GetObject'],
  },
  'policy-key': {
    policy: ['PolicyKey', 'policy-key'],
    toggle: 'policyKey',
    arns: 'policyKeyArn',
    alias: 'policies',
    actions: ['kms:GetPublicKey'],
  },
  secrets: { policy: ['Secrets', 'secrets'] },
}

function describeRoles(context) {
  const Resources = {}
  for (const each of context.built) {
    const { id, name } = each
    const log = allow(['logs:CreateLogStream', 'logs:PutLogEvents'], arnOf(`${id}LogGroup`))
    const platform = [log, ...listNetworkStatements(each, context)]
    const policies = listPolicies(each, context)
    if (name === 'controller') {
      const statements = [
        ...platform,
        ...[...policies.values()].flatMap((policy) => policy.Statement),
      ]
      Resources.ControllerRole = describeRole(
        'lambda.amazonaws.com',
        'controller',
        statements,
        context,
      )
      continue
    }
    Resources[`${id}Role`] = describeRole('lambda.amazonaws.com', 'log', platform, context)
    for (const [kind, { PolicyName, Statement }] of policies) {
      // Mutate and validate share the policies that are the same for both. Keep these ids: when
      // CloudFormation deletes a policy, it deletes a successor of the same name too.
      const isShared = name !== 'image-review' && kind !== 'Keys' && kind !== 'Secrets'
      const policy = `${isShared ? '' : id}${kind}Policy`
      Resources[policy] ??= {
        Type: 'AWS::IAM::Policy',
        Properties: { PolicyName, Roles: [], PolicyDocument: { Version, Statement } },
      }
      Resources[policy].Properties.Roles.push({ Ref: `${id}Role` })
    }
  }
  return { Resources }
}

function listPolicies(each, context) {
  const policies = new Map()
  for (const [purpose, { policy }] of Object.entries(PURPOSES)) {
    const [kind, PolicyName] = policy
    const added = selectPermissions(purpose, each, context).map((permission) =>
      toStatement(permission, context.given),
    )
    const Statement = [...(policies.get(kind)?.Statement ?? []), ...added]
    if (Statement.length > 0) policies.set(kind, { PolicyName, Statement })
  }
  if (context.values.tracing === 'Active') {
    // X-Ray has no resource-level permissions for traces.
    const Statement = [allow(['xray:PutTraceSegments', 'xray:PutTelemetryRecords'], ['*'])]
    policies.set('Trace', { PolicyName: 'trace', Statement })
  }
  return policies
}

function selectPermissions(
  purpose,
  { name, permissions },
  { build, given, values, stage, region },
) {
  const { toggle, arns, alias, actions, conditions = [], isFor } = PURPOSES[purpose]
  if (given[toggle] === 'none' || given[toggle] === '') return []
  const needed = permissions.filter((each) => each.purpose === purpose)
  // `signingKeys` is `kms` by default, so that its ARNs alone grant keys.
  const isOn = given[toggle] !== undefined || (purpose === 'signing-keys' && Boolean(given[arns]))
  if (needed.length === 0 && !(isOn && isFor?.(name, build))) return []
  const grant = { purpose, actions: needed[0]?.actions ?? actions, conditions }
  if (given[arns]) return [{ ...grant, resources: given[arns].split(',') }]
  const stackKeys = `arn:\${AWS::Partition}:kms:${region}:\${AWS::AccountId}:key/*`
  const stackAlias = `alias/countersign-${alias}-${stage}`
  if (needed.length === 0) {
    // The stack may not have this key, and then it has no SSM parameter for it either.
    return [{ ...grant, ...(alias ? { resources: [stackKeys], aliases: [stackAlias] } : ANYWHERE) }]
  }
  // A key of the stack is granted by its ARN, which holds at once. A new alias can take minutes.
  return needed.flatMap((each) => {
    if (each.resources[0] !== stackKeys || !each.aliases?.includes(stackAlias)) return each
    const aliases = each.aliases.filter((other) => other !== stackAlias)
    const others = aliases.length > 0 ? [{ ...each, aliases }] : []
    return [{ ...grant, resources: [values[arns]] }, ...others]
  })
}

/** A login to ECR cannot be limited to a resource. */
const ANYWHERE = { resources: ['*'] }

function toStatement({ actions, resources, conditions, aliases }, { verifyRemotely }) {
  const byAlias = { test: 'ForAnyValue:StringEquals', variable: 'kms:ResourceAliases' }
  const all = [...conditions, ...(aliases ? [{ ...byAlias, values: aliases }] : [])]
  const Condition = {}
  for (const { test, variable, values } of all) {
    Condition[test] = { ...Condition[test], [variable]: values }
  }
  const isOverridden = verifyRemotely !== undefined && actions.includes('kms:GetPublicKey')
  const verifying = ['kms:GetPublicKey', ...(verifyRemotely === 'true' ? ['kms:Verify'] : [])]
  return {
    ...allow(isOverridden ? verifying : actions, resources.map(substitute)),
    ...(all.length > 0 && { Condition: substitute(Condition) }),
  }
}

function substitute(value) {
  if (typeof value === 'string') return value.includes('${AWS::') ? { 'Fn::Sub': value } : value
  if (Array.isArray(value)) return value.map(substitute)
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, substitute(each)]))
}

/** Refuses the parameters that contradict the build. */
function checkPermissions({ build, given, built }) {
  const needs = (purpose) =>
    built.some(({ permissions }) => permissions.some((each) => each.purpose === purpose))
  const source = build.policyBundle?.source ?? 'none'
  const policyKey = needs('policy-key') ? 'kms' : 'none'
  return [
    given.registries === 'amazon' &&
      !given.ecrRepositoryArns &&
      !needs('registry-read') &&
      'ecrRepositoryArns: expected the ARNs of the ECR repositories to read, because registries is amazon',
    given.sealingKey === 'kms' &&
      !needs('sealing-key') &&
      'sealingKey: expected none, since outcomes.key of the config is secrets',
    source === 'r2'
      ? 'policyBundle of the config: r2 is for Workers, and no function here can read it'
      : (given.policyBundle ?? source) !== source &&
        `policyBundle: expected ${source}, to match policyBundle in the config`,
    (given.policyKey ?? policyKey) !== policyKey &&
      `policyKey: expected ${policyKey}, to match policyBundle in the config`,
  ].filter(Boolean)
}

module.exports = { allow, arnOf, checkPermissions, describeRole, describeRoles }
