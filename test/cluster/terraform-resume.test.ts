// @module-tag full
import { chmodSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { editConfig } from '#test/infra/aws-parity.ts'
import { type Cloud, startCloud } from './parts/aws/cloud.ts'
import type { Call, Faults } from './parts/aws/lambda-rules.ts'
import { CLI } from './parts/programs.ts'
import {
  createTerraformProject,
  LACKS_TERRAFORM,
  type TerraformProject,
} from './parts/terraform.ts'
import { expectEmptyPlan, listDeployed, read } from './parts/terraform-plans.ts'
import { succeeded, Workspace } from './parts/workspace.ts'

// One first deployment fails again and again, each time one call later. So each row also shows that
// the same command gets past the failure of the row before. A call fails before it takes effect for
// the sealing key and for mutate, and after that for the signing key and for validate.

const toKms = (name: string) => (call: Call) => call.operation === `TrentService.${name}`
const toLambda = (part: string, text: string) => (call: Call) =>
  call.method === 'POST' && call.target.includes(`/${part}`) && call.body.includes(text)

const BOTH = ['after', 'before']
const FAILURES: [string, (call: Call) => boolean, string[]][] = [
  ['creating the keys', toKms('CreateKey'), BOTH],
  ["waiting for the keys' policies", toKms('GetKeyPolicy'), ['after']],
  ["creating the keys' aliases", toKms('CreateAlias'), BOTH],
  ["creating the functions' aliases", toLambda('aliases', 'live'), BOTH],
  ['creating the URLs', toLambda('url', 'NONE'), BOTH],
  [
    "adding the provider's permissions of a URL",
    toLambda('policy', 'FunctionURLAllow'),
    ['before'],
  ],
  ["adding the module's permissions of the URLs", toLambda('policy', '"url"'), BOTH],
]

const FUNCTIONS = ['countersign-prod-mutate', 'countersign-prod-validate']

describe.skipIf(LACKS_TERRAFORM)('a first deployment with Terraform', () => {
  let workspace: Workspace
  let cloud: Cloud
  let project: TerraformProject
  let faults: Faults | undefined
  /** Every URL that Lambda has given out. */
  const urls = new Set<string>()

  const ask = async (name: string, part: string) =>
    JSON.parse(await cloud.account.send('lambda', `/2015-03-31/functions/${name}/${part}`))

  async function deploy() {
    const env = {
      ...cloud.tofu.env,
      ...cloud.lambda,
      AWS_ENDPOINT_URL_KMS: cloud.lambda.AWS_ENDPOINT_URL_LAMBDA!,
      npm_config_update_notifier: 'false',
    }
    const config = `--config=${project.folder}/countersign.yaml`
    const args = ['deploy', '--target=terraform', config, '--', '-auto-approve', '-parallelism=40']
    const result = await workspace.run(process.execPath, [CLI, ...args], { env })
    for (const name of FUNCTIONS) {
      const found = await cloud.account
        .send('lambda', `/2021-10-31/functions/${name}/url?Qualifier=live`)
        .catch(() => undefined)
      if (found !== undefined) urls.add(JSON.parse(found).FunctionUrl)
    }
    return result
  }

  beforeAll(async () => {
    workspace = new Workspace()
    // No image is verified, so nothing listens at the registry's address.
    cloud = await startCloud(workspace, '127.0.0.1:1', { faults: (call) => faults?.(call) })
    project = await createTerraformProject(workspace, cloud.tofu, 'project')
    // With an endpoint, the deployment that succeeds is one apply and not two.
    editConfig(project.folder, { endpoint: 'https://admission.shop.test' }, [])
    const program = `#!/bin/sh\nexec '${process.execPath}' '${CLI}' "$@"\n`
    chmodSync(workspace.write('project/node_modules/.bin/countersign', program), 0o700)
  })
  afterAll(() => workspace.close())

  test.each(FAILURES)('gets as far as %s, and fails there', async (_, matches, expected) => {
    const met = new Set<string>()
    faults = (call) => {
      if (!matches(call)) return undefined
      const fault = /mutate|HMAC|-seal-/.test(call.target + call.body) ? 'before' : 'after'
      met.add(fault)
      return fault
    }
    const { code, stdout, stderr } = await deploy()
    expect({ code, met: [...met].sort() }, stdout + stderr).toEqual({ code: 2, met: expected })
  })

  test('then succeeds, and names the one key that is left behind', async () => {
    faults = undefined
    const { stderr } = succeeded(await deploy())
    const used = listDeployed(project, 'aws_kms_key').map(({ key_id }) => key_id)
    const { Keys } = await cloud.account.call('kms', 'ListKeys', {})
    const all: string[] = Keys.map(({ KeyId }: { KeyId: string }) => KeyId)
    const left = all.filter((id) => !used.includes(id))
    expect([used.length, left.length]).toEqual([2, 1])
    expect(stderr.match(/(?<=--key-id )[\w-]+/g)).toEqual(left)
  })

  test('has kept the first URLs, and has finished everything', async () => {
    const deployed = listDeployed(project, 'aws_lambda_function_url')
    expect(deployed.map(({ function_url }) => function_url).sort()).toEqual([...urls].sort())
    for (const name of FUNCTIONS) {
      const { Statement } = JSON.parse((await ask(name, 'policy?Qualifier=live')).Policy)
      const ids = Statement.map(({ Sid }: { Sid: string }) => Sid)
      expect(ids.sort()).toEqual(['invoke-by-url', 'ping', 'url'])
    }
    expect(read(project, 'terraform.tfstate')).not.toContain('"tainted"')
    await expectEmptyPlan(project)
  })
})
