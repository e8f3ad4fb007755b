import { existsSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { runningPod } from '#test/fakes/running.ts'
import { checkSignature } from '#test/fakes/sigv4-check.ts'
import { createWorld, type PushedImage, policyText, type World } from '#test/fakes/world.ts'
import { countersign } from '../harness.ts'
import { createProject, listen } from './deploy-setup.ts'

// The tools are scripts, and Lambda is a fake. The suite `cluster` has OpenTofu and built functions.

const ARN = 'arn:aws:lambda:eu-west-1:111122223333:function:countersign-prod-validate'
const CALLER = { accessKeyId: 'AKIDEXAMPLE', secretAccessKey: 'example' }

let world: World
let image: PushedImage

beforeAll(async () => {
  world = await createWorld()
  image = await world.push('shop/signed', ['release'])
})
afterAll(() => world.close())

function toState(version: string, Statement: object[]): string {
  const resource = (type: string, name: string, attributes: object) => ({
    module: 'module.countersign',
    type,
    name,
    instances: [{ index_key: 'validate', attributes }],
  })
  const environment = [{ variables: { COUNTERSIGN_STAGE: 'prod' } }]
  const filename = 'dist/terraform/validate.zip'
  const resources = [
    resource('aws_lambda_function', 'this', { arn: ARN, version, filename, environment }),
    resource('aws_lambda_alias', 'live', { name: 'live', function_version: version }),
    resource('aws_iam_role_policy', 'function', { policy: JSON.stringify({ Statement }) }),
  ]
  return JSON.stringify({ resources })
}

interface Setup {
  target: 'aws' | 'terraform'
  key?: 'release' | 'other'
  args?: string[]
  deployCheck?: 'stop' | 'warn'
  /** The stack's functions have no alias. */
  isLatest?: boolean
  /** The tool moves the alias, whatever it is told. */
  ignoresKept?: boolean
  keepsRights?: boolean
  /** What Lambda answers to an invocation of version 3. */
  serving?: { status: number; json?: object }
}

/** Somebody has moved the alias back to version 3 by hand. The tool has published 4, and will publish 5. */
async function deploy(setup: Setup) {
  const { target, key = 'release', args = [], deployCheck = 'stop', serving } = setup
  const project = await createProject(world, [runningPod('web', [[image.pinned, image.pinned]])])
  const { folder, configFile, write, release } = project
  const has = (name: string) => existsSync(path.join(folder, name))
  const read = (name: string) => (has(name) ? readFileSync(path.join(folder, name), 'utf8') : '')
  const old = await release('3', { policies: [policyText(world.keys)] })
  const policies = [policyText(world.keys, { attestors: [key] })]
  const next = await release('5', { policies, config: { deployCheck } })
  const readAlias = () => (has('moved') ? '5' : '3')
  const lambda = await listen(async (request, response) => {
    const { method = '', url = '', headers } = request
    const body = await text(request)
    // Every service but S3 escapes the path once more before it checks the signature.
    const sent = {
      method,
      host: String(headers.host),
      path: url.replaceAll('%', '%25'),
      headers,
      body,
    }
    const [, name, version, action] =
      /function:([\w-]+)(?::(\d+))?\/(\w+)/.exec(decodeURIComponent(url)) ?? []
    const reply = (status: number, json?: object) =>
      response.writeHead(status).end(JSON.stringify(json))
    if ('error' in checkSignature(sent, CALLER, { service: 'lambda', now: Date.now() }))
      return reply(403)
    if (name === undefined) return reply(404)
    if (method === 'PUT' && JSON.parse(body).FunctionVersion === '5') await write('moved', '')
    if (action === 'aliases') return reply(200, { FunctionVersion: readAlias() })
    if (serving && version === '3') return reply(serving.status, serving.json)
    const asked = ((version ?? readAlias()) === '3' ? old : next).version
    const { countersign: question, cluster, pod } = JSON.parse(body)
    if (question === 'trusted') return reply(200, (await asked.describe())[0])
    return reply(200, await asked.send({ name: cluster }, pod))
  })
  const alias = setup.isLatest ? undefined : 'provisioned'
  const functions = [{ kind: 'validate', id: 'Validate', arn: ARN, alias }]
  const outputs = { ValidateLambdaFunctionQualifiedArn: setup.isLatest ? undefined : `${ARN}:5` }
  const rights = setup.keepsRights ? [{ Sid: 'Serving0' }] : []
  const apply = (kept: string) =>
    `: > applied; kept=${kept}; echo "kept $kept" >> calls; [ -n "$kept" ] && ${!setup.ignoresKept} || : > moved`
  const scripts = {
    npm: '',
    cdk: '',
    tofu: `case $1 in
      state) [ -e applied ] && echo '${toState('5', rights)}' || echo '${toState('4', [{ Action: 's3:GetObject' }])}' ;;
      apply) ${apply('$(/bin/cat dist/terraform/serving.json 2> /dev/null)')} ;;
      output) echo {} ;;
    esac`,
    osls: `case $1 in
      deploy) ${apply('$COUNTERSIGN_SERVING_VERSIONS')}; echo '${JSON.stringify(outputs)}' ;;
      *) echo '${JSON.stringify({ functions })}' ;;
    esac > "$COUNTERSIGN_OUTPUTS_FILE"`,
  }
  for (const [name, script] of Object.entries(scripts))
    await write(`bin/${name}`, `#!/bin/sh\necho ${name} "$@" >> calls\n${script}\n`)
  const env = {
    ...project.env,
    AWS_ENDPOINT_URL: lambda,
    AWS_ACCESS_KEY_ID: CALLER.accessKeyId,
    AWS_SECRET_ACCESS_KEY: CALLER.secretAccessKey,
  }
  const line = ['deploy', `--config=${configFile}`, `--target=${target}`, '--', ...args]
  const { code, out, err } = await countersign(line, { env })
  expect(has('dist/terraform/serving.json')).toBe(false)
  const calls = read('calls').trim().split(/\s*\n/)
  const kept = calls.flatMap((each) => /^kept ?(.*)/.exec(each)?.[1] ?? [])
  return { code, alias: readAlias(), kept, calls, said: err + out }
}

const KEPT = {
  aws: '{"validate":"3"}',
  terraform:
    '{"eu-west-1/countersign-prod-validate":{"version":"3","statements":[{"Action":"s3:GetObject"}]}}',
}
const serves = (which: string, version: number | string) =>
  expect.stringContaining(
    `Serving now: the ${which} version (countersign-prod-validate:${version})`,
  )

describe.each(['terraform', 'aws'] as const)('deploy --target %s', (target) => {
  test.each<[string, Partial<Setup>, object]>([
    ['moves the alias after the check', {}, { code: 0, alias: '5', said: serves('new', 5) }],
    [
      'leaves the alias where Lambda has it if the check fails',
      { key: 'other' },
      { code: 1, alias: '3', kept: [KEPT[target]], said: serves('previous', 3) },
    ],
    [
      'takes --force from the arguments for the tool',
      { key: 'other', args: ['--force'] },
      { code: 0, alias: '5', calls: expect.not.arrayContaining([expect.stringMatching('force')]) },
    ],
    [
      'with deployCheck: warn runs the tool once, and only osls gets --force',
      { key: 'other', deployCheck: 'warn', args: ['--force'] },
      {
        code: 0,
        alias: '5',
        kept: [''],
        calls: expect.arrayContaining([target === 'aws' ? 'osls deploy --force' : 'tofu apply']),
      },
    ],
    [
      'says so if the tool has moved the alias all the same',
      { key: 'other', ignoresKept: true },
      { code: 1, alias: '5', said: serves('new', 5) },
    ],
    [
      'changes nothing without the right to invoke',
      { serving: { status: 403 } },
      { code: 2, kept: [], said: expect.stringContaining(`lambda:InvokeFunction on ${ARN}:3`) },
    ],
    [
      'upgrades a function of an earlier release',
      { serving: { status: 200, json: { statusCode: 400 } } },
      { code: 0, alias: '5', said: expect.stringContaining('earlier release') },
    ],
    [
      'replaces a function that crashes',
      { serving: { status: 200, json: { errorMessage: 'exit status 1' } } },
      { code: 0, alias: '5', said: expect.stringContaining('validate:3 has crashed') },
    ],
  ])('%s', async (_, setup, expected) => {
    expect(await deploy({ target, ...setup })).toMatchObject(expected)
  })
})

test.each([
  [false, [KEPT.terraform]],
  [true, [KEPT.terraform, '']],
])('Terraform applies again only if rights were kept: %s', async (keepsRights, kept) => {
  expect(await deploy({ target: 'terraform', keepsRights })).toMatchObject({ code: 0, kept })
})

test('osls is asked about the stack that it deploys, before the keys are changed', async () => {
  const args = ['-s', 'staging', '--conceal', '--param', 'memory=512']
  expect((await deploy({ target: 'aws', args })).calls.slice(1, 3)).toEqual([
    'osls countersign-functions --stage=staging --param=memory=512',
    'cdk deploy --context stage=staging',
  ])
})

test('functions without an alias are checked after they have the traffic', async () => {
  expect(await deploy({ target: 'aws', key: 'other', isLatest: true })).toMatchObject({
    code: 1,
    kept: [''],
    said: serves('new', '$LATEST'),
  })
})
