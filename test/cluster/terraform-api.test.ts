// @module-tag full
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Requirements } from '#cli/common/build/requirements/types.ts'
import {
  API_FLAGS,
  CERTIFICATE,
  editConfig,
  formatDimensions,
  formatLine,
  formatParity,
  formatPing,
  PARITY_FILE,
  useEveryFeature,
} from '#test/infra/aws-parity.ts'
import type { Json } from '#test/infra/template.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import {
  createTerraformProject,
  LACKS_TERRAFORM,
  startTofu,
  type TerraformProject,
} from './parts/terraform.ts'
import {
  ACCOUNT,
  containing,
  expectEmptyPlan,
  listDeployed,
  MTLS,
  read,
  setInputs,
} from './parts/terraform-plans.ts'
import { Workspace } from './parts/workspace.ts'

const TRUSTSTORE = 's3://shop-policies/clients.pem'
const INPUTS = {
  create_keys: ['sealing', 'signing', 'policy'],
  mtls: { truststore_uri: TRUSTSTORE },
}

/**
 * The provider waits for a new domain's status, which moto has only if it was given one. So the test
 * creates the domain and returns a block that imports it. moto cannot update a domain either, so the
 * apply fails unless the module describes exactly this one.
 */
async function createDomain(moto: string, domainName: string, truststoreUri?: string) {
  const configuration = {
    certificateArn: CERTIFICATE,
    endpointType: 'REGIONAL',
    securityPolicy: 'TLS_1_2',
    domainNameStatus: 'AVAILABLE',
  }
  const response = await fetch(`${moto}/v2/domainnames`, {
    method: 'POST',
    // moto reads the service and the region from this header.
    headers: {
      authorization: 'AWS4-HMAC-SHA256 Credential=test/20260101/eu-west-1/apigateway/aws4_request',
      'content-type': 'application/json',
    },
    body: JSON.stringify({
      domainName,
      domainNameConfigurations: [configuration],
      mutualTlsAuthentication: truststoreUri === undefined ? null : { truststoreUri },
    }),
  })
  expect(await response.json()).toMatchObject({ domainName })
  return {
    to: `module.countersign.aws_apigatewayv2_domain_name.this["${domainName}"]`,
    id: domainName,
  }
}

describe.skipIf(LACKS_TERRAFORM)('the Terraform module with an HTTP API and every feature', () => {
  let workspace: Workspace
  let project: TerraformProject

  beforeAll(async () => {
    workspace = new Workspace()
    const tofu = await startTofu(workspace)
    project = await createTerraformProject(workspace, tofu, 'shop', API_FLAGS)
    useEveryFeature(project.folder)
    editConfig(project.folder, {}, [{ name: 'strict', ...MTLS }])
    setInputs(project, INPUTS)
    const domains = [
      await createDomain(tofu.moto, 'admission.test'),
      await createDomain(tofu.moto, 'mtls.test', TRUSTSTORE),
    ]
    workspace.write('shop/import.tf.json', { import: domains })
    await project.deploy()
    workspace.write('shop/import.tf.json', {})
  })
  afterAll(() => workspace.close())

  const deployed = (type: string) => listDeployed(project, type)

  test('a second plan is empty', FULL_ONLY, () => expectEmptyPlan(project))

  test('asks for client certificates on one domain, and has no way around or access log', () => {
    expect(deployed('aws_apigatewayv2_domain_name')).toMatchObject([
      { domain_name: 'admission.test', mutual_tls_authentication: [] },
      { domain_name: 'mtls.test', mutual_tls_authentication: [INPUTS.mtls] },
    ])
    expect(deployed('aws_apigatewayv2_api')).toMatchObject([{ disable_execute_api_endpoint: true }])
    expect(deployed('aws_apigatewayv2_stage')).toMatchObject([{ access_log_settings: [] }])
    expect(deployed('aws_lambda_function_url')).toEqual([])
  })

  test('creates the keys under the aliases that the config names', () => {
    const keys = deployed('aws_kms_key')
    const specs = deployed('aws_kms_alias').map(({ name, target_key_id }) => [
      name,
      keys.find(({ id }) => id === target_key_id).customer_master_key_spec,
    ])
    expect(Object.fromEntries(specs)).toEqual({
      'alias/shop-policies': 'ECC_NIST_P256',
      'alias/countersign-seal-prod': 'HMAC_256',
      'alias/countersign-release-prod': 'ECC_NIST_P256',
    })
  })

  test("gives each function the build's permissions and its log, its new keys at once, and no secret", () => {
    const { functions }: Requirements = JSON.parse(
      read(project, 'dist/requirements.json')
        .replaceAll(`\${AWS::Partition}`, 'aws')
        .replaceAll(`\${AWS::Region}`, 'eu-west-1')
        .replaceAll(`\${AWS::AccountId}`, ACCOUNT),
    )
    expect(Object.keys(functions)).toHaveLength(4)
    for (const [name, { permissions }] of Object.entries(functions)) {
      const lambda = deployed('aws_lambda_function').find((each) => each.id.endsWith(name))
      const { policy } = deployed('aws_iam_role_policy').find(({ role }) =>
        lambda.role.endsWith(`/${role}`),
      )
      const [log, ...rest] = JSON.parse(policy).Statement
      expect(log.Resource).toEqual([
        `arn:aws:logs:eu-west-1:${ACCOUNT}:log-group:/aws/lambda/${lambda.id}:*`,
      ])
      const byArn = permissions.flatMap((each) =>
        deployed('aws_kms_alias')
          .filter((alias) => each.aliases?.includes(alias.name))
          .map(({ target_key_arn }) => ({
            ...each,
            resources: [target_key_arn],
            aliases: undefined,
          })),
      )
      expect(byArn).not.toEqual([])
      expect(rest).toEqual(
        [...permissions, ...byArn].map(({ actions, resources, conditions, aliases }) => {
          const entries = conditions.map((each) => [each.test, { [each.variable]: each.values }])
          if (aliases)
            entries.push(['ForAnyValue:StringEquals', { 'kms:ResourceAliases': aliases }])
          const Condition = entries.length === 0 ? undefined : Object.fromEntries(entries)
          return { Effect: 'Allow', Action: actions, Resource: resources, Condition }
        }),
      )
      expect(lambda.environment).toEqual([{ variables: { COUNTERSIGN_STAGE: 'prod' } }])
    }
  })

  test('has the functions, routes, schedules and alarms of serverless.yml and the stack', async () => {
    const functionOf = (target: string) =>
      /function:([\w-]+):live/.exec(
        deployed('aws_apigatewayv2_integration').find(({ id }) => target.endsWith(id))
          .integration_uri,
      )?.[1]
    const values: Record<string, (each: Json) => unknown[]> = {
      aws_lambda_function: (each) => [
        'function',
        each.id,
        each.runtime,
        each.architectures,
        each.memory_size,
        each.timeout,
        each.reserved_concurrent_executions,
        each.tracing_config[0].mode,
      ],
      aws_cloudwatch_log_group: (each) => ['log', each.name, each.retention_in_days],
      aws_apigatewayv2_route: (each) => ['route', each.route_key, functionOf(each.target)],
      aws_apigatewayv2_stage: ({ default_route_settings: [each] }) => [
        'throttle',
        each.throttling_rate_limit,
        each.throttling_burst_limit,
      ],
      aws_scheduler_schedule: (each) => [
        'schedule',
        each.schedule_expression,
        each.target[0].input,
      ],
      aws_cloudwatch_event_rule: ({ name, schedule_expression }) =>
        schedule_expression
          ? [
              'ping',
              schedule_expression,
              ...deployed('aws_cloudwatch_event_target')
                .filter(({ rule }) => rule === name)
                .map(({ arn, input, retry_policy: [policy] }) =>
                  formatPing(
                    /function:([\w-]+):live$/.exec(arn)?.[1],
                    input,
                    policy.maximum_retry_attempts,
                  ),
                )
                .sort(),
            ]
          : [],
      aws_lambda_function_event_invoke_config: (each) => [
        'retries',
        each.function_name,
        each.maximum_retry_attempts,
        each.maximum_event_age_in_seconds || undefined,
      ],
      aws_cloudwatch_log_metric_filter: ({ metric_transformation: [metric], ...each }) => [
        'filter',
        each.log_group_name,
        each.pattern,
        metric.namespace,
        metric.name,
        formatDimensions(metric.dimensions),
      ],
      aws_cloudwatch_metric_alarm: (each) => [
        'alarm',
        each.namespace,
        each.metric_name,
        formatDimensions(each.dimensions),
        each.statistic || each.extended_statistic,
        each.period,
        each.evaluation_periods,
        each.comparison_operator,
        each.threshold,
        each.treat_missing_data,
        each.alarm_description,
      ],
    }
    const lines = Object.entries(values).flatMap(([type, list]) =>
      deployed(type).map((each) => formatLine(...list(each))),
    )
    // Both domains have an alarm on their certificate.
    await expect(formatParity([...new Set(lines)].filter(Boolean))).toMatchFileSnapshot(PARITY_FILE)
  })

  // One plan shows both, because each takes seconds.
  test(
    'refuses to destroy a domain or a key, and adds a proof of ownership in place',
    FULL_ONLY,
    async () => {
      editConfig(project.folder, { endpoint: 'https://other.test' })
      await project.build()
      setInputs(project, {
        ...INPUTS,
        create_keys: ['sealing', 'signing'],
        mtls_ownership_certificate_arn: CERTIFICATE,
      })
      const { code, stdout, stderr } = await project.tofu('plan', '-refresh=false')
      expect(code).toBe(1)
      expect(stderr).toMatch(/domain_name\.this\["admission\.test"\]\s+has/)
      expect(stderr).toMatch(/\.this\["policy"\]\s+has/)
      const proving = stdout
        .split(/^ {2}# /m)
        .filter((change) => /ownership_verification_certificate_arn += "arn/.test(change))
      expect(proving).toEqual(containing('this["mtls.test"] will be updated in-place'))
    },
  )
})
