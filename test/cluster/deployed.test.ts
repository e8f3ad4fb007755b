// @module-tag full

import { createHash } from 'node:crypto'
import { chmodSync, readFileSync, rmSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { beforeAll, describe, expect, test } from 'vitest'
import { stringify } from 'yaml'
import { newToken } from '#cli/common/logins/token.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { DEPLOY_SAYS } from '#test/sentences/deploy.ts'
import { STATUS_SAYS } from '#test/sentences/status.ts'
import { type Account, ECR, openAccount, REGION } from './parts/aws/account.ts'
import { type Access, isAllowed } from './parts/aws/iam.ts'
import { runLambdas } from './parts/aws/lambda.ts'
import { type AwsProxy, startAwsProxy } from './parts/aws/proxy.ts'
import { commitGood, listRunbookSteps, TO_POLICIES } from './parts/going-back.ts'
import { tryCreating, whileAsking } from './parts/load.ts'
import { pod } from './parts/objects.ts'
import { DENIED, matching, signedPolicy, trusting, UNSIGNED } from './parts/policies.ts'
import { BUILT } from './parts/serve.ts'
import { describeCluster, images, ns, stage } from './parts/suite.ts'
import {
  createTerraformProject,
  LACKS_TERRAFORM,
  startTofu,
  type TerraformProject,
} from './parts/terraform.ts'
import { succeeded } from './parts/workspace.ts'

const ENDPOINT = 'https://admission.shop.dev'
const CONFIG = '--config=project/countersign.yaml'
const TOKEN = newToken()
const BUNDLE = 'policies/bundles/prod.json'

const MAIN = `
provider "aws" {
  region = "${REGION}"
}
module "countersign" {
  source      = "./node_modules/countersign/infra/terraform/aws"
  front_door  = "function-url"
  create_keys = ["sealing", "signing", "policy"]
  environment = { MIRROR_USER = "guest", MIRROR_PASSWORD = "guest" }
}
output "functions" {
  value = module.countersign.function_names
}
`

/** A config that needs a permission of every purpose but the pull-through cache. */
const createConfig = (server: string) => ({
  policies: 'signed',
  endpoint: ENDPOINT,
  kms: { region: REGION },
  outcomes: { key: { kms: 'awskms:///alias/seal' } },
  registries: {
    allow: [ECR, stage.registry.host],
    plainHttp: [stage.registry.host],
    credentials: [
      { provider: 'amazon', hosts: [ECR] },
      { dockerConfigEnv: 'DOCKER_LOGINS' },
      { host: 'mirror.shop.dev', usernameEnv: 'MIRROR_USER', passwordEnv: 'MIRROR_PASSWORD' },
    ],
  },
  secrets: {
    variables: {
      DOCKER_LOGINS: { secretsManager: 'docker' },
      KUBE_TOKEN: { parameter: '/countersign/controller' },
    },
  },
  events: { phases: ['validate'], sinks: [{ kind: 'eventbridge', bus: 'default' }] },
  policyBundle: { s3: `s3://${BUNDLE}`, key: { kms: 'awskms:///alias/policies' } },
  clusters: [
    {
      name: 'prod-eu',
      context: 'test',
      tokens: [createHash('sha256').update(TOKEN).digest('hex')],
      // A busy machine is not to look like an outage.
      timeouts: { mutateSeconds: 30, validateSeconds: 30 },
      webhooks: { caFile: 'ca.pem' },
      controller: { server, caFile: 'ca.pem', tokenEnv: 'KUBE_TOKEN', audit: true },
    },
  ],
})

/** It is short, because moto cannot sign the digest of a policy bundle over 4 KB. */
function writePolicy(alias: string): void {
  const expression = 'images.containers.all(i, verifyImageSignatures(i, [attestors.team]) > 0)'
  const spec = {
    matchConstraints: matching(['pods']),
    matchImageReferences: [{ glob: '*' }],
    autogen: { podControllers: { controllers: [] } },
    attestors: trusting({ kms: `awskms:///${alias}` }),
    validations: [{ expression, message: UNSIGNED }],
  }
  const kind = 'ImageValidatingPolicy'
  const policy = { apiVersion: 'policies.kyverno.io/v1', kind, metadata: { name: 'signed' }, spec }
  stage.workspace.write('project/signed/policy.yaml', stringify(policy))
}

const read = (name: string) => readFileSync(path.join(stage.workspace.folder, name), 'utf8')
const inEcr = (image: string) => image.replace(stage.registry.host, ECR)

describe.skipIf(LACKS_TERRAFORM)('what the Terraform module deployed to moto', () => {
  describeCluster('behind an API server, with the rights of its roles', () => {
    let account: Account
    let proxy: AwsProxy
    let project: TerraformProject
    let toolEnv: Record<string, string>
    let config: ReturnType<typeof createConfig>
    let webhooks: string
    let deployed: Awaited<ReturnType<Account['unpack']>>
    const folder = () => path.join(stage.workspace.folder, 'deployed')
    // It has no signature until the deployed key makes one.
    const released = () => images.alsoUnsigned

    async function countersign(line: string, input = ''): Promise<string> {
      const options = { env: { AWS_ENDPOINT_URL: account.moto }, input }
      const [node = '', ...args] = [...BUILT, ...line.split(' ')]
      return succeeded(await stage.workspace.run(node, args, options)).stdout
    }

    async function publishPolicies(sequence: number): Promise<void> {
      await countersign(`bundle ${CONFIG} --out=bundle.json --sequence=${sequence}`)
      const headers = { 'content-type': 'application/octet-stream' }
      await account.send('s3', `/${BUNDLE}`, { method: 'PUT', headers, body: read('bundle.json') })
    }

    /** Starts new instances of the first deployment. */
    function startFunctions(): Promise<void> {
      const settings = deployed.map(({ name, env, timeoutMs }) => [
        name,
        { env: { ...env, ...proxy.logIn(name) }, timeoutMs },
      ])
      return stage.functions.deploy(folder(), Object.fromEntries(settings))
    }

    /** The distinct calls of a function, with the aliases of keys. */
    function listCalls(name: string): string[] {
      const calls = proxy
        .readCalls()
        .filter(({ caller }) => caller === name)
        .map(({ action, context }) =>
          [action, ...(context?.['kms:ResourceAliases'] ?? [])].join(' '),
        )
      return [...new Set(calls)].sort()
    }

    beforeAll(async () => {
      const { workspace, plane, registry, tls } = stage
      const tofu = await startTofu(workspace)
      account = openAccount(tofu.moto)
      proxy = await startAwsProxy(workspace, account, registry.host)
      Object.assign(
        tofu.env,
        await runLambdas(workspace, { account, proxy, functions: stage.functions }),
      )
      toolEnv = tofu.env
      project = await createTerraformProject(workspace, tofu, 'project')
      const { server } = JSON.parse(read('.kube/config')).clusters[0].cluster
      config = createConfig(server)
      workspace.write('project/countersign.yaml', stringify(config))
      workspace.write('project/ca.pem', tls.ca)
      workspace.write('project/main.tf', MAIN)
      writePolicy('alias/release')
      const { functions } = await project.deploy()
      const zips = path.join(project.folder, 'dist/terraform')
      deployed = await account.unpack(
        workspace,
        functions as Record<string, string>,
        zips,
        folder(),
      )

      succeeded(
        await plane.kubectl('apply -f -', await countersign(`rbac ${CONFIG} --cluster=prod-eu`)),
      )
      const token = succeeded(
        await plane.kubectl('-n countersign-system create token countersign-controller'),
      )
      await account.call('ssm', 'PutParameter', {
        Name: '/countersign/controller',
        Type: 'SecureString',
        Value: token.stdout.trim(),
      })
      await account.call('secretsmanager', 'CreateSecret', {
        Name: 'docker',
        SecretString: JSON.stringify({ auths: { 'quay.shop.dev': { auth: btoa('a:b') } } }),
      })
      await account.send('s3', '/policies', {
        method: 'PUT',
        headers: { 'content-type': 'application/xml' },
        body: `<CreateBucketConfiguration><LocationConstraint>${REGION}</LocationConstraint></CreateBucketConfiguration>`,
      })
      await publishPolicies(1)
      await countersign(`sign ${released().pinned} --key=awskms:///alias/release --plain-http`)

      await startFunctions()
      workspace.write('cluster.token', TOKEN)
      const printed = await countersign(
        `webhooks ${CONFIG} --cluster=prod-eu --token-file=cluster.token`,
      )
      webhooks = printed.replaceAll(ENDPOINT, stage.functions.url)
      await stage.apply(webhooks)
    })

    const VERIFYING = [
      'ecr:BatchGetImage',
      'ecr:GetAuthorizationToken',
      'ecr:GetDownloadUrlForLayer',
      'kms:GetPublicKey alias/policies',
      'kms:GetPublicKey alias/release',
      's3:GetObject',
      'secretsmanager:GetSecretValue',
    ]
    const SEALING = 'kms:GenerateMac alias/seal'

    test('a signed image is pinned and admitted, and validate opens its seal', async () => {
      const { spec } = await ns.create(pod(inEcr(released().tag)))
      expect(spec.containers?.[0]?.image).toBe(inEcr(released().pinned))
      const validated = ns.calls().find(({ phase }) => phase === 'validate')!
      await expect
        .poll(() => stage.functions.decisionOf(validated))
        .toMatchObject({ calls: { registry: 0 } })
      expect(proxy.listRefused()).toEqual([])
    })

    test.each(['unsigned', 'signed'] as const)(
      'the image %s, which the deployed key has not signed, is denied',
      async (name) => {
        expect(await ns.refusal('create -f -', pod(inEcr(images[name].tag)))).toContain(DENIED)
        expect(proxy.listRefused()).toEqual([])
      },
    )

    test('the controller audits the running Pod', async () => {
      expect(await stage.functions.get('controller').invoke({ cluster: 'prod-eu' })).toMatchObject({
        result: { sequence: 1, audit: { pods: 1, findings: 0, unknown: 0 }, errors: [] },
      })
      expect(listCalls('controller')).toEqual([...VERIFYING, 'ssm:GetParameter'].sort())
      expect(proxy.listRefused()).toEqual([])
    })

    test('without a seal validate verifies, and every call so far was allowed', async () => {
      const mutating = 'mutatingwebhookconfiguration mutate.countersign.dev'
      succeeded(await stage.plane.kubectl(`delete ${mutating}`))
      await stage.neighbours.inForce()
      await ns.create(pod(inEcr(released().pinned)))
      expect(listCalls('mutate')).toEqual([...VERIFYING, SEALING].sort())
      expect(listCalls('validate')).toEqual([...VERIFYING, SEALING, 'events:PutEvents'].sort())
      expect(proxy.listRefused()).toEqual([])
    })

    test.each([
      { role: 'controller', call: 'kms:GenerateMac' },
      { role: 'mutate', call: 'ssm:GetParameter' },
      { role: 'validate', call: 'ssm:GetParameter' },
      { role: 'mutate', call: 'events:PutEvents' },
    ])('the role of $role does not allow the $call of another function', ({ role, call }) => {
      const access: Access = proxy.readCalls().find(({ action }) => action === call)!
      expect(isAllowed(deployed.find(({ name }) => name === role)!.role, access)).toBe(false)
    })

    test('a later policy bundle cannot use a key that the build did not know', async () => {
      const spec = { KeySpec: 'ECC_NIST_P256', KeyUsage: 'SIGN_VERIFY' }
      const { KeyId, Arn } = (await account.call('kms', 'CreateKey', spec)).KeyMetadata
      await account.call('kms', 'CreateAlias', { AliasName: 'alias/later', TargetKeyId: KeyId })
      await countersign(`sign ${released().pinned} --key=awskms:///alias/later --plain-http`)
      writePolicy('alias/later')
      await publishPolicies(2)
      await startFunctions()
      const create = () => ns.attempt('create --dry-run=server -f -', pod(inEcr(released().pinned)))
      await expect
        .poll(create)
        .toMatchObject({ code: 1, stderr: expect.stringContaining('AccessDenied') })
      expect(proxy.listRefused()).toMatchObject([
        { caller: 'validate', action: 'kms:GetPublicKey', resource: Arn },
      ])
    })

    test('only a direct invocation is answered without a token', async () => {
      const { url, invoke } = stage.functions.get('validate')
      const event = { countersign: 'trusted' }
      expect(await invoke(event)).toHaveProperty(
        'result.trusted.0.name',
        DEPLOY_SAYS.token('prod-eu'),
      )
      expect(await invoke({ ...event, requestContext: {} })).toHaveProperty(
        'result.statusCode',
        400,
      )
      const posted = await fetch(url, { method: 'POST', body: JSON.stringify(event) })
      expect([posted.status, await posted.text()]).toEqual([404, ''])
    })

    describe('npm run deploy, while Pods flow', FULL_ONLY, () => {
      const write = (name: string, text: string) => stage.workspace.write(`project/${name}`, text)
      const whileFlowing = (step: () => Promise<unknown>) =>
        whileAsking([step], async () => {
          // The pause leaves the processor to OpenTofu.
          await sleep(400)
          const verdict = await tryCreating('Pod', inEcr(released().tag))
          return verdict === 'admitted' ? [] : [verdict]
        })
      const readAlias = async (name: string) =>
        JSON.parse(
          await account.send(
            'lambda',
            `/2015-03-31/functions/countersign-prod-${name}/aliases/live`,
          ),
        ).FunctionVersion
      const readRole = async () =>
        JSON.stringify(await account.readRole(`countersign-prod-${REGION}-mutate`))

      async function deploy(flag = '') {
        const line = `cd project && npm run deploy -- -auto-approve -concise -parallelism=40 ${flag}`
        const env = { ...toolEnv, npm_config_update_notifier: 'false' }
        return stage.workspace.run('sh', ['-c', line], { env })
      }

      beforeAll(async () => {
        const program = `#!/bin/sh\nexec ${BUILT.map((word) => `'${word}'`).join(' ')} "$@"`
        chmodSync(write('node_modules/.bin/countersign', program), 0o700)
        writePolicy('alias/release')
        await publishPolicies(3)
        await startFunctions()
        await stage.apply(webhooks)
        const shop = await stage.namespace('shop')
        await shop.create(pod(released().tag, { name: 'local' }))
        await shop.create(pod(inEcr(released().tag), { name: 'ecr' }))
      })

      test('names a wrong key before it applies anything', async () => {
        write('signed/mistakes.yaml', stringify(stage.policy('wrong-key')))
        write('countersign.yaml', stringify({ ...config, policyBundle: undefined }))
        const { code, stderr } = await deploy()
        expect(stderr).toMatch(
          new RegExp(`^error: .*${DEPLOY_SAYS.denies('wrong-key')} .*shop/local`, 'm'),
        )
        expect(stderr).toMatch(
          new RegExp(
            `${DEPLOY_SAYS.nothingDeployed}. ${DEPLOY_SAYS.serving} .*mutate:1, .*validate:1\\)`,
          ),
        )
        expect(code).toBe(1)
      })

      test('names a wrong password, a forbidden key and a typo, and moves no alias', async () => {
        // The new role has no right on ECR and the bundle, which the serving version needs.
        const login = { host: ECR, usernameEnv: 'MIRROR_USER', passwordEnv: 'MIRROR_PASSWORD' }
        const registries = {
          ...config.registries,
          credentials: config.registries.credentials.with(0, login),
        }
        write('countersign.yaml', stringify({ ...config, registries, policyBundle: undefined }))
        const key = await account.call('kms', 'DescribeKey', { KeyId: 'alias/release' })
        const narrowed = `permission_resources = { signing-keys = ["${key.KeyMetadata.Arn}"] }`
        write('main.tf', MAIN.replace('front_door', `${narrowed}\n$&`))
        const local = { matchImageReferences: [{ glob: `${stage.registry.host}/*` }] }
        const attestors = trusting({ kms: 'awskms:///alias/later' })
        const mistakes = [
          signedPolicy('forbidden', { ...local, attestors }),
          stage.policy('typo', {
            validations: [{ expression: 'object.spec.contaners.size() > 0' }],
          }),
        ]
        write('signed/mistakes.yaml', mistakes.map((each) => stringify(each)).join('---\n'))
        await whileFlowing(async () => {
          const { code, stderr } = await deploy()
          expect(stderr.match(/^error.*/gm)?.sort(), stderr).toEqual([
            expect.stringMatching(`${STATUS_SAYS.keyFails('forbidden', 'team')}.*AccessDenied`),
            expect.stringMatching(STATUS_SAYS.registryFails('signed', 'Pod shop/ecr', ECR)),
            expect.stringMatching(`${STATUS_SAYS.endsInError('policy typo')} .*contaners`),
          ])
          expect(stderr).toMatch(
            new RegExp(`${DEPLOY_SAYS.servingPrevious} .*mutate:1, .*validate:1\\)`),
          )
          expect(stderr).toMatch(
            new RegExp(`${DEPLOY_SAYS.stayValid}\n {2}${DEPLOY_SAYS.bundleKey}`),
          )
          expect(code).toBe(1)
          // Instances that start now have nothing in their caches.
          await startFunctions()
        })
        expect(await Promise.all(['mutate', 'validate', 'controller'].map(readAlias))).toEqual([
          '1',
          '1',
          '1',
        ])
        const { stdout } = succeeded(await project.tofu('plan', '-concise', '-parallelism=40'))
        expect(stdout, 'a plain apply would change nothing').toContain('No changes.')
      })

      test('a held build moves no alias back past another deployment', async () => {
        const move = (FunctionVersion: string) =>
          account.send('lambda', '/2015-03-31/functions/countersign-prod-mutate/aliases/live', {
            method: 'PUT',
            headers: { 'content-type': 'application/json' },
            body: JSON.stringify({ FunctionVersion }),
          })
        await move('2')
        const { code, stderr } = await project.tofu('apply', '-auto-approve', '-parallelism=40')
        expect([code, await readAlias('mutate')]).toEqual([1, '2'])
        expect(stderr).toMatch(
          /Another deployment has given the traffic to\s+countersign-prod-mutate:2/,
        )
        await move('1')
      })

      test('moves the aliases without the mistakes, and then drops the old rights', async () => {
        write('countersign.yaml', stringify({ ...config, policyBundle: undefined }))
        write('main.tf', MAIN)
        rmSync(`${project.folder}/signed/mistakes.yaml`)
        expect(await readRole()).toContain('s3:GetObject')
        await whileFlowing(async () => {
          const { stdout } = succeeded(await deploy())
          expect(stdout).toMatch(new RegExp(DEPLOY_SAYS.tried(2, 1, 2, '\\d')))
          expect(stdout).toContain(
            `${DEPLOY_SAYS.servingNew} (countersign-prod-mutate:${await readAlias('mutate')},`,
          )
        })
        expect(await readAlias('validate')).not.toBe('1')
        expect(await readRole()).not.toMatch(/Serving|s3:GetObject/)
      })

      test('the runbook goes back from a policy that denies too much', async () => {
        const { shell } = stage.project
        const tryPod = () => tryCreating('Pod', inEcr(released().tag))
        succeeded(await shell(`cd project; ${commitGood('signed')}`))
        write('countersign.yaml', stringify({ ...config, policyBundle: undefined }))
        const wrongKey = stage.policy('signed', { matchImageReferences: [{ glob: '*' }] })
        write('signed/policy.yaml', stringify(wrongKey))
        succeeded(await deploy('--force'))
        expect(await tryPod()).toContain(DENIED)
        const [restore = '', deployment] = listRunbookSteps(TO_POLICIES)
        expect(deployment).toBe('npm run deploy')
        succeeded(await shell(`cd project; ${restore.replace('policies', 'signed')}`))
        succeeded(await deploy())
        expect(await tryPod()).toBe('admitted')
      })
    })
  })
})
