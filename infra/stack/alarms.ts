import { Aws, Duration } from 'aws-cdk-lib'
import { Alarm, ComparisonOperator, Metric, TreatMissingData } from 'aws-cdk-lib/aws-cloudwatch'
import { SnsAction } from 'aws-cdk-lib/aws-cloudwatch-actions'
import { Rule } from 'aws-cdk-lib/aws-events'
import { SnsTopic } from 'aws-cdk-lib/aws-events-targets'
import { Effect, PolicyStatement, ServicePrincipal } from 'aws-cdk-lib/aws-iam'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { EmailSubscription } from 'aws-cdk-lib/aws-sns-subscriptions'
import { Construct } from 'constructs'
import { counted, PHASES } from './metrics.ts'

export interface AlarmsProps {
  stage: string
  /** ARNs of the keys needed to verify and seal, and of their aliases. */
  keys: readonly string[]
  certificateArn?: string
  alarmEmail?: string
}

/** Refused callers in five minutes. Indicates an incomplete token rotation, or probing. */
const REFUSED_CALLERS = 20
/** Invalid seals in five minutes. */
const REFUSED_SEALS = 5
/** ACM renews a certificate 60 days before expiry. With this few left, renewal has failed. */
const CERTIFICATE_DAYS = 21

/** KMS API calls that disable a key or change how it can be used. */
const KEY_CHANGES = [
  'DisableKey',
  'ScheduleKeyDeletion',
  'PutKeyPolicy',
  'UpdateAlias',
  'DeleteAlias',
]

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
    for (const phase of PHASES) {
      this.#alarm(`RefusedCallers-${phase}`, {
        description: `Requests to ${phase} fail authentication: a cluster has an outdated token or certificate, or the caller is unauthorized.`,
        metric: counted(stage, 'RefusedCallers', { phase, period: Duration.minutes(5) }),
        threshold: REFUSED_CALLERS,
      })
    }
    this.#alarm('RefusedSeals', {
      description:
        'Seals fail verification: they are forged or replayed, or the functions have different sealing keys. An invalid seal admits nothing.',
      metric: counted(stage, 'SealsRefused', { phase: 'validate', period: Duration.minutes(5) }),
      threshold: REFUSED_SEALS,
    })
    if (certificateArn !== undefined) {
      this.#alarm('Certificate', {
        description:
          'The TLS certificate of the domain expires soon. After that, every webhook call fails.',
        metric: new Metric({
          namespace: 'AWS/CertificateManager',
          metricName: 'DaysToExpiry',
          dimensionsMap: { CertificateArn: certificateArn },
          statistic: 'Minimum',
          period: Duration.days(1),
        }),
        threshold: CERTIFICATE_DAYS,
        comparison: ComparisonOperator.LESS_THAN_OR_EQUAL_TO_THRESHOLD,
      })
    }
    this.#watchKeys(props.keys)
  }

  #alarm(
    id: string,
    {
      description,
      metric,
      threshold,
      comparison,
    }: {
      description: string
      metric: Metric
      threshold: number
      comparison?: ComparisonOperator
    },
  ): void {
    const alarm = new Alarm(this, id, {
      alarmDescription: description,
      metric,
      threshold,
      evaluationPeriods: 1,
      comparisonOperator: comparison ?? ComparisonOperator.GREATER_THAN_OR_EQUAL_TO_THRESHOLD,
      treatMissingData: TreatMissingData.NOT_BREACHING,
    })
    alarm.addAlarmAction(new SnsAction(this.topic))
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
          eventName: KEY_CHANGES,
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
