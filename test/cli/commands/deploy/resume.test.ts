import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { nameLeftKeys } from '#cli/commands/deploy/resume/keys.ts'
import { parseState } from '#cli/commands/deploy/terraform-state.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { countersign, recorder } from '#test/cli/harness.ts'

// tofu is a script here, whose apply always fails. The suite `cluster` runs the real one.

const MODULE = 'module.countersign'
const IMPORTS = 'countersign-imports.tf.json'
const NAME = 'countersign-prod-mutate'
const toAddress = (resource: string, key = 'mutate') => `${MODULE}.${resource}["${key}"]`

function describeResource(address: string, instance: object = {}, module = MODULE) {
  const [type, name] = address.split('.')
  return { module, type, name, instances: [{ index_key: 'mutate', ...instance }] }
}

const taint = (address: string, module = MODULE) =>
  describeResource(address, { status: 'tainted' }, module)

const MARKS = ['terraform_data.checks', 'archive_file.code'].map((each) => describeResource(each))
const FUNCTION = describeResource('aws_lambda_function.this', {
  attributes: { arn: `arn:aws:lambda:eu-central-1:111122223333:function:${NAME}` },
})
const KEY = describeResource('aws_kms_key.this', {
  attributes: { arn: 'arn:aws:kms:eu-central-1:111122223333:key/1' },
})
const URL = 'aws_lambda_function_url.this'
const DOMAIN = 'aws_apigatewayv2_domain_name.this'

interface Account {
  resources: object[]
  /** By the end of a call's path, or by KMS's operation: AWS's response. Any other call gets `status`. */
  answers?: Record<string, object>
  status?: number
  /** The addresses that a plan would create. */
  created?: string[]
  /** The command of tofu that fails beside `apply`. */
  failing?: string
}

/** Returns the variables that lead to an AWS with these answers. */
async function startAws(answers: Record<string, object>, status = 404) {
  const aws = createServer(({ url = '', headers }, response) => {
    const answer = answers[/\w+$/.exec(`${headers['x-amz-target'] ?? url.split('?')[0]}`)![0]]
    response.writeHead(answer ? 200 : status).end(JSON.stringify(answer ?? {}))
  })
  onTestFinished(() => closeServer(aws))
  return {
    AWS_ENDPOINT_URL: `http://127.0.0.1:${await listenLocally(aws)}`,
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
  }
}

/** Deploys over this state. Returns what was untainted and imported, and what the user was told. */
async function deploy(account: Account) {
  const { resources, answers = {}, status, created = [], failing = 'apply' } = account
  const folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  const pin = '--package=https://packages.example.com/countersign.tgz'
  await countersign(['init', folder, pin, '--target=terraform'])
  const plan = {
    configuration: { provider_config: {} },
    resource_changes: created.map((address) => ({
      address,
      type: '',
      change: { actions: ['create'], after: {} },
    })),
  }
  const tofu = `echo "$@" >> calls
case $1 in
  apply) [ ! -f ${IMPORTS} ] || read -r blocks < ${IMPORTS}; echo "$blocks" > imported; exit 1 ;;
  ${failing}) exit 1 ;;
  state) echo '${JSON.stringify({ resources: [...MARKS, ...resources] })}' ;;
  show) echo '${JSON.stringify(plan)}' ;;
esac`
  await mkdir(`${folder}/bin`)
  for (const [name, script] of Object.entries({ npm: '', tofu }))
    await writeFile(`${folder}/bin/${name}`, `#!/bin/sh\n${script}\n`, { mode: 0o700 })
  const env = { PATH: `${folder}/bin`, ...(await startAws(answers, status)) }
  const line = ['deploy', '--target=terraform', `--config=${folder}/countersign.yaml`, '--']
  const { err } = await countersign([...line, '-auto-approve'], { env })
  const calls = (await readFile(`${folder}/calls`, 'utf8')).split('\n')
  const blocks: { to: string; id: string }[] =
    JSON.parse((await readFile(`${folder}/imported`, 'utf8')).trim() || '{}').import ?? []
  expect(existsSync(`${folder}/${IMPORTS}`)).toBe(false)
  const imports = blocks.map(({ to, id }) => `import ${to} ${id}`)
  return { changes: [...calls.filter((each) => each.startsWith('untaint ')), ...imports], err }
}

describe('a deployment with Terraform after one that has failed', () => {
  test.each([URL, DOMAIN, 'aws_kms_key.this', 'aws_kms_alias.this'])(
    'untaints a half-made %s, and says so',
    async (resource) => {
      const { changes, err } = await deploy({ resources: [taint(resource)] })
      expect(changes).toEqual([`untaint ${toAddress(resource)}`])
      expect(err).toContain(`note: untainted ${toAddress(resource)}`)
    },
  )

  test('only prints the command for a tainted URL that was complete', async () => {
    const resources = [taint(URL), describeResource('aws_lambda_permission.url')]
    const { changes, err } = await deploy({ resources })
    expect(changes).toEqual([])
    expect(err).toContain(`To keep it, run \`tofu untaint '${toAddress(URL)}'\``)
  })

  const LOST_URL = { resources: [FUNCTION], answers: { url: {} }, created: [toAddress(URL)] }

  test.each<[string, Account, string[]]>([
    ["leaves a key of the user's own", { resources: [taint('aws_kms_key.this', 'module.a')] }, []],
    ['leaves what the tool can replace', { resources: [taint('aws_lambda_alias.live')] }, []],
    ['imports a URL that the state lacks', LOST_URL, [`import ${toAddress(URL)} ${NAME}/live`]],
    [
      'does not import an alias that clusters may call',
      {
        resources: [FUNCTION, describeResource(URL)],
        answers: { live: {} },
        created: [toAddress('aws_lambda_alias.live')],
      },
      [],
    ],
    ['does not import a URL that the user has given up', { ...LOST_URL, created: [] }, []],
    ['does not import a URL that Lambda lacks', { ...LOST_URL, answers: {} }, []],
    [
      'imports only the permission that Lambda has',
      {
        resources: [FUNCTION],
        answers: { policy: { Policy: '{"Statement":[{"Sid":"url"}]}' } },
        created: ['url', 'invoke_by_url'].map((each) => toAddress(`aws_lambda_permission.${each}`)),
      },
      [`import ${toAddress('aws_lambda_permission.url')} ${NAME}:live/url`],
    ],
    [
      "imports the alias of the state's key",
      {
        resources: [KEY],
        answers: { ListAliases: { Aliases: [{ AliasName: 'alias/seal' }] } },
        created: [toAddress('aws_kms_alias.this')],
      },
      [`import ${toAddress('aws_kms_alias.this')} alias/seal`],
    ],
  ])('%s', async (_, account, expected) => {
    expect((await deploy(account)).changes).toEqual(expected)
  })

  test.each<[string, Partial<Account>]>([
    ['Lambda does not say', { answers: {}, status: 403 }],
    ['the plan fails', { failing: 'plan' }],
  ])('says what to import if %s', async (_, account) => {
    const { err } = await deploy({ ...LOST_URL, ...account })
    expect(err).toContain(`\`to = ${toAddress(URL)}\` and \`id = "${NAME}/live"\``)
  })
})

test.each([
  ['a minute ago is named', 60, false, true],
  ['a day ago is named after a deployment that has failed', 86_400, true, true],
  ['a day ago is otherwise taken for one that was given up', 86_400, false, false],
])('a key without an alias that was created %s', async (_, age, wasUnfinished, isNamed) => {
  const description = 'Countersign signs with this'
  const attributes = {
    arn: 'arn:aws:kms:eu-central-1:111122223333:key/1',
    key_id: '1',
    description,
  }
  const resources = [...MARKS, describeResource('aws_kms_key.this', { attributes })]
  const CreationDate = Math.floor(Date.now() / 1000) - age
  const env = await startAws({
    ListAliases: {},
    ListKeys: { Keys: [{ KeyId: '1' }, { KeyId: '2' }] },
    DescribeKey: { KeyMetadata: { Enabled: true, Description: description, CreationDate } },
  })
  const { io, ran } = recorder({ env })
  const state = parseState(JSON.stringify({ resources }))
  await nameLeftKeys(io, { state: [], wasUnfinished, imports: [] }, state)
  expect(ran.err).toEqual(isNamed ? expect.stringMatching(/Keep it if .* --key-id 2`\n$/) : '')
})
