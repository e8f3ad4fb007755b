// Log metric filters and alarms for each function. Most metrics are embedded in decision log lines
// (functions/middleware/metrics.ts); the filters here count the rest. The dashboard and the alarms that
// span functions are in infra/stack.

const NAMESPACE = `Countersign/\${sls:stage}`
const TOPIC = `\${param:alarmTopicArn}`

/** The log filter pattern of each metric. */
const METRICS = {
  // Denied because a registry, key service or cluster failed or timed out.
  Inconclusive: '($.event = "decision") && ($.cause = "inconclusive")',
  SealsAbsent: '($.event = "decision") && ($.seal = "absent")',
  SealsRefused: '($.event = "decision") && ($.seal = "refused*")',
  RefusedCallers: '$.event = "refused"',
  // Unset variables at start-up, and errors outside any review. These lines have no phase.
  Faults: '($.event = "start") || ($.event = "fault")',
}

function filters(name) {
  const metrics = Object.entries(METRICS).filter(([metric]) => hasSeals(name) || !isOfSeals(metric))
  return Object.fromEntries(
    metrics.map(([metric, condition]) => [
      `${name}${metric}Filter`,
      {
        Type: 'AWS::Logs::MetricFilter',
        Properties: {
          LogGroupName: { Ref: `${name}LogGroup` },
          FilterPattern: `{ ${condition} }`,
          MetricTransformations: [
            {
              MetricNamespace: NAMESPACE,
              MetricName: metric,
              MetricValue: '1',
              Unit: 'Count',
              ...(metric !== 'Faults' && { Dimensions: [{ Key: 'Phase', Value: '$.phase' }] }),
            },
          ],
        },
      },
    ]),
  )
}

/** Image reviews carry no seal. */
function hasSeals(name) {
  return name !== 'ImageReview'
}

function isOfSeals(metric) {
  return metric.startsWith('Seals')
}

function alarm(description, properties) {
  return {
    Type: 'AWS::CloudWatch::Alarm',
    Properties: {
      AlarmDescription: description,
      Period: 60,
      EvaluationPeriods: 1,
      Threshold: 1,
      ComparisonOperator: 'GreaterThanOrEqualToThreshold',
      TreatMissingData: 'notBreaching',
      AlarmActions: [TOPIC],
      ...properties,
    },
  }
}

function alarms(name) {
  const phase = name.replace(/[a-z](?=[A-Z])/g, '$&-').toLowerCase()
  const parameter = name[0].toLowerCase() + name.slice(1)
  const ofFunction = {
    Namespace: 'AWS/Lambda',
    Dimensions: [{ Name: 'FunctionName', Value: { Ref: `${name}LambdaFunction` } }],
  }
  return {
    [`${name}ErrorsAlarm`]: alarm(
      `${phase} crashed or timed out. The API server treats that as a failed call, and ${DECIDES[name]} decides.`,
      { ...ofFunction, MetricName: 'Errors', Statistic: 'Sum' },
    ),
    [`${name}ThrottlesAlarm`]: alarm(
      `${phase} was throttled because it reached its reserved concurrency.`,
      { ...ofFunction, MetricName: 'Throttles', Statistic: 'Sum' },
    ),
    [`${name}DurationAlarm`]: alarm(
      `${phase} latency exceeds half of the ${name === 'ImageReview' ? 'API server' : 'webhook'} timeout.`,
      {
        ...ofFunction,
        MetricName: 'Duration',
        ExtendedStatistic: 'p99',
        EvaluationPeriods: 3,
        Threshold: `\${param:${parameter}P99}`,
      },
    ),
    [`${name}InconclusiveAlarm`]: alarm(
      `${phase} denied a request because a registry, a key service or a cluster is unavailable.`,
      {
        Namespace: NAMESPACE,
        MetricName: 'Inconclusive',
        Dimensions: [{ Name: 'Phase', Value: phase }],
        Statistic: 'Sum',
        Period: 300,
        Threshold: 3,
      },
    ),
    ...bundleAlarms(name, phase),
  }
}

/**
 * Both metrics are embedded in the log line of each policy bundle refresh
 * (functions/policy-bundle/report.ts).
 */
function bundleAlarms(name, phase) {
  const ofBundles = { Namespace: NAMESPACE, Dimensions: [{ Name: 'phase', Value: phase }] }
  const alarms = {
    Age: alarm(
      `${phase} has not been able to refresh its policies for longer than policyBundle.maxAgeSeconds: look for "event":"policy-bundle".`,
      {
        ...ofBundles,
        MetricName: 'policyBundleAge',
        Statistic: 'Maximum',
        Period: 300,
        Threshold: `\${self:custom.checked.policyMaxAge}`,
      },
    ),
    Faults: alarm(
      `${phase} could not load the policy bundle, or rejected it, and keeps its current policies: look for "event":"policy-bundle".`,
      {
        ...ofBundles,
        MetricName: 'policyBundleFaults',
        Statistic: 'Sum',
        Period: 900,
        Threshold: 3,
      },
    ),
  }
  return Object.fromEntries(
    Object.entries(alarms).map(([kind, each]) => [
      `${name}PolicyBundle${kind}Alarm`,
      { ...each, Condition: 'HasBundle' },
    ]),
  )
}

const NAMES = ['Mutate', 'Validate']
/** By function: the API server setting that decides when the function does not respond. */
const DECIDES = {
  Mutate: "the webhook's failurePolicy",
  Validate: "the webhook's failurePolicy",
  ImageReview: 'defaultAllow of ImagePolicyWebhook',
}

Object.assign(module.exports, { alarm, NAMESPACE })

module.exports.phases = {
  Resources: {
    ...Object.assign({}, ...NAMES.map(filters)),
    ...Object.assign({}, ...NAMES.map(alarms)),
    FaultsAlarm: alarm(
      'A variable that the config names is not set, or an internal error occurred outside a review: look for "event":"start" and "event":"fault".',
      { Namespace: NAMESPACE, MetricName: 'Faults', Statistic: 'Sum' },
    ),
  },
}

module.exports.imageReview = {
  Resources: { ...filters('ImageReview'), ...alarms('ImageReview') },
}
