// The controller's function, role, schedules and alarms. They exist only if `countersign build` has
// made its bundle, and only for the clusters of that build.
const { createHash } = require('node:crypto')
const { existsSync } = require('node:fs')
const path = require('node:path')
const { pathToFileURL } = require('node:url')
const { alarm, NAMESPACE } = require('./alarms.cjs')

/** The built clusters that have a controller, as `{ name, controller }`. */
async function readSchedules(bundles) {
  const file = path.resolve(__dirname, '../..', bundles, 'lambda/controller/schedules.mjs')
  return existsSync(file) ? (await import(pathToFileURL(file))).default : []
}

/** Checks that the controller has its variables, and that the other functions do not. */
async function controllerErrors(resolveVariable, clusters, shared) {
  const built = await readSchedules(await resolveVariable('param:bundles'))
  if (built.length === 0) return []
  if (!clusters.some(({ controller }) => controller)) {
    return ['bundles: has a controller, but the config has none: run `countersign build`']
  }
  const file = await resolveVariable('param:controllerEnvironment')
  const own = await resolveVariable(`file(${file})`)
  return built
    .flatMap(({ controller }) => [controller.tokenEnv, controller.webhookTokenEnv])
    .filter((name) => name && (Object.hasOwn(shared, name) || !Object.hasOwn(own, name)))
    .map(
      (name) =>
        `${name}: is the controller's, so it has to be in ${file} and not in environment.yml`,
    )
}

async function functions({ resolveVariable }) {
  if ((await readSchedules(await resolveVariable('param:bundles'))).length === 0) return {}
  const file = async (name) => resolveVariable(`file(${await resolveVariable(`param:${name}`)})`)
  const sealSecrets = (await file('config')).outcomes?.key?.secrets ?? []
  return {
    controller: {
      handler: `\${self:custom.checked.bundles.inZip}/lambda/controller/index.handler`,
      description: 'Syncs webhooks and audits running Pods, one cluster per invocation.',
      role: 'ControllerRole',
      environment: {
        // It inherits environment.yml for the registries, but has no use for the sealing key.
        ...Object.fromEntries(sealSecrets.map(({ env }) => [env, ''])),
        ...(await file('controllerEnvironment')),
        COUNTERSIGN_STAGE: `\${sls:stage}`,
      },
      timeout: `\${param:controllerTimeout}`,
      // The next run is the retry.
      maximumRetryAttempts: 0,
      package: { patterns: [`\${self:custom.checked.bundles.onDisk}/lambda/controller/**`] },
    },
  }
}

const arnOf = (resource) => ({ 'Fn::GetAtt': [resource, 'Arn'] })
const split = (parameter) => ({ 'Fn::Split': [',', `\${param:${parameter}}`] })
const allow = (Action, Resource) => ({ Effect: 'Allow', Action, Resource })
/** The conditions are in roles.yml. */
const allowIf = (condition, ...grant) => ({
  'Fn::If': [condition, allow(...grant), { Ref: 'AWS::NoValue' }],
})

function role(Service, Statement) {
  const Version = '2012-10-17'
  return {
    Type: 'AWS::IAM::Role',
    Properties: {
      AssumeRolePolicyDocument: {
        Version,
        Statement: [{ Effect: 'Allow', Principal: { Service }, Action: 'sts:AssumeRole' }],
      },
      Policies: [{ PolicyName: 'controller', PolicyDocument: { Version, Statement } }],
    },
  }
}

const VERIFY = {
  'Fn::If': ['VerifiesRemotely', ['kms:GetPublicKey', 'kms:Verify'], ['kms:GetPublicKey']],
}

/** Logging in to EKS needs no permission: the cluster's access entry names the role. */
function permissions(audits) {
  return [
    allow(['logs:CreateLogStream', 'logs:PutLogEvents'], arnOf('ControllerLogGroup')),
    allowIf('ReadsBundle', 's3:GetObject', `\${param:policyBundleArn}`),
    allowIf('HasPolicyKey', VERIFY, `\${param:policyKeyArn}`),
    allowIf('Traces', ['xray:PutTraceSegments', 'xray:PutTelemetryRecords'], '*'),
    ...(audits
      ? [
          allowIf('HasSigningKeys', VERIFY, split('signingKeyArns')),
          allowIf('UsesEcr', 'ecr:GetAuthorizationToken', '*'),
          allowIf(
            'UsesEcr',
            ['ecr:BatchGetImage', 'ecr:GetDownloadUrlForLayer'],
            split('ecrRepositoryArns'),
          ),
        ]
      : []),
  ]
}

/** The metrics are embedded in the log line of each run (functions/fleet/run-record.ts). */
function ofCluster({ name, controller: { intervalMinutes, sync, audit } }, hasMetrics) {
  // A logical id is alphanumeric, and prod-a and prod.a are two clusters.
  const hash = createHash('sha256').update(name).digest('hex').slice(0, 8)
  const id = `Controller${name.replace(/[^a-z0-9]/g, '')}${hash}`
  const watch = (MetricName, description, properties) =>
    alarm(`${description}: look for "event":"controller".`, {
      Namespace: NAMESPACE,
      MetricName,
      Dimensions: [{ Name: 'cluster', Value: name }],
      Statistic: 'Maximum',
      Period: intervalMinutes * 60,
      TreatMissingData: 'ignore',
      ...properties,
    })
  const alarms = {
    [`${id}RunAlarm`]: watch(
      'controllerSuccess',
      `No run for ${name} has succeeded in three intervals`,
      {
        ComparisonOperator: 'LessThanThreshold',
        EvaluationPeriods: 3,
        TreatMissingData: 'breaching',
      },
    ),
    ...(sync && {
      // One run with drift is how every policy change looks.
      [`${id}DriftAlarm`]: watch(
        'webhookDrift',
        `The webhooks of ${name} keep differing from the policies`,
        {
          EvaluationPeriods: 3,
        },
      ),
    }),
    ...(audit && {
      [`${id}FindingsAlarm`]: watch(
        'auditFindings',
        `Workloads in ${name} fail a policy or could not start again`,
      ),
      // A Pod that is starting has no digest yet.
      [`${id}UnknownAlarm`]: watch('auditUnknown', `Workloads in ${name} cannot be checked`, {
        EvaluationPeriods: 3,
      }),
    }),
  }
  return {
    [`${id}Schedule`]: {
      Type: 'AWS::Scheduler::Schedule',
      Properties: {
        ScheduleExpression: `rate(${intervalMinutes} minute${intervalMinutes === 1 ? '' : 's'})`,
        FlexibleTimeWindow: { Mode: 'OFF' },
        Target: {
          Arn: arnOf('ControllerLambdaFunction'),
          RoleArn: arnOf('ControllerScheduleRole'),
          Input: JSON.stringify({ cluster: name }),
        },
      },
    },
    ...(hasMetrics && alarms),
  }
}

async function stack({ resolveVariable }) {
  const clusters = await readSchedules(await resolveVariable('param:bundles'))
  if (clusters.length === 0) return {}
  const { metrics } = await resolveVariable(`file(${await resolveVariable('param:config')})`)
  const audits = clusters.some(({ controller }) => controller.audit)
  return {
    Resources: {
      ControllerRole: role('lambda.amazonaws.com', permissions(audits)),
      ControllerScheduleRole: role('scheduler.amazonaws.com', [
        allow('lambda:InvokeFunction', arnOf('ControllerLambdaFunction')),
      ]),
      ...Object.assign({}, ...clusters.map((each) => ofCluster(each, metrics !== false))),
    },
    Outputs: {
      ControllerRoleArn: {
        Description: 'The principal of the access entry in an EKS cluster.',
        Value: arnOf('ControllerRole'),
      },
    },
  }
}

module.exports = { controllerErrors, functions, stack }
