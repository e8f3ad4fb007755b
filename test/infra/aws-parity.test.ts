import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { getPhases, POLICY_SCOPES } from '#shared/policy/types.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import {
  API_FLAGS,
  formatDimensions,
  formatLine,
  formatParity,
  formatPing,
  PARITY_FILE,
  useEveryFeature,
} from './aws-parity.ts'
import { ownRepository } from './project.ts'
import { type Json, readTemplate, type Template } from './template.ts'
import { suite, withoutTools } from './tools.ts'

function listLines({ Resources }: Template): string[] {
  /** Follows a reference to a function or a log group, and returns its name. */
  const nameOf = (value: Json): string => {
    const properties = Resources[value.Ref]?.Properties
    return properties?.FunctionName ?? properties?.LogGroupName ?? value
  }
  const calledBy = (target: Json) => {
    const [integration = ''] = /HttpApiIntegration\w+/.exec(JSON.stringify(target)) ?? []
    const [Ref] = /\w+LambdaFunction/.exec(JSON.stringify(Resources[integration]?.Properties)) ?? []
    return nameOf({ Ref })
  }
  const dimensions = (list: Json[] = []) =>
    formatDimensions(
      Object.fromEntries(list.map(({ Name, Key, Value }) => [Name ?? Key, nameOf(Value)])),
    )
  const values: Record<string, (each: Json) => unknown[] | undefined> = {
    'AWS::Lambda::Function': (each) => [
      'function',
      each.FunctionName,
      each.Runtime,
      each.Architectures,
      each.MemorySize,
      each.Timeout,
      each.ReservedConcurrentExecutions ?? -1,
      each.TracingConfig.Mode,
    ],
    'AWS::Logs::LogGroup': (each) => ['log', each.LogGroupName, each.RetentionInDays],
    'AWS::ApiGatewayV2::Route': (each) => ['route', each.RouteKey, calledBy(each.Target)],
    'AWS::ApiGatewayV2::Stage': ({ DefaultRouteSettings: each }) => [
      'throttle',
      each.ThrottlingRateLimit,
      each.ThrottlingBurstLimit,
    ],
    'AWS::Scheduler::Schedule': (each) => ['schedule', each.ScheduleExpression, each.Target.Input],
    'AWS::Events::Rule': ({ ScheduleExpression, Targets }) =>
      ScheduleExpression && [
        'ping',
        ScheduleExpression,
        ...Targets.map(({ Arn, Input, RetryPolicy }: Json) =>
          formatPing(
            nameOf(Resources[Arn.Ref]?.Properties.FunctionName),
            Input,
            RetryPolicy.MaximumRetryAttempts,
          ),
        ).sort(),
      ],
    'AWS::Lambda::EventInvokeConfig': (each) => [
      'retries',
      nameOf(each.FunctionName),
      each.MaximumRetryAttempts,
      each.MaximumEventAgeInSeconds,
    ],
    'AWS::Logs::MetricFilter': ({ MetricTransformations: [metric], ...each }) => [
      'filter',
      nameOf(each.LogGroupName),
      each.FilterPattern,
      metric.MetricNamespace,
      metric.MetricName,
      dimensions(metric.Dimensions),
    ],
    'AWS::CloudWatch::Alarm': (each) => [
      'alarm',
      each.Namespace,
      each.MetricName,
      dimensions(each.Dimensions),
      each.Statistic ?? each.ExtendedStatistic,
      each.Period,
      each.EvaluationPeriods,
      each.ComparisonOperator,
      each.Threshold,
      each.TreatMissingData,
      each.AlarmDescription,
    ],
  }
  return Object.values(Resources).flatMap(({ Type, Properties }) => {
    const list = values[Type]?.(Properties)
    return list === undefined ? [] : [formatLine(...list)]
  })
}

describe.skipIf(withoutTools)(suite('serverless.yml and the stack'), FULL_ONLY, () => {
  test('have the functions, routes, schedules and alarms of the Terraform module', async () => {
    const { folder, init, install, succeeds } = await ownRepository()
    await init(`--target aws ${API_FLAGS.join(' ')}`)
    await install()
    useEveryFeature(folder)
    await succeeds('countersign build')
    await succeeds('npx cdk synth --quiet --no-notices --no-lookups && npx osls package')
    const files = [
      'dist/cdk/countersign-infra-prod.template.json',
      '.serverless/cloudformation-template-update-stack.json',
    ]
    const templates = await Promise.all(files.map((file) => readTemplate(`${folder}/${file}`)))
    expect(formatParity(templates.flatMap(listLines))).toBe(readFileSync(PARITY_FILE, 'utf8'))
  }, 300_000)
})

test('the templates route every kind of policy to the function of each of its phases', () => {
  const routes = Object.values(POLICY_SCOPES).flatMap((scope) =>
    getPhases(scope).map((phase) => `${scope}/${phase} | countersign-prod-${phase}`),
  )
  const deployed = readFileSync(PARITY_FILE, 'utf8').match(/(?<=\{token\}\/)\w+\/\w+ \| .*/g)
  expect(deployed).toEqual(routes.sort())
})
