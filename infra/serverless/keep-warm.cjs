// The schedule that pings each function that API servers call. A rule needs no role, unlike the
// controller's schedules.
const { arnOf } = require('./roles.cjs')

/** AWS allows no shorter time for an event to wait. */
const MAX_EVENT_AGE_SECONDS = 60

/** Neither Lambda nor EventBridge repeats a ping that fails, because the next ping is the retry. */
const WITHOUT_RETRIES = { maximumRetryAttempts: 0, maximumEventAge: MAX_EVENT_AGE_SECONDS }

/** `functions` are those for osls. A ping goes where clusters call: to the alias, if there is one. */
function describePings({ called, values }, functions) {
  if (values.keepWarm !== 'true') return {}
  const targetOf = ({ key, id }) =>
    functions[key].provisionedConcurrency
      ? { Ref: `${id}ProvConcLambdaAlias` }
      : arnOf(`${id}LambdaFunction`)
  const permissions = called.map((each) => [
    `${each.id}PingPermission`,
    {
      Type: 'AWS::Lambda::Permission',
      Properties: {
        FunctionName: targetOf(each),
        Action: 'lambda:InvokeFunction',
        Principal: 'events.amazonaws.com',
        SourceArn: arnOf('PingRule'),
      },
    },
  ])
  const PingRule = {
    Type: 'AWS::Events::Rule',
    Properties: {
      Description: 'Keeps one instance of each Countersign function warm',
      // Each ping reads ahead for this interval.
      ScheduleExpression: 'rate(5 minutes)',
      Targets: called.map((each) => ({
        Id: each.name,
        Arn: targetOf(each),
        Input: JSON.stringify({ countersign: 'ping' }),
        RetryPolicy: { MaximumRetryAttempts: 0, MaximumEventAgeInSeconds: MAX_EVENT_AGE_SECONDS },
      })),
    },
  }
  return { Resources: { PingRule, ...Object.fromEntries(permissions) } }
}

module.exports = { describePings, WITHOUT_RETRIES }
