// What users' own deployment files name: config keys, variables, values, parameters and inputs.
import { check, compareRecorded } from '../harness/checks.mjs'
import { checkChart, checkTerraform } from '../harness/modules.mjs'
import { createComparison } from '../harness/shape.mjs'
import {
  checkAction,
  checkConfigKeys,
  findUnknownInSources,
  readParameters,
} from '../harness/templates.mjs'

export async function checkDeployments() {
  await checkConfigKeys()
  await checkAction()
  await checkTerraform()
  await checkChart()
  await check('parameters, routes and alarms of serverless.yml', () => [
    ...compareRecorded('files', 'serverless', readParameters(), createComparison()),
    ...findUnknownInSources('infra/serverless', ['mpol', 'nmpol', 'functionsUnhealthy']),
  ])
}
