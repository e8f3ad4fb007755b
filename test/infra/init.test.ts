import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { POLICY_FILE } from '#cli/commands/init/files.ts'
import { toReviewPolicy } from '#cli/common/sample-policies/demo.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { handlerStatuses, type OwnRepository, ownRepository } from './project.ts'
import { osls, suite, withoutTools } from './tools.ts'

const SLOW = 300_000
const CERTIFICATE = 'arn:aws:acm:eu-west-1:123456789012:certificate/0a1b-2c3d'

/** What stands in for the commands that need a cloud or a cluster; nothing, where it is empty. */
const WITHOUT_CLOUD: readonly [RegExp, string][] = [
  [/^npx osls info .*|^\S*countersign (clusters .*|status)/, ''],
  [/ sync$/, ' webhooks --cluster my-cluster --token-placeholder > dist/webhooks.yaml'],
]

const PACKAGE =
  'npm run build && npx cdk synth --quiet --no-notices --no-lookups && npx osls package'
const UPLOAD = 'npm run deploy -- --dry-run --outdir "$PWD/dist/uploaded"'

/** Runs the commands that `init` prints as far as they go here, and returns what they wrote. */
async function walk(repository: OwnRepository, options: string, deploy: string): Promise<string> {
  const commands = await repository.init(options)
  const status = 'git status --porcelain --untracked-files=all'
  const tracked = await repository.succeeds(status)
  expect(tracked).not.toMatch(/\.(key|token|env)$/m)
  let output = ''
  for (const printed of commands) {
    const command = WITHOUT_CLOUD.reduce(
      (line, [find, put]) => line.replace(find, put),
      printed === 'npm run deploy' ? deploy : printed,
    )
    if (command === 'npm install') await repository.install()
    else if (command !== '') output += await repository.succeeds(command)
  }
  expect(await repository.succeeds(status)).toBe(tracked)
  expect(await repository.read('dist/webhooks.yaml')).toContain('ValidatingWebhookConfiguration')
  return output
}

describe.skipIf(withoutTools)(suite('the steps that init prints'), () => {
  testVariants([
    ['Function URLs and a signing key', '--region eu-west-1', 'AWS::Lambda::Url'],
    [
      'a domain and a local key',
      `--local-key --endpoint https://admission.shop.test --certificate-arn ${CERTIFICATE}`,
      'AWS::ApiGatewayV2::DomainName',
    ],
  ])(
    'for AWS with %s give functions that load, and a stack with all that they refer to',
    async (_, options, door) => {
      const repository = await ownRepository()
      const { read, folder } = repository
      await walk(repository, `--target aws ${options}`, PACKAGE)
      const statuses = await handlerStatuses(repository, `${folder}/.serverless`)
      expect(statuses).toEqual({ mutate: 200, validate: 200 })
      const stack = await read('dist/cdk/countersign-infra-prod.template.json')
      const functions = await read('.serverless/cloudformation-template-update-stack.json')
      expect(functions).toContain(`"${door}"`)
      const own = (await read('countersign.yaml')) + (await read('policies/signed-images.yaml'))
      const parameters = functions.match(/(?<=resolve:ssm:)[^}]+/g)
      for (const name of [...parameters!, ...own.match(/alias\/[\w-]+/g)!]) {
        expect(stack).toContain(`"${name}"`)
      }
      expect(await read('dist/cdk/manifest.json')).toContain('aws://unknown-account/eu-west-1')
      expect(await read('.serverless/serverless-state.json')).toMatch(/"region": ?"eu-west-1"/)
    },
    SLOW,
  )

  testVariants([
    ['workers.dev', '', { name: 'countersign', workers_dev: true }],
    [
      'a known address on workers.dev',
      '--endpoint https://gate.shop.workers.dev',
      { name: 'gate', workers_dev: true },
    ],
    [
      'a domain',
      '--endpoint https://admission.shop.test',
      { workers_dev: false, routes: [{ pattern: 'admission.shop.test', custom_domain: true }] },
    ],
  ])(
    'for Cloudflare with %s upload the Worker, with nothing that the free plan refuses',
    async (_, options, expected) => {
      const repository = await ownRepository()
      const { read, succeeds } = repository
      expect(await walk(repository, `--target cloudflare ${options}`, UPLOAD)).not.toContain(
        'Unexpected',
      )
      expect(await read('dist/uploaded/index.mjs')).toBe(await read('dist/worker/index.mjs'))
      expect(await succeeds('ls dist/worker')).toMatch(/^([\w.-]+\n)+$/)
      const settings = JSON.parse(await read('dist/wrangler.json'))
      expect(settings).toMatchObject({ ...expected, secrets: { required: ['COUNTERSIGN_SEAL'] } })
      expect(settings.routes === undefined).toBe(expected.workers_dev)
      expect(settings).not.toHaveProperty('limits')
      expect(settings).toMatchObject({ observability: { logs: { invocation_logs: false } } })
    },
    SLOW,
  )
})

describe.skipIf(withoutTools)(suite('serverless.yml of a checkout'), FULL_ONLY, () => {
  test(
    'packages a project from elsewhere that has no region, and its handlers load',
    async () => {
      const repository = await ownRepository()
      const { folder, succeeds, read } = repository
      await succeeds('rm README.md && countersign init --local-key')
      await writeFile(path.join(folder, POLICY_FILE), toReviewPolicy(await read(POLICY_FILE)))
      await succeeds("sed -i 's/env: COUNTERSIGN_SEAL/env: AWS_SEAL/' countersign.yaml")
      await succeeds("echo '    imageReview: true' >> countersign.yaml && countersign build")
      const ended = await osls(`${folder}/packaged`, { bundles: `${folder}/dist` })
      expect(ended, ended.text).toMatchObject({ code: 0 })
      expect(await read('packaged/serverless-state.json')).toMatch(/"region": ?"us-east-1"/)
      const statuses = await handlerStatuses(repository, `${folder}/packaged`)
      expect(statuses).toEqual({ mutate: 200, validate: 200, imageReview: 200 })
    },
    SLOW,
  )
})
