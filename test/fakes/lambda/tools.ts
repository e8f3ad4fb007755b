// What npm, tofu, cdk and osls do to the fake Lambda. The suites `cluster` and `infra` run the real ones.
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { type FakeBuild, type FakeLambda, KINDS, type Kind, REGION } from './service.ts'

export interface ToolCall {
  /** Such as `tofu apply`, `npm run` or `osls deploy`. */
  command: string
  args: readonly string[]
  folder: string
  env: Readonly<Record<string, string | undefined>>
}

interface Statement {
  Sid?: string
  Action: string
}

type Versions = Partial<Record<Kind, string>>

const IDS = { mutate: 'Mutate', validate: 'Validate' }

/** Each method returns the tool's output, or throws its error. */
export class FakeTools {
  /** The policy that the functions' roles have. */
  statements: Statement[] = []
  /** What main.tf and serverless.yml say. Another stage replaces the functions, as behind an HTTP API. */
  settings = { stage: 'prod', reserved: 50, hasAliases: true, providerLogin: {} }
  readonly #lambda: FakeLambda
  readonly #build: (folder: string) => Promise<FakeBuild>
  readonly #builds = new Map<string, FakeBuild>()

  constructor(lambda: FakeLambda, build: (folder: string) => Promise<FakeBuild>) {
    this.#lambda = lambda
    this.#build = build
  }

  getUrl(kind: Kind): string {
    return `https://${kind}-${this.#lambda.stage}.lambda-url.${REGION}.on.aws`
  }

  async run({ command, folder, env }: ToolCall): Promise<string> {
    const commands: Record<string, () => unknown> = {
      'npm run': () => this.build(folder),
      'tofu init': () => 'OpenTofu has been successfully initialized!\n',
      'tofu state': () => this.#describeState(),
      'tofu plan': () => '',
      'tofu show': () => this.#describePlan(),
      'tofu apply': () => this.apply(folder),
      'tofu output': () => ({ endpoint: { value: this.#mapKinds((kind) => this.getUrl(kind)) } }),
      'cdk deploy': () => 'Synthesis time: 1s\n ✅  countersign-infra-prod\n',
      'osls countersign-functions': () => this.#describeStack(),
      'osls deploy': () => this.deployStack(folder, env),
    }
    const result = (await commands[command]!()) ?? ''
    if (typeof result === 'string') return result
    if (!command.startsWith('osls')) return JSON.stringify(result)
    writeFileSync(env.COUNTERSIGN_OUTPUTS_FILE!, JSON.stringify(result))
    return command === 'osls deploy' ? '✔ Service deployed to stack\n\nfunctions:\n  mutate\n' : ''
  }

  /** `npm run build` */
  async build(folder: string): Promise<void> {
    const build = await this.#build(folder)
    this.#builds.set(build.id, build)
    mkdirSync(path.join(folder, 'dist/terraform'), { recursive: true })
    writeFileSync(path.join(folder, 'dist/requirements.json'), JSON.stringify({ id: build.id }))
    for (const name of ['terraform/serving.json', 'unchecked.txt'])
      rmSync(path.join(folder, 'dist', name), { force: true })
  }

  /** `tofu apply`, as the module's serving.tf has it. */
  apply(folder: string): string {
    const build = this.#readBuild(folder)
    const file = path.join(folder, 'dist/terraform/serving.json')
    const entries = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {}
    const find = (kind: Kind) => entries[`${REGION}/countersign-${this.settings.stage}-${kind}`]
    const serving = this.#mapKinds((kind) => find(kind)?.version)
    this.#refuseMoved(serving)
    for (const kind of KINDS) writeFileSync(path.join(folder, toZip(kind)), build.id)
    this.#deploy(build, serving, find('validate')?.statements ?? [])
    return [
      'module.countersign.aws_lambda_alias.live["mutate"]: Refreshing state... [id=live]',
      '  # module.countersign.aws_lambda_function.this["mutate"] will be updated in-place',
      'Plan: 0 to add, 2 to change, 0 to destroy.',
      'Apply complete! Resources: 0 added, 2 changed, 0 destroyed.\n',
    ].join('\n')
  }

  /** `osls deploy`, as the plugin's serving.cjs has it. Returns the stack's outputs. */
  deployStack(folder: string, env: ToolCall['env'] = {}): object {
    if (!env.COUNTERSIGN_OUTPUTS_FILE && existsSync(path.join(folder, 'dist/unchecked.txt')))
      throw new Error('this build has not passed the check')
    const serving: Versions = JSON.parse(env.COUNTERSIGN_SERVING_VERSIONS || '{}')
    const checked: Versions | null = JSON.parse(env.COUNTERSIGN_CHECKED_VERSIONS || 'null')
    this.#refuseMoved(serving, checked ?? {})
    const kept = serving.validate && !checked ? this.statements : []
    const latest = this.#deploy(this.#readBuild(folder), checked ?? serving, kept)
    const outputs = KINDS.flatMap((kind) => [
      [`${IDS[kind]}Url`, `${this.getUrl(kind)}/`],
      ...(this.settings.hasAliases
        ? [[`${IDS[kind]}LambdaFunctionQualifiedArn`, `${this.#lambda.getArn(kind)}:${latest}`]]
        : []),
    ])
    return Object.fromEntries(outputs)
  }

  #readBuild(folder: string): FakeBuild {
    const { id } = JSON.parse(readFileSync(path.join(folder, 'dist/requirements.json'), 'utf8'))
    return this.#builds.get(id)!
  }

  #refuseMoved(...expected: Versions[]): void {
    for (const kind of KINDS) {
      const versions = expected.flatMap((each) => each[kind] ?? [])
      if (versions.length > 0 && !versions.includes(this.#lambda.aliases[kind]!.version))
        throw new Error('Another deployment has given the traffic to another version')
    }
  }

  #deploy(build: FakeBuild, pinned: Versions, kept: readonly Statement[]): string {
    const lambda = this.#lambda
    const { rights = [] } = build
    if (lambda.stage !== this.settings.stage) lambda.versions.length = 0
    lambda.stage = this.settings.stage
    this.statements = [
      ...rights.map((Action) => ({ Action })),
      ...kept
        .map(({ Action }, index) => ({ Sid: `Serving${index}`, Action }))
        .filter(({ Action }) => !rights.includes(Action)),
    ]
    const latest = lambda.publish(build)
    for (const kind of KINDS) {
      const version = pinned[kind] ?? latest
      if (lambda.aliases[kind]?.version === version) continue
      lambda.moveAlias(kind, version)
      // Both tools wait for provisioned instances.
      Object.assign(lambda.aliases[kind]!, { weights: {}, readingsLeft: 0 })
    }
    return latest
  }

  #mapKinds<Value>(toValue: (kind: Kind) => Value): Record<Kind, Value> {
    return { mutate: toValue('mutate'), validate: toValue('validate') }
  }

  #describeStack(): object {
    const alias = this.settings.hasAliases ? 'provisioned' : undefined
    const functions = KINDS.filter(() => this.#lambda.versions.length > 0).map((kind) => ({
      kind,
      id: IDS[kind],
      arn: this.#lambda.getArn(kind),
      alias,
    }))
    return { functions, bundles: 'dist', reserved: 2 * Math.max(this.settings.reserved, 0) }
  }

  #describeState(): object | string {
    const { versions, stage } = this.#lambda
    const last = versions.at(-1)
    if (last === undefined) return ''
    const describe = (address: string, toAttributes: (kind: Kind) => object) => ({
      module: 'module.countersign',
      type: address.split('.')[0],
      name: address.split('.')[1],
      instances: KINDS.map((kind) => ({ index_key: kind, attributes: toAttributes(kind) })),
    })
    const resources = [
      describe('aws_lambda_function.this', (kind) => ({
        arn: this.#lambda.getArn(kind),
        version: `${versions.length}`,
        filename: toZip(kind),
        code_sha256: createHash('sha256').update(last.id).digest('base64'),
        environment: [{ variables: { COUNTERSIGN_STAGE: stage } }],
      })),
      describe('aws_lambda_alias.live', () => ({ name: 'live' })),
      describe('aws_lambda_function_url.this', (kind) => ({
        function_url: `${this.getUrl(kind)}/`,
      })),
      describe('aws_iam_role_policy.function', () => ({
        policy: JSON.stringify({ Statement: this.statements }),
      })),
    ]
    return { resources }
  }

  #describePlan(): object {
    const { reserved, providerLogin } = this.settings
    const after = { region: REGION, reserved_concurrent_executions: reserved }
    const change = { type: 'aws_lambda_function', change: { actions: ['create'], after } }
    const aws = { name: 'aws', expressions: { region: {}, ...providerLogin } }
    return { configuration: { provider_config: { aws } }, resource_changes: [change, change] }
  }
}

function toZip(kind: Kind): string {
  return `dist/terraform/${kind}.zip`
}
