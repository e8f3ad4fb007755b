// @module-tag full
import { once } from 'node:events'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { parse, stringify } from 'yaml'
import { REGIONS_WITHOUT_FUNCTION_URLS } from '#cli/commands/init/options.ts'
import { UNCHECKED_FILE } from '#cli/common/build/requirements/types.ts'
import { linkDependencies } from '#test/fakes/install.ts'
import {
  type CreateOnly,
  cfnLint,
  findReplaced,
  listRegionsWithout,
  readCreateOnly,
  withoutCfnLint,
} from './cfn-lint.ts'
import { listRacingChanges } from './order.ts'
import { type Json, ofType, readTemplate, statements, type Template } from './template.ts'
import { ROOT, run, suite, tool, withoutTools, writeBuild } from './tools.ts'

/** The logical ids and create-only properties of a project that 8e7b51a8 wrote and packaged. */
const RECORDED: Record<'urls' | 'provisioned' | 'api' | 'stack', Template> = JSON.parse(
  await readFile(`${ROOT}test/infra/data/8e7b51a8.json`, 'utf8'),
)

const MOVED = 'useAlias=if-provisioned'
/** The parameters of each packaging of one project from `init`. */
const WAYS = {
  first: '',
  changed: 'provisioned=2 memory=2048 validateTimeout=20 tracing=Active mutateConcurrency=9',
  grown: 'bundles=grown',
  grownApi: 'bundles=grown frontDoor=http-api mtlsDomain=mtls.example.com provisioned=1',
  urls: MOVED,
  provisioned: `${MOVED} provisioned=1`,
  api: `${MOVED} frontDoor=http-api`,
}
type Way = keyof typeof WAYS

const SLOW = 300_000
const isMissing = withoutTools !== undefined || withoutCfnLint

/** Starts a stand-in for AWS, and returns the variables that lead osls to it. */
async function listen(server: Server) {
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return {
    AWS_ENDPOINT_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
    // osls does not read NO_PROXY, and every call goes to the endpoint above.
    ...{ HTTPS_PROXY: '', HTTP_PROXY: '', https_proxy: '', http_proxy: '' },
  }
}

describe.skipIf(isMissing)(suite('a project on AWS, with cfn-lint'), () => {
  let folder: string
  let createOnly: CreateOnly
  const templates = {} as Record<Way | 'stack' | 'grownStack', Template>
  const files: string[] = []
  const succeeds = async (program: string, args: string[], env = {}) => {
    const { code, text } = await run(program, args, { cwd: folder, env })
    expect(code, text).toBe(0)
  }
  const flags = (line: string) => line.match(/\S+/g)?.map((each) => `--param=${each}`) ?? []
  const read = (file: string) => {
    files.push(`${folder}/${file}`)
    return readTemplate(`${folder}/${file}`)
  }
  const pack = async (to: string, parameters = '', more: string[] = [], env = {}) => {
    const args = ['package', '--package', `out/${to}`, ...flags(parameters), ...more]
    await succeeds(tool('osls'), args, env)
    return read(`out/${to}/cloudformation-template-update-stack.json`)
  }
  const synthesize = async (to: string, settings: object) => {
    const { app, context } = JSON.parse(await readFile(`${folder}/cdk.json`, 'utf8'))
    const CDK_CONTEXT_JSON = JSON.stringify({ ...context, ...settings })
    return run('sh', ['-c', app], {
      cwd: folder,
      env: { CDK_OUTDIR: `out/${to}`, CDK_CONTEXT_JSON },
    })
  }
  const replaced = (before: Template, after: Template) =>
    findReplaced(before, after, createOnly).filter((id) => !id.includes('LambdaVersion'))

  beforeAll(async () => {
    folder = await mkdtemp(`${tmpdir()}/countersign-aws-`)
    const init = ['init', '--target', 'aws', '--region', 'eu-west-1']
    await succeeds('node', [`${ROOT}dist/cli/countersign.mjs`, ...init])
    await linkDependencies(folder)
    const config = parse(await readFile(`${folder}/countersign.yaml`, 'utf8'))
    await writeBuild(`${folder}/dist`, config, `${folder}/policies`)
    const host = '111122223333.dkr.ecr.eu-west-1.amazonaws.com'
    config.registries = {
      credentials: [{ provider: 'amazon', hosts: [host], pullThroughCaches: [`${host}/hub`] }],
    }
    config.policyBundle = {
      s3: 's3://policies/bundles/prod.json',
      key: { kms: 'awskms:///alias/countersign-policies-prod' },
    }
    const eks = { cluster: 'a', region: 'eu-west-1' }
    config.clusters[0].controller = { server: 'https://api.example.com', eks, audit: true }
    config.clusters[0].imageReview = true
    await writeBuild(`${folder}/grown`, config)
    for (const way of Object.keys(WAYS) as Way[]) templates[way] = await pack(way, WAYS[way])
    const grown = { bundles: 'grown', policyKey: true, alarmEmail: 'ops@example.com' }
    for (const [way, settings] of [
      ['stack', {}],
      ['grownStack', { ...grown, keyReaders: '444455556666' }],
    ] as const) {
      const { code, text } = await synthesize(way, settings)
      expect(code, text).toBe(0)
      templates[way] = await read(`out/${way}/countersign-infra-prod.template.json`)
    }
    createOnly = await readCreateOnly(Object.values(templates))
  }, SLOW)
  afterAll(() => rm(folder, { recursive: true, force: true }))

  test(
    'cfn-lint finds nothing in what osls and the CDK package',
    async () => {
      const creation = `${folder}/out/first/cloudformation-template-create-stack.json`
      expect(await cfnLint([...files, creation])).toEqual({ code: 0, text: '' })
    },
    SLOW,
  )

  test.each([
    ['first', 'stack'],
    ['grown', 'grownStack'],
  ] as const)('%s refers only to SSM parameters that its stack creates', (way, stack) => {
    const created = Object.values(ofType(templates[stack], 'AWS::SSM::Parameter'))
    const named = JSON.stringify(templates[way]).match(/(?<=resolve:ssm:)[^}]+/g)!
    expect(created.map(({ Name }) => Name)).toEqual(expect.arrayContaining([...new Set(named)]))
  })

  test.each(Object.keys(WAYS) as Way[])('%s changes no function twice at once', (way) => {
    expect(listRacingChanges(templates[way])).toEqual([])
  })

  test('init knows every region in which CloudFormation has no Function URLs', async () => {
    const regions = await listRegionsWithout('AWS::Lambda::Url')
    expect(regions).toContain('eu-central-2')
    expect(REGIONS_WITHOUT_FUNCTION_URLS).toEqual(expect.arrayContaining(regions))
  })

  test(
    "the roles follow the provider's VPC and permissions boundary, and are not replaced for them",
    async () => {
      const permissionsBoundary = 'arn:aws:iam::111122223333:policy/limit'
      const service = parse(await readFile(`${folder}/serverless.yml`, 'utf8'))
      service.provider.vpc = { subnetIds: ['subnet-0a1b2c3d'], securityGroupIds: ['sg-0a1b2c3d'] }
      service.provider.iam = { role: { permissionsBoundary } }
      service.functions = { imageReview: { vpc: false } }
      await writeFile(`${folder}/company.yml`, stringify(service))
      const template = await pack('company', WAYS.grown, ['-c', 'company.yml'])
      const roles = Object.values(ofType(template, 'AWS::IAM::Role'))
      expect(roles.map((each) => each.PermissionsBoundary)).toEqual(
        Array(5).fill(permissionsBoundary),
      )
      const networks = Object.values(ofType(template, 'AWS::Lambda::Function')).map(
        ({ VpcConfig, Role }) => [
          VpcConfig !== undefined,
          ...statements(template, Role['Fn::GetAtt'][0])
            .filter(({ Action }: Json) => Action.includes('ec2:CreateNetworkInterface'))
            .map(({ Effect }: Json) => Effect),
        ],
      )
      expect(networks.sort()).toEqual([[false], ...Array(3).fill([true, 'Allow', 'Deny'])])
      expect(JSON.stringify(templates.grown)).not.toMatch(/ec2:|PermissionsBoundary/)
      expect(replaced(templates.grown, template)).toEqual([])
      expect(await cfnLint(files.slice(-1))).toEqual({ code: 0, text: '' })
    },
    SLOW,
  )

  test('the stack needs no bootstrap, and fits into a request without a bucket', async () => {
    expect(templates.grownStack).not.toHaveProperty('Parameters')
    const file = `${folder}/out/grownStack/countersign-infra-prod.template.json`
    expect((await readFile(file)).length).toBeLessThan(50 * 1024)
  })

  test(
    'the stack is refused without a key that the functions use',
    async () => {
      expect(await synthesize('refused', { bundles: 'grown' })).toEqual({
        code: 1,
        text: expect.stringContaining('add "policyKey": true to context in cdk.json'),
      })
    },
    SLOW,
  )

  test.each([
    ['first', 'changed', []],
    ['changed', 'first', ['TracePolicy']],
    ['first', 'grown', []],
    ['stack', 'grownStack', []],
  ] as const)('going from %s to %s replaces no URL and no key', (before, after, deleted) => {
    expect(replaced(templates[before], templates[after])).toEqual(deleted)
  })

  test('without the alias, provisioned would replace the URLs', () => {
    expect(replaced(templates.urls, templates.provisioned)).toContain('MutateLambdaFunctionUrl')
  })

  test.each([
    ['urls', 'urls'],
    ['provisioned', 'provisioned'],
    ['provisioned', 'first'],
    ['api', 'api'],
    ['stack', 'stack'],
  ] as const)('a project of 8e7b51a8 with %s keeps every resource and output as %s', (old, now) => {
    expect(replaced(RECORDED[old], templates[now])).toEqual([])
    expect(Object.keys(templates[now].Outputs!)).toEqual(
      expect.arrayContaining(Object.keys(RECORDED[old].Outputs!)),
    )
  })

  const aliasOf = (template: Template) => template.Resources.MutateProvConcLambdaAlias!.Properties

  test('instances are kept warm only if provisioned says so', () => {
    expect(aliasOf(templates.first)).not.toHaveProperty('ProvisionedConcurrencyConfig')
    expect(aliasOf(templates.changed).ProvisionedConcurrencyConfig).toEqual({
      ProvisionedConcurrentExecutions: 2,
    })
  })

  test(
    'the alias follows code, settings and the values of references, and nothing else',
    async () => {
      const version = (template: Template) => aliasOf(template).FunctionVersion
      // Lambda refuses to publish a version of a function that has not changed.
      expect(version(templates.provisioned)).toEqual(version(templates.first))
      expect(version(templates.changed)).not.toEqual(version(templates.first))
      const service = parse(await readFile(`${folder}/serverless.yml`, 'utf8'))
      service.provider.environment = { TOKEN: '{{resolve:secretsmanager:countersign/token}}' }
      await writeFile(`${folder}/references.yml`, stringify(service))
      const withReference = async () =>
        version(await pack('reference', '', ['-c', 'references.yml']))
      expect(await withReference()).not.toEqual(await withReference())
      // Both runs of one `countersign deploy` get the same time.
      const env = { COUNTERSIGN_PACKAGED_AT: '2026-01-01T00:00:00.000Z' }
      const timed = await pack('timed', '', ['-c', 'references.yml'], env)
      const { Variables } = timed.Resources.MutateLambdaFunction!.Properties.Environment
      expect(Variables).toMatchObject(env)
      await writeFile(`${folder}/dist/lambda/mutate/index.mjs`, 'export const handler = 1')
      expect(version(await pack('edited'))).not.toEqual(version(templates.first))
    },
    SLOW,
  )

  const list = ({ Resources }: Template) =>
    Object.entries(Resources).map(([id, { Type, Properties }]: [string, Json]) => {
      const names: Json = {
        'AWS::ApiGatewayV2::DomainName': Properties?.DomainName,
        'AWS::Lambda::Function': Properties?.FunctionName,
        'AWS::Lambda::Alias': `arn:aws:lambda:eu-west-1:111122223333:function:a:${Properties?.Name}`,
      }
      const physical = names[Type] ?? id
      return `<member><LogicalResourceId>${id}</LogicalResourceId><PhysicalResourceId>${physical}</PhysicalResourceId><ResourceType>${Type}</ResourceType><ResourceStatus>CREATE_COMPLETE</ResourceStatus></member>`
    })
  const GOES_ON = 'the deployment went on'

  /** Runs osls against a CloudFormation that lists a stack, or fails to, and refuses all else. */
  async function deploy(deployed: Template | string, args: string[]) {
    const server = createServer(async (request, response) => {
      const isList = (await request.toArray()).join('').includes('Action=ListStackResources')
      const answer = isList ? deployed : `AccessDenied:${GOES_ON}`
      if (typeof answer !== 'string') {
        return response.end(
          `<ListStackResourcesResponse><ListStackResourcesResult><StackResourceSummaries>${list(answer).join('')}</StackResourceSummaries></ListStackResourcesResult></ListStackResourcesResponse>`,
        )
      }
      const [code, message] = answer.split(':')
      const error = `<Error><Code>${code}</Code><Message>${message}</Message></Error>`
      return response.writeHead(400).end(`<ErrorResponse>${error}</ErrorResponse>`)
    })
    const env = await listen(server)
    return (await run(tool('osls'), ['deploy', ...args], { cwd: folder, env })).text
  }

  test.each<[string, () => Template | string, string, string]>([
    ['a first deployment', () => 'ValidationError:Stack with id a does not exist', '', GOES_ON],
    ['provisioned on an alias', () => templates.first, 'provisioned=1', GOES_ON],
    [
      'provisioned without an alias',
      () => RECORDED.urls,
      `${MOVED} provisioned=1`,
      'MutateLambdaFunctionUrl: is not on an alias; keep it with provisioned=0',
    ],
    ['a confirmed change', () => RECORDED.urls, 'replaceUrls=true', GOES_ON],
    [
      'going back to 0',
      () => RECORDED.provisioned,
      MOVED,
      'ValidateLambdaFunctionUrl: is on an alias; keep it with useAlias=always',
    ],
    [
      'going to an HTTP API',
      () => templates.first,
      'frontDoor=http-api',
      'MutateLambdaFunctionUrl: frontDoor has changed',
    ],
    [
      'dropping a domain',
      () => templates.grownApi,
      'frontDoor=http-api',
      'would fail:\n  MtlsDomain: mtls.example.com is no longer a domain of the API\nTo do it',
    ],
    [
      'renaming a function',
      () =>
        JSON.parse(JSON.stringify(templates.first).replaceAll('countersign-prod-mutate', 'old')),
      '',
      'would fail:\n  MutateLambdaFunctionUrl: its function would be renamed, which replaces it; keep the name old\nTo do it',
    ],
    ['a stack that cannot be read', () => 'AccessDenied:no', '', 'cannot tell whether'],
  ])(
    'osls deploy checks the URLs first: %s',
    async (_, deployed, parameters, expected) => {
      const text = await deploy(deployed(), flags(parameters))
      expect(text).toContain(expected)
      expect(text.includes(GOES_ON)).toBe(expected === GOES_ON)
    },
    SLOW,
  )

  /** Starts a CloudFormation that has this stack, or none, and what else osls calls before an update. */
  function serveStack(deployed: Template | undefined, FunctionVersion = '3') {
    const escaped = JSON.stringify(deployed)?.replaceAll('&', '&amp;').replaceAll('<', '&lt;')
    const results: Record<string, string | undefined> = {
      GetCallerIdentity: '<Account>111122223333</Account><Arn>arn:aws:iam::111122223333:root</Arn>',
      DescribeStacks: deployed && '<Stacks><member><StackName>a</StackName></member></Stacks>',
      DescribeStackResource:
        '<StackResourceDetail><PhysicalResourceId>bucket</PhysicalResourceId></StackResourceDetail>',
      ValidateTemplate: '',
      GetTemplate: `<TemplateBody>${escaped}</TemplateBody>`,
      ListStackResources:
        deployed && `<StackResourceSummaries>${list(deployed).join('')}</StackResourceSummaries>`,
    }
    const missing = '<Code>ValidationError</Code><Message>Stack with id a does not exist</Message>'
    return listen(
      createServer(async (request, response) => {
        const [, action = ''] = /Action=(\w+)/.exec((await request.toArray()).join('')) ?? []
        if (request.url?.includes('/aliases/'))
          return response.end(JSON.stringify({ FunctionVersion }))
        if (request.url?.includes('/functions/')) return response.writeHead(404).end('{}')
        if (request.url?.startsWith('/bucket'))
          return response
            .setHeader('x-amz-bucket-region', 'eu-west-1')
            .end(request.method === 'GET' ? '<ListBucketResult/>' : '')
        if (action.endsWith('ChangeSet'))
          return response
            .writeHead(400)
            .end(
              `<ErrorResponse><Error><Code>AccessDenied</Code><Message>${GOES_ON}</Message></Error></ErrorResponse>`,
            )
        if (results[action] === undefined)
          return response
            .writeHead(400)
            .end(`<ErrorResponse><Error>${missing}</Error></ErrorResponse>`)
        return response.end(
          `<${action}Response><${action}Result>${results[action]}</${action}Result></${action}Response>`,
        )
      }),
    )
  }

  const listed = (kind: string, id: string) => ({
    kind,
    id,
    arn: `arn:aws:lambda:eu-west-1:111122223333:function:countersign-prod-${kind}`,
    alias: 'provisioned',
  })

  test.each([
    ['no functions before the first deployment', () => undefined, []],
    [
      'the functions and their alias',
      () => templates.first,
      [listed('mutate', 'Mutate'), listed('validate', 'Validate')],
    ],
  ])(
    'the plugin tells countersign deploy of %s',
    async (_, deployed, functions) => {
      const file = `${folder}/functions.json`
      const env = { ...(await serveStack(deployed())), COUNTERSIGN_OUTPUTS_FILE: file }
      const args = [
        '--stage=prod',
        '--region=eu-west-1',
        '--param=memory=512',
        '--config=serverless.yml',
      ]
      await succeeds(tool('osls'), ['countersign-functions', ...args], env)
      expect(JSON.parse(await readFile(file, 'utf8'))).toEqual({
        functions,
        bundles: 'dist',
        reserved: 100,
      })
    },
    SLOW,
  )

  test(
    'for the check of countersign deploy, the serving versions keep their alias and their rights',
    async () => {
      const versionsOf = ({ Resources }: Template) =>
        Object.keys(Resources).filter((id) => id.startsWith('MutateLambdaVersion'))
      // The serving stack is of an earlier release, which retained no version. It reads ECR and a bundle.
      const deployed = structuredClone(templates.grown)
      const [old = ''] = versionsOf(deployed)
      expect(deployed.Resources[old]).toHaveProperty('DeletionPolicy', 'Retain')
      Reflect.deleteProperty(deployed.Resources[old]!, 'DeletionPolicy')
      const env = {
        ...(await serveStack(deployed)),
        COUNTERSIGN_SERVING_VERSIONS: '{"mutate":"3","validate":"4","image-review":"2"}',
      }
      const args = flags('bundles=grown memory=512 registries=none')
      await succeeds(tool('osls'), ['package', '--package', 'out/kept', ...args], env)
      const file = 'out/kept/cloudformation-template-update-stack.json'
      const kept = await read(file)
      const { Resources, Outputs } = kept
      expect(aliasOf(kept).FunctionVersion).toBe('3')
      const [published] = versionsOf(kept).filter((id) => id !== old)
      expect(Outputs).toHaveProperty('MutateLambdaFunctionQualifiedArn.Value.Ref', published)
      expect(Resources[old]).toHaveProperty('DeletionPolicy', 'Retain')
      expect(Resources.MutateServingPolicy!.Properties.PolicyDocument).toEqual(
        deployed.Resources.RegistryPolicy!.Properties.PolicyDocument,
      )
      expect(Resources.MutateKeysPolicy).toHaveProperty('DependsOn', ['MutateServingPolicy'])
      for (const id of ['ControllerLambdaFunction', 'ControllerRole'])
        expect(Resources[id]).toEqual(deployed.Resources[id])
      expect(await cfnLint([`${folder}/${file}`])).toEqual({ code: 0, text: '' })
    },
    SLOW,
  )

  test.each([
    ['goes on while the alias is where countersign deploy found it', '3', GOES_ON],
    ['moves no alias back past another deployment', '5', 'traffic to countersign-prod-mutate:5'],
  ])(
    'the second run of osls gives the aliases the checked versions, and %s',
    async (_, version, expected) => {
      const env = {
        ...(await serveStack(templates.first, version)),
        COUNTERSIGN_SERVING_VERSIONS: '{"mutate":"3","validate":"3"}',
        COUNTERSIGN_CHECKED_VERSIONS: '{"mutate":"4","validate":"4"}',
      }
      const { text } = await run(tool('osls'), ['deploy'], { cwd: folder, env })
      expect(text).toContain(expected)
      const file = `${folder}/.serverless/cloudformation-template-update-stack.json`
      const template = await readTemplate(file)
      expect(aliasOf(template).FunctionVersion).toBe('4')
      expect(template.Resources).not.toHaveProperty('MutateServingPolicy')
    },
    SLOW,
  )

  test(
    'a plain osls deploy refuses the build of a stopped deployment',
    async () => {
      const file = `${folder}/dist/${UNCHECKED_FILE}`
      await writeFile(file, '')
      onTestFinished(() => rm(file))
      expect(await deploy(templates.first, [])).toContain('has not passed the check')
    },
    SLOW,
  )

  test(
    'deploy function is refused, because the alias would not follow',
    async () => {
      const text = await deploy(templates.first, ['function', '--function', 'mutate'])
      expect(text).toContain('does not update the alias that clusters call')
    },
    SLOW,
  )

  test(
    "the plugin gives the stack's outputs to countersign deploy",
    async () => {
      const names = Object.keys(templates.grown.Outputs ?? {}).filter((id) => /^\w+Url$/.test(id))
      expect(names).toEqual(expect.arrayContaining(['MutateUrl', 'ValidateUrl', 'ImageReviewUrl']))
      const output = '<OutputKey>MutateUrl</OutputKey><OutputValue>https://m.test/</OutputValue>'
      const stacks = `<Stacks><member><Outputs><member>${output}</member></Outputs></member></Stacks>`
      const server = createServer(async (request, response) => {
        const action = /Action=(\w+)/.exec((await request.toArray()).join(''))?.[1]
        const result = action === 'DescribeStacks' ? stacks : '<StackResourceSummaries/>'
        response.end(
          `<${action}Response><${action}Result>${result}</${action}Result></${action}Response>`,
        )
      })
      const file = `${folder}/outputs.json`
      // A deployment ends with the same steps as `info`.
      await succeeds(tool('osls'), ['info'], {
        ...(await listen(server)),
        COUNTERSIGN_OUTPUTS_FILE: file,
      })
      expect(JSON.parse(await readFile(file, 'utf8'))).toEqual({ MutateUrl: 'https://m.test/' })
    },
    SLOW,
  )
})
