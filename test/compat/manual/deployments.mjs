// What users' own deployment files name: config keys, variables, values, parameters and alarms.
import { existsSync, readdirSync } from 'node:fs'
import path from 'node:path'
import { check, compareRecorded } from '../harness/checks.mjs'
import { checkChart, checkTerraform } from '../harness/modules.mjs'
import { createComparison, findGone } from '../harness/shape.mjs'
import {
  checkAction,
  checkConfigKeys,
  findUnknownInSources,
  readParameters,
} from '../harness/templates.mjs'
import { checkout, locateStored, read } from '../harness/workspace.mjs'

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
  await check('parameters of serverless.yml', () =>
    compareRecorded('files', 'serverless', readParameters(), createComparison()),
  )
  await check('context keys, outputs and parameters of the CDK stack', () => {
    const { stack } = JSON.parse(read(locateStored('0.1.0', 'templates.json')))
    return findUnknownInSources('infra/stack', [...stack, 'bundles', 'bootstrap'])
  })
  await check('files that projects name', () => {
    const { files } = JSON.parse(read(checkout, 'package.json'))
    const isPacked = (name) => files.some((each) => `${name}/`.startsWith(`${each}/`))
    return NAMED_FILES.filter(
      (name) => !isPacked(name) || !existsSync(path.join(checkout, name)),
    ).map((name) => `${name} is not in the package`)
  })
  await check('files of the server', () =>
    compareRecorded('files', 'server', readdirSync(path.join(checkout, 'infra/server')), findGone),
  )
  await check('hooks of pre-commit', () => {
    const hooks = read(checkout, '.pre-commit-hooks.yaml').match(/(?<=^[ -]*id: )\S+/gm)
    return compareRecorded('files', 'hooks', hooks, findGone)
  })
  await check('chart: the names of its alerts', () => {
    const rules = read(checkout, 'infra/server/chart/templates/prometheus-rule.yaml')
    return compareRecorded('files', 'alerts', rules.match(/(?<=alert: )\w+/g), findGone)
  })
  // An alarm's key is part of its address in Terraform and of its logical ID in CloudFormation.
  await check('keys and metrics of the alarms', () => {
    const { groups } = JSON.parse(read(checkout, 'infra/terraform/aws/alarms.json'))
    const alarms = Object.values(groups)
      .flatMap(Object.entries)
      .map(([key, { id = key, metric }]) => `${key} ${id} ${metric}`)
    return compareRecorded('files', 'alarms', alarms, findGone)
  })
}
