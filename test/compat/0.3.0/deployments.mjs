// What users' own deployment files name: config keys, variables, values, parameters and paths.
import { existsSync } from 'node:fs'
import path from 'node:path'
import { check, compareRecorded } from '../harness/checks.mjs'
import { checkChart, checkTerraform } from '../harness/modules.mjs'
import { createComparison } from '../harness/shape.mjs'
import {
  checkAction,
  checkConfigKeys,
  findUnknownInSources,
  readParameters,
  readSources,
} from '../harness/templates.mjs'
import { checkout, read } from '../harness/workspace.mjs'

/** The files that the projects of `init --target` and the manual name below node_modules/countersign. */
const NAMED_FILES = [
  'infra/cloudflare/configure.mjs',
  'infra/cloudflare/wrangler.controller.jsonc',
  'infra/server/chart/Chart.yaml',
  'infra/server/countersign-controller.service',
  'infra/serverless/controller-environment.yml',
  'infra/serverless/plugin.cjs',
  'infra/stack/synth.mjs',
  'infra/terraform/aws/main.tf',
]

export async function checkDeployments() {
  await checkConfigKeys()
  await checkAction()
  await checkTerraform()
  await checkChart()
  await check('parameters of serverless.yml', () => [
    ...compareRecorded('files', 'serverless', readParameters(), createComparison()),
    ...findUnknownInSources('infra/serverless', ['replaceUrls']),
    !/\bControllerRoleArn:/.test(readSources('infra/serverless')) &&
      'ControllerRoleArn is no output',
  ])
  await check('context keys of the CDK stack', () =>
    findUnknownInSources('infra/stack', ['bundles', 'bootstrap']),
  )
  await check('files that projects name', () => {
    const { files } = JSON.parse(read(checkout, 'package.json'))
    const isPacked = (name) => files.some((each) => `${name}/`.startsWith(`${each}/`))
    return NAMED_FILES.filter(
      (name) => !isPacked(name) || !existsSync(path.join(checkout, name)),
    ).map((name) => `${name} is not in the package`)
  })
}
