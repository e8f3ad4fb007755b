import { isIP } from 'node:net'
import { CONFIG_FILE, type Project, SEAL_VARIABLE } from './files.ts'
import type { InitOptions } from './options.ts'
import {
  createJsonFile,
  createPackageJson,
  createSecretsFile,
  readTemplate,
  readTemplates,
  SECRETS_FILE,
  type TemplateEdit,
} from './templates.ts'
import type { NewFile } from './write.ts'

/** A step for the user: a description, and shell commands to run in the project. */
export interface NextStep {
  text: string
  commands: readonly string[]
}

/** The files and steps that a deployment target adds to a project. */
interface TargetSetup {
  files: readonly NewFile[]
  /** Patterns for .gitignore. Secret files are ignored without being listed here. */
  ignored: readonly string[]
  /** The steps that lead to running functions. */
  steps: readonly NextStep[]
  /** The commands to run after a change to the config or the policies. */
  redeploy: readonly string[]
  /** Additional flags for `doctor` and `webhooks`. */
  clientFlags?: string
}

export const TARGETS = { aws: setUpAws, cloudflare: setUpCloudflare, server: setUpServer }

const INSTALL_TOOLS: NextStep = {
  text: 'Install the deployment tools, and commit package-lock.json.',
  commands: ['npm install'],
}

const STAGE = 'prod'

/** The CDK stack creates these keys. */
export const STACK_KEYS = {
  signing: `awskms:///alias/countersign-release-${STAGE}`,
  sealing: `awskms:///alias/countersign-seal-${STAGE}`,
}

const AWS_DEPLOY = ['countersign build', 'npx osls deploy']

const SERVERLESS_HEADER = `# Deploys the output of \`countersign build\` to AWS with \`npx osls deploy\`.
# Keys, topic and certificate come from the parameters that the CDK stack writes under /countersign/<stage>/.
# Set other values in \`params\`, or with --param="name=value".
`

/** Sets up Lambda functions behind an HTTP API at the endpoint, or else behind Function URLs. */
async function setUpAws(project: Project, { certificateArn }: InitOptions): Promise<TargetSetup> {
  const { region, publicKey, endpoint } = project
  const hasDomain = certificateArn !== undefined
  const signingKey = publicKey === undefined
  const edits: TemplateEdit[] = [
    [/^(#.*\n)+/, SERVERLESS_HEADER],
    ['config: infra/countersign.yaml', `config: ${CONFIG_FILE}`],
    [/(?<=^ +frontDoor: ).*/m, hasDomain ? 'http-api' : 'function-url'],
    [/(?<=^ +signingKeys: ).*/m, signingKey ? 'kms' : 'none'],
  ]
  return {
    files: [
      await createPackageJson(['aws-cdk', 'aws-cdk-lib', 'constructs', 'esbuild', 'osls']),
      createJsonFile('cdk.json', {
        app: 'node infra/stack/synth.mjs',
        output: 'dist/cdk',
        context: { stage: STAGE, region, signingKey, certificateArn },
      }),
      { name: 'serverless.yml', text: await readTemplate('serverless.yml', edits) },
      ...(await readTemplates('infra/serverless')),
      ...(await readTemplates('infra/stack')),
    ],
    ignored: ['/dist/', 'node_modules/', '/.serverless/'],
    steps: [
      INSTALL_TOOLS,
      {
        text: `With your AWS credentials in the environment, create the keys, a bucket and the alarms in ${region}.`,
        commands: ['npx cdk bootstrap', 'npx cdk deploy'],
      },
      {
        text: 'Build and deploy the functions. They reserve 100 concurrent executions; a new AWS account needs a Lambda quota increase for that.',
        commands: AWS_DEPLOY,
      },
      {
        text: hasDomain
          ? `Point the DNS record of ${new URL(endpoint).host} at the output TokenDomainTarget.`
          : `Copy the outputs MutateUrl and ValidateUrl into ${CONFIG_FILE}, as \`endpoint: {mutate: URL, validate: URL}\`.`,
        commands: ['npx osls info --verbose'],
      },
    ],
    redeploy: AWS_DEPLOY,
  }
}

const CONTROLLER_EDITS: readonly TemplateEdit[] = [
  [
    'From infra/: `npx wrangler deploy --config cloudflare/',
    'Deploy it with `npx wrangler deploy --config ',
  ],
  ['../node_modules/', 'node_modules/'],
  [/\.\.\/\.\.\/dist/g, 'dist'],
]

/** Sets up one Worker at the endpoint, or else on workers.dev. */
async function setUpCloudflare(_: Project, { endpoint }: InitOptions): Promise<TargetSetup> {
  const host = endpoint === undefined ? undefined : new URL(endpoint).host
  const edits: TemplateEdit[] = [
    [/^\/\/.*/, '// Deploys the output of `countersign build` with `npx wrangler deploy`.'],
    ['../node_modules/', 'node_modules/'],
    [/\.\.\/\.\.\/dist/g, 'dist'],
    [' with the permissions in infra/serverless/roles.yml', ''],
    [/(?<="required": )\[.*\]/, JSON.stringify([SEAL_VARIABLE])],
    // The free plan rejects a Worker that sets a limit.
    [/,(?=\n( *\/\/.*\n)* *"limits")/, ''],
    ['"limits":', '// On the paid plan, uncomment this and add a comma before it.\n  // "limits":'],
    ...createHostEdits(host),
  ]
  const address = `Then copy the URL that it prints into ${CONFIG_FILE}, as \`endpoint\`.`
  return {
    files: [
      await createPackageJson(['wrangler']),
      {
        name: 'wrangler.jsonc',
        text: await readTemplate('infra/cloudflare/wrangler.jsonc', edits),
      },
      {
        name: 'wrangler.controller.jsonc',
        text: await readTemplate('infra/cloudflare/wrangler.controller.jsonc', CONTROLLER_EDITS),
      },
      createSecretsFile(),
    ],
    ignored: ['/dist/', 'node_modules/', '/.wrangler/'],
    steps: [
      INSTALL_TOOLS,
      {
        text: `Build and deploy the Worker with its sealing key; wrangler asks you to log in. Production needs the paid plan: the free plan limits a request to 10 ms of CPU time.${host === undefined ? ` ${address}` : ''}`,
        commands: ['countersign build', `npx wrangler deploy --secrets-file ${SECRETS_FILE}`],
      },
    ],
    redeploy: ['countersign build', 'npx wrangler deploy'],
  }
}

function createHostEdits(host: string | undefined): TemplateEdit[] {
  if (host !== undefined && !host.endsWith('.workers.dev')) {
    return [['admission.example.com', host]]
  }
  // The address is <name of the Worker>.<account>.workers.dev.
  const [name = 'countersign'] = host?.split('.') ?? []
  return [
    ['"name": "countersign"', `"name": "${name}"`],
    [
      /\/\/ Serve only.*/,
      '// To use your own domain, set workers_dev to false and fill in routes.',
    ],
    ['"workers_dev": false', '"workers_dev": true'],
    ['"routes":', '// "routes":'],
  ]
}

const [CERTIFICATE, KEY] = ['tls.crt', 'tls.key']
/** The server listens here if the endpoint is on port 443, which needs privileges. */
const DEFAULT_PORT = '8443'

/** Sets up `countersign serve` at the endpoint, with files for systemd, containers and Kubernetes. */
async function setUpServer({ endpoint }: Project): Promise<TargetSetup> {
  const { hostname, port } = new URL(endpoint)
  const host = hostname.replace(/^\[|\]$/g, '')
  const name = `${isIP(host) === 0 ? 'DNS' : 'IP'}:${host}`
  const serve = `(set -a && . ./${SECRETS_FILE} && exec countersign serve --config ${CONFIG_FILE} --tls-cert ${CERTIFICATE} --tls-key ${KEY} --port ${port || DEFAULT_PORT})`
  const forward = port === '' ? `, with port 443 forwarded to ${DEFAULT_PORT}` : ''
  return {
    files: [createSecretsFile(), ...(await readTemplates('infra/server'))],
    ignored: [`/${KEY}`, '/countersign-*.tgz'],
    steps: [
      {
        text: `Create a self-signed certificate for ${host}, valid for a year. To use your own instead, save it as ${CERTIFICATE} and ${KEY}, and pass its CA to --ca-bundle below.`,
        commands: [
          `openssl req -x509 -newkey rsa:3072 -nodes -days 365 -subj /CN=countersign -addext subjectAltName=${name} -keyout ${KEY} -out ${CERTIFICATE}`,
        ],
      },
      {
        text: `Start the server on ${host}${forward}, and continue in a second terminal. To keep it running, use the systemd unit, the Containerfile or the manifests in infra/server.`,
        commands: [serve],
      },
    ],
    redeploy: ['countersign lint', '# Stop the server, then:', serve],
    clientFlags: ` --ca-bundle ${CERTIFICATE}`,
  }
}
