// What `deployCheck` does to a deployment on Lambda whose new version rejects running images.
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import http from 'node:http'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { check, compareRecorded } from '../harness/checks.mjs'
import { listen, readBody } from '../harness/http.mjs'
import { listRunning } from '../harness/objects.mjs'
import { cluster } from '../harness/setup.mjs'
import { findChanged } from '../harness/shape.mjs'
import {
  countersign,
  program,
  read,
  routePorts,
  start,
  words,
  work,
  writeFiles,
} from '../harness/workspace.mjs'
import { SIGNER, writeProject } from './setup.mjs'

const PROJECT = path.join(work, 'deployed')
const MOVED = path.join(PROJECT, 'moved')
const ARN = 'arn:aws:lambda:eu-central-1:111122223333:function:countersign-prod-validate'

/** By name: the config's `deployCheck`, and the flags of deploy. */
const DEPLOYMENTS = {
  'a denial keeps the serving version': ['', []],
  '--force accepts the denials': ['', ['--force']],
  'warn deploys': ['deployCheck: warn', []],
}

const createResource = (type, name, attributes) => ({
  type,
  name,
  instances: [{ index_key: 'validate', attributes }],
})

/** Terraform's state after it has published version 2 of one function. */
const STATE = {
  resources: [
    createResource('aws_lambda_function', 'this', {
      arn: ARN,
      version: '2',
      filename: 'dist/terraform/validate.zip',
      environment: [{ variables: { COUNTERSIGN_STAGE: 'prod' } }],
    }),
    createResource('aws_lambda_alias', 'live', { name: 'live' }),
  ],
}

/** The stand-in for tofu keeps a copy of the file that tells the module to leave the aliases, or moves them. */
const TOOLS = {
  npm: '',
  tofu: `case "$1" in
    state) echo '${JSON.stringify(STATE)}' ;;
    output) echo '{}' ;;
    apply) cp dist/terraform/serving.json kept.json || touch moved ;;
  esac`,
}

/** Starts a server for a config, and returns a function that asks it as a direct invocation does. */
function startVersion(config) {
  const running = start(program, words(`serve --config ${config} --answer-checks`), {
    input: null,
    isServer: true,
  })
  const waiting = []
  createInterface(running.child.stdout).on('line', (line) => {
    const { id, ...answer } = JSON.parse(line)
    waiting[id]?.(answer)
  })
  return (question) =>
    new Promise((resolve) => {
      const id = waiting.push(resolve) - 1
      running.child.stdin.write(`${JSON.stringify({ ...question, id })}\n`)
      running.ended.then(({ err }) => resolve({ errorMessage: err }))
    })
}

/** Starts Lambda's API for one function. The result has its `port`, and the version of its `alias`. */
async function startLambda(versions) {
  const lambda = {}
  const server = http.createServer(async (request, response) => {
    const body = JSON.parse(String(await readBody(request)) || '{}')
    const [, version] = /:(\d)\/invocations$/.exec(decodeURIComponent(request.url)) ?? []
    if (request.method === 'PUT') lambda.alias = body.FunctionVersion
    const FunctionVersion = existsSync(MOVED) ? '2' : lambda.alias
    const answer = version ? await versions[version](body) : { FunctionVersion }
    response.end(JSON.stringify(answer))
  })
  lambda.port = await listen(server)
  routePorts({ [lambda.port]: lambda.port })
  return lambda
}

/** The new version requires two signatures, and the running images have one. Returns its config. */
function createProject() {
  writeProject('serving', [SIGNER])
  const config = read(work, 'mapped/serving.yaml')
  writeFiles({
    'deployed/serving/signed.yaml': SIGNER.replace('> 0', '> 1'),
    'deployed/served.yaml': config,
  })
  const bin = path.join(PROJECT, 'node_modules/.bin')
  mkdirSync(bin, { recursive: true })
  for (const [name, script] of Object.entries(TOOLS))
    writeFileSync(path.join(bin, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  return config
}

export async function checkDeployCheck() {
  cluster.objects = listRunning(['own'])
  const config = createProject()
  const lambda = await startLambda({
    1: startVersion('mapped/serving.yaml'),
    2: startVersion('deployed/served.yaml'),
  })
  const env = {
    AWS_ENDPOINT_URL: `http://127.0.0.1:${lambda.port}`,
    KUBECONFIG: path.join(work, 'prod.kubeconfig'),
  }
  // A deployment that is stopped before its apply leaves the file for any later one.
  const keptFiles = ['kept.json', 'dist/terraform/serving.json'].map((name) =>
    path.join(PROJECT, name),
  )
  for (const [name, [key, flags]] of Object.entries(DEPLOYMENTS)) {
    await check(`deployCheck: ${name}`, async () => {
      lambda.alias = '1'
      for (const file of [...keptFiles, MOVED]) rmSync(file, { force: true })
      writeFileSync(path.join(PROJECT, 'countersign.yaml'), `${key}\n${config}`)
      const line = 'deploy --config deployed/countersign.yaml --target terraform'
      const { code, err } = await countersign([...words(line), ...flags], { env })
      const kept = keptFiles.find(existsSync)
      const result = {
        code,
        namesWorkload: err.includes('shop/own'),
        // Without this file, Terraform moves the alias, and else deploy has to.
        kept: kept !== undefined && JSON.parse(read(kept)),
        isMovedByDeploy: lambda.alias === '2',
      }
      return compareRecorded('deploy-check', name, result, findChanged)
    })
  }
}
