// The controller's schedule and alarms, for each built cluster that has a controller.
const { createHash } = require('node:crypto')
const { describeAlarm } = require('./alarms.cjs')
const { allow, arnOf, describeRole } = require('./roles.cjs')

/** The metrics are embedded in the log line of each run (functions/fleet/run-record.ts). */
function describeCluster(
  { cluster: name, intervalMinutes, sync, audit },
  { build, values, stage },
) {
  // A logical id is alphanumeric, and prod-a and prod.a are two clusters.
  const hash = createHash('sha256').update(name).digest('hex').slice(0, 8)
  const id = `Controller${name.replace(/[^a-z0-9]/g, '')}${hash}`
  const watch = (MetricName, description, properties) =>
    describeAlarm(values, `${description}: look for "event":"controller".`, {
      Namespace: `Countersign/${stage}`,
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
      // The controller can see a new policy bundle before the functions do.
      [`${id}FunctionsAlarm`]: watch(
        'functionsUnhealthy',
        `The functions of ${name} are down, or run other policies`,
        { EvaluationPeriods: 3 },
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
    ...(build.metrics && alarms),
  }
}

function describeSchedules(context) {
  const { schedules } = context.build
  if (schedules.length === 0) return {}
  return {
    Resources: {
      ControllerScheduleRole: describeRole('scheduler.amazonaws.com', 'controller', [
        allow('lambda:InvokeFunction', arnOf('ControllerLambdaFunction')),
      ]),
      ...Object.assign({}, ...schedules.map((each) => describeCluster(each, context))),
    },
    Outputs: {
      ControllerRoleArn: {
        Description: 'The principal of the access entry in an EKS cluster.',
        Value: arnOf('ControllerRole'),
      },
    },
  }
}

module.exports = { describeSchedules }
