import { rmSync, writeFileSync } from 'node:fs'
import { beforeAll, describe, expect, test } from 'vitest'
import { allowImageReviews, CERTIFICATE, editConfig } from '#test/infra/aws-parity.ts'
import type { Json } from '#test/infra/template.ts'
import type { TerraformProject } from './terraform.ts'
import {
  ACCOUNT,
  containing,
  expectEmptyPlan,
  listActions,
  listDeployed,
  listErrors,
  MTLS,
  plan,
  read,
  setInputs,
} from './terraform-plans.ts'
import { succeeded } from './workspace.ts'

/** URLs, domains and keys, which clusters and release jobs depend on. */
const LASTING = /^aws_(lambda_function_url|apigatewayv2_domain_name|kms_key|kms_alias)\./

/**
 * Tests the module on a new project with Function URLs, which the caller has deployed: an apply of
 * their own would take long. They only plan, and they edit the project's files.
 */
export function testFunctionUrls(open: () => Promise<TerraformProject>): void {
  let project: TerraformProject
  let outputs: Json

  beforeAll(async () => {
    project = await open()
    outputs = JSON.parse(read(project, 'terraform.tfstate')).outputs
  })

  test('is valid with its example, in a new project that is formatted', async () => {
    succeeded(await project.tofu('fmt', '-check', '-diff', 'main.tf'))
    // As a module of the project, the example needs no providers of its own installed.
    const source = './node_modules/countersign/infra/terraform/aws/examples/http-api'
    const example = {
      source,
      certificate_arn: CERTIFICATE,
      zone_id: 'Z1',
    }
    const file = `${project.folder}/example.tf.json`
    writeFileSync(file, JSON.stringify({ module: { example } }))
    try {
      succeeded(await project.tofu('get'))
      expect(succeeded(await project.tofu('validate')).stdout).not.toContain('Warning')
    } finally {
      rmSync(file)
    }
  })

  test('applies a new project as it stands, and a second plan is empty', async () => {
    const url = expect.stringMatching(/^https:\/\/\w+\.lambda-url\.eu-central-1\.on\.aws$/)
    expect(Object.keys(outputs)).toEqual(['endpoint'])
    expect(outputs.endpoint.value).toEqual({ mutate: url, validate: url })
    await expectEmptyPlan(project)
  })

  test('lets anybody invoke the alias, but only through its URL, and EventBridge for its rule', () => {
    const onAlias = { qualifier: 'live', principal: '*' }
    const permissions = listDeployed(project, 'aws_lambda_permission')
    expect(permissions.filter((each) => each.function_name.endsWith('mutate'))).toMatchObject([
      { ...onAlias, action: 'lambda:InvokeFunction', invoked_via_function_url: true },
      {
        qualifier: 'live',
        principal: 'events.amazonaws.com',
        source_arn: expect.stringMatching(/:rule\/countersign-prod-ping$/),
      },
      { ...onAlias, action: 'lambda:InvokeFunctionUrl', function_url_auth_type: 'NONE' },
    ])
  })

  test.each([
    ['another front door', { front_door: 'http-api', certificate_arn: CERTIFICATE }, []],
    ['another stage', { stage: 'staging' }, []],
    ['a replaced function', {}, ['-replace=module.countersign.aws_lambda_function.this["mutate"]']],
  ])('refuses %s, which would lose a URL', async (_, inputs, flags) => {
    setInputs(project, inputs)
    expect(await listErrors(project, ...flags)).toContainEqual(
      expect.stringMatching(
        /aws_lambda_function_url.this\["mutate"\] has .*prevent_destroy.*Give up a URL/s,
      ),
    )
  })

  describe('after every ordinary change at once', () => {
    const role = `arn:aws:iam::${ACCOUNT}:role/own`
    const boundary = `arn:aws:iam::${ACCOUNT}:policy/boundary`
    const topic = `arn:aws:sns:eu-central-1:${ACCOUNT}:own`
    const key = `arn:aws:kms:eu-central-1:${ACCOUNT}:key/other`
    const inputs = {
      provisioned_concurrency: 2,
      reserved_concurrency: { mutate: -1 },
      memory_size: 2048,
      keep_warm: false,
      timeouts: { mutate: 30 },
      tracing: 'Active',
      vpc: { subnet_ids: ['subnet-1'], security_group_ids: ['sg-1'] },
      tags: { team: 'shop' },
      log_retention_days: 7,
      environment: { SEAL: 'a', LOGIN: 'b', NODE_OPTIONS: 'c' },
      role_arns: { validate: role },
      permissions_boundary: boundary,
      permission_resources: { 'signing-keys': [key] },
      alarm_topic_arns: [topic],
      key_readers: ['444455556666'],
    }
    let changes: Record<string, Json>
    const planned = (address: string) => changes[address].after

    beforeAll(async () => {
      // The sealing key is no longer named, and two functions are added.
      allowImageReviews(project.folder)
      const endpoint = { ...outputs.endpoint.value, imageReview: 'https://later.test' }
      const controller = { server: 'https://api.test', tokenEnv: 'LOGIN', sync: true }
      editConfig(
        project.folder,
        { endpoint, outcomes: { key: { secrets: [{ id: '1', env: 'SEAL' }] } } },
        [{ name: 'more', imageReview: true, controller, timeouts: { validateSeconds: 20 } }],
      )
      await project.build()
      setInputs(project, inputs)
      changes = await plan(project)
    })

    test('keeps the URLs and the keys', () => {
      expect(listActions(changes, LASTING)).toEqual({
        'aws_kms_alias.this.sealing': 'no-op',
        'aws_kms_alias.this.signing': 'no-op',
        'aws_kms_key.this.sealing': 'update',
        'aws_kms_key.this.signing': 'update',
        'aws_lambda_function_url.this.image-review': 'create',
        'aws_lambda_function_url.this.mutate': 'no-op',
        'aws_lambda_function_url.this.validate': 'no-op',
      })
      const kept = listActions(changes, /^aws_lambda_(?!\w+\.ping)/)
      expect(Object.values(kept).join()).not.toContain('delete')
    })

    test('removes the pings with all that they need', () => {
      expect(Object.values(listActions(changes, /\.ping/))).toEqual(Array(7).fill('delete'))
    })

    test('moves the alias to the new code and settings', () => {
      const { before, after: mutate } = changes['aws_lambda_function.this.mutate']
      expect(mutate.source_code_hash).not.toBe(before.source_code_hash)
      expect(mutate).toMatchObject({
        memory_size: 2048,
        timeout: 30,
        reserved_concurrent_executions: -1,
        vpc_config: [{ subnet_ids: ['subnet-1'] }],
        tags: { team: 'shop' },
      })
      expect(changes['aws_lambda_alias.live.mutate'].after_unknown.function_version).toBe(true)
      expect(planned('aws_lambda_function.this.validate')).toMatchObject({ role, timeout: 25 })
      expect(planned('aws_lambda_provisioned_concurrency_config.this.mutate')).toMatchObject({
        qualifier: 'live',
        provisioned_concurrent_executions: 2,
      })
      expect(planned('aws_cloudwatch_metric_alarm.this.faults').alarm_actions).toEqual([topic])
    })

    test.each([
      ['mutate', 'SEAL'],
      ['controller', 'LOGIN'],
    ])('gives %s only its own named variable', (name, own) => {
      const [{ variables }] = planned(`aws_lambda_function.this.${name}`).environment
      expect(Object.keys(variables).sort()).toEqual(
        ['COUNTERSIGN_STAGE', 'NODE_OPTIONS', own].sort(),
      )
    })

    test('adds to a role only what tracing and the VPC need, and takes the given key', () => {
      const { Statement } = JSON.parse(planned('aws_iam_role_policy.function.mutate').policy)
      const network = expect.arrayContaining(['ec2:CreateNetworkInterface'])
      expect(Statement).toMatchObject([
        { Action: ['logs:CreateLogStream', 'logs:PutLogEvents'] },
        { Action: ['xray:PutTraceSegments', 'xray:PutTelemetryRecords'] },
        { Effect: 'Allow', Action: network },
        { Effect: 'Deny', Action: network },
        {},
        // The project's images are in ECR.
        { Action: ['ecr:GetAuthorizationToken'] },
        { Action: ['ecr:BatchGetImage', 'ecr:GetDownloadUrlForLayer'] },
      ])
      expect(Statement[4]).toEqual({
        Effect: 'Allow',
        Action: ['kms:GetPublicKey'],
        Resource: [key],
      })
      expect(planned('aws_iam_role.function.mutate').permissions_boundary).toBe(boundary)
      expect(planned('aws_iam_role.scheduler.scheduler').permissions_boundary).toBe(boundary)
    })

    test.each([
      [2, true],
      [3, false],
    ])(
      'with 2 provisioned and %i reserved executions, a plan warns: %s',
      async (validate, warns) => {
        setInputs(project, { ...inputs, reserved_concurrency: { validate } })
        const { code, stdout } = await project.tofu('plan', '-json', '-refresh=false')
        expect([code, stdout.includes('Raise `reserved_concurrency` above 2')]).toEqual([0, warns])
      },
    )

    test('names everything that is wrong in one plan', async () => {
      editConfig(
        project.folder,
        { kms: { region: 'us-west-2' }, outcomes: { key: { kms: 'awskms:///alias/missing' } } },
        [{ name: 'strict', ...MTLS }],
      )
      await project.build()
      setInputs(project, {
        timeouts: { validate: 20 },
        provisioned_concurrency: 51,
        permission_resources: { 'signing-key': [key] },
      })
      expect(await listErrors(project)).toEqual(
        expect.arrayContaining(
          containing(
            'variables that nothing sets: LOGIN. Store each in Secrets Manager',
            'Set `timeouts` above {"validate":20}',
            '`provisioned_concurrency` counts against',
            'no permission for: signing-key.',
            'The keys would be created in eu-central-1',
            'Clusters with `mtls` call mtls.test',
            'The config or a policy names this key',
          ),
        ),
      )
    })
  })
}
