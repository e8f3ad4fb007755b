import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { countersign } from '#test/cli/harness.ts'

// tofu is a script here, whose apply always fails. The suite `cluster` runs the real one.

const MODULE = 'module.countersign'
const IMPORTS = 'countersign-imports.tf.json'
export const NAME = 'countersign-prod-mutate'
export const toAddress = (resource: string, key = 'mutate') => `${MODULE}.${resource}["${key}"]`

export function describeResource(address: string, instance: object = {}, module = MODULE) {
  const [type, name] = address.split('.')
  return { module, type, name, instances: [{ index_key: 'mutate', ...instance }] }
}

export const taint = (address: string, module = MODULE) =>
  describeResource(address, { status: 'tainted' }, module)

export const MARKS = ['terraform_data.checks', 'archive_file.code'].map((each) =>
  describeResource(each),
)
export const FUNCTION = describeResource('aws_lambda_function.this', {
  attributes: { arn: `arn:aws:lambda:eu-central-1:111122223333:function:${NAME}` },
})
export const KEY = describeResource('aws_kms_key.this', {
  attributes: { arn: 'arn:aws:kms:eu-central-1:111122223333:key/1' },
})
export const URL = 'aws_lambda_function_url.this'
export const DOMAIN = 'aws_apigatewayv2_domain_name.this'

export interface Account {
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
export async function startAws(answers: Record<string, object>, status = 404) {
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
export async function deploy(account: Account) {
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
