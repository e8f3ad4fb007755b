// What users' own deployment files name: config keys, variables, values, parameters and alarms.
import { check, compareRecorded } from '../harness/checks.mjs'
import { checkChart, checkTerraform } from '../harness/modules.mjs'
import { createComparison, findGone } from '../harness/shape.mjs'
import { checkAction, checkConfigKeys, readParameters } from '../harness/templates.mjs'
import { checkout, read } from '../harness/workspace.mjs'

export async function checkDeployments() {
  await checkConfigKeys()
  await checkAction()
  await checkTerraform()
  await checkChart()
  await check('parameters of serverless.yml', () =>
    compareRecorded('files', 'serverless', readParameters(), createComparison()),
  )
  // An alarm's key is part of its address in Terraform and of its logical ID in CloudFormation.
  await check('keys and metrics of the alarms', () => {
    const { groups } = JSON.parse(read(checkout, 'infra/terraform/aws/alarms.json'))
    const alarms = Object.values(groups)
      .flatMap(Object.entries)
      .map(([key, { id = key, metric }]) => `${key} ${id} ${metric}`)
    return compareRecorded('files', 'alarms', alarms, findGone)
  })
}
