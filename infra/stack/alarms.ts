import { Aws, Duration } from 'aws-cdk-lib'
import {
  Alarm,
  type ComparisonOperator,
  Metric,
  type TreatMissingData,
} from 'aws-cdk-lib/aws-cloudwatch'
import { SnsAction } from 'aws-cdk-lib/aws-cloudwatch-actions'
import { Rule } from 'aws-cdk-lib/aws-events'
import { SnsTopic } from 'aws-cdk-lib/aws-events-targets'
import { Effect, PolicyStatement, ServicePrincipal } from 'aws-cdk-lib/aws-iam'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { EmailSubscription } from 'aws-cdk-lib/aws-sns-subscriptions'
import { Construct } from 'constructs'
import TABLE from '../terraform/aws/alarms.json' with { type: 'json' }
import { PHASES } from './metrics.ts'

export interface AlarmsProps {
  stage: string
  /** ARNs of the keys needed to verify and seal, and of their aliases. */
  keys: readonly string[]
  certificateArn?: string
  alarmEmail?: string
}

type TableAlarm = Partial<typeof TABLE.defaults> &
  Record<'description' | 'metric' | 'dimension', string> & { namespace?: string }

/**
 * The alarm topic and the alarms that span functions. Per-function alarms (errors, throttles,
 * duration, inconclusive verdicts) are deployed with the functions, by `serverless.yml`.
 */
export class Alarms extends Construct {
  readonly topic: Topic

  constructor(scope: Construct, id: string, props: AlarmsProps) {
    super(scope, id)
    this.topic = topicOf(this, props)
    const { stage, certificateArn } = props
    const { callers, seals, domain } = TABLE.groups
    for (const phase of PHASES) {
      this.#alarm(`RefusedCallers-${phase}`, callers['refused-callers'], phase, stage)
    }
    this.#alarm('RefusedSeals', seals['refused-seals'], 'validate', stage)
    if (certificateArn !== undefined) {
      this.#alarm('Certificate', domain.certificate, certificateArn, stage)
    }
    this.#watchKeys(props.keys)
  }

  /** `name` is the value of the alarm's dimension. */
  #alarm(id: string, written: TableAlarm, name: string, stage: string): void {
    const alarm = { ...TABLE.defaults, ...written }
    new Alarm(this, id, {
      alarmDescription: alarm.description.replace('{name}', name),
      metric: new Metric({
        namespace: alarm.namespace ?? `Countersign/${stage}`,
        metricName: alarm.metric,
        dimensionsMap: { [alarm.dimension]: name },
        statistic: alarm.statistic,
        period: Duration.seconds(alarm.period),
      }),
      threshold: alarm.threshold,
      evaluationPeriods: alarm.periods,
      comparisonOperator: alarm.comparison as ComparisonOperator,
      treatMissingData: alarm.missing as TreatMissingData,
    }).addAlarmAction(new SnsAction(this.topic))
  }

  /** Reports key changes and their author immediately. Requires a CloudTrail trail. */
  #watchKeys(keys: readonly string[]): void {
    const rule = new Rule(this, 'KeyChanges', {
      description:
        'A Countersign key was disabled or scheduled for deletion, or its permissions changed',
      eventPattern: {
        source: ['aws.kms'],
        detailType: ['AWS API Call via CloudTrail'],
        detail: {
          eventName: TABLE.keyChanges,
          resources: { ARN: [...keys] },
        },
      },
    })
    // The grant is unconditional: EventBridge passes no condition keys to SNS topics.
    rule.addTarget(new SnsTopic(this.topic))
  }
}

/** Only this account's alarms and the key change events may publish to the topic. */
function topicOf(scope: Construct, { stage, alarmEmail }: AlarmsProps): Topic {
  const topic = new Topic(scope, 'Topic', { displayName: `Countersign ${stage}`, enforceSSL: true })
  topic.addToResourcePolicy(
    new PolicyStatement({
      sid: 'Alarms',
      effect: Effect.ALLOW,
      principals: [new ServicePrincipal('cloudwatch.amazonaws.com')],
      actions: ['sns:Publish'],
      resources: [topic.topicArn],
      conditions: { StringEquals: { 'aws:SourceAccount': Aws.ACCOUNT_ID } },
    }),
  )
  if (alarmEmail !== undefined) topic.addSubscription(new EmailSubscription(alarmEmail))
  return topic
}
