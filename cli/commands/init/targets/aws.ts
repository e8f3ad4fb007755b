import { FULL_CPU_MEMORY_MB } from '#shared/limits/aws.ts'
import { needsKmsSigningKey, type Project } from '../files.ts'
import type { InitOptions } from '../options.ts'
import { DEPLOY } from '../package-json.ts'
import { createJsonFile } from '../templates.ts'
import type { TargetSetup } from './types.ts'

const STAGE = 'prod'

/** The CDK stack creates these keys. */
export const STACK_KEYS = {
  signing: `awskms:///alias/countersign-release-${STAGE}`,
  sealing: `awskms:///alias/countersign-seal-${STAGE}`,
}

/** The project refers to the installed templates, so that an upgrade brings new ones. */
const TEMPLATES = 'node_modules/countersign'

function renderServerless(frontDoor: string): string {
  return `# The functions, their roles and their alarms are generated from the output of \`countersign build\`.
# ${TEMPLATES}/serverless.yml lists the parameters.
service: countersign
plugins:
  - countersign/infra/serverless/plugin.cjs
provider:
  name: aws
  stage: ${STAGE}
params:
  default:
    frontDoor: ${frontDoor}
    # The URLs stay the same when \`provisioned\` changes.
    useAlias: always
    # With this much memory, in MB, Lambda gives a function a full vCPU.
    memory: ${FULL_CPU_MEMORY_MB}
    # A ping every five minutes keeps one instance of each function warm, for under $1 a month.
    keepWarm: true
`
}

/** Sets up Lambda functions behind an HTTP API at the endpoint, or else behind Function URLs. */
export async function setUpAws(
  project: Project,
  { certificateArn }: InitOptions,
): Promise<TargetSetup> {
  const { region, endpoint } = project
  const hasDomain = certificateArn !== undefined
  return {
    tools: ['aws-cdk', 'aws-cdk-lib', 'constructs', 'osls'],
    scripts: { build: 'countersign build --target aws' },
    files: [
      createJsonFile('cdk.json', {
        app: `node ${TEMPLATES}/infra/stack/synth.mjs`,
        output: 'dist/cdk',
        requireApproval: 'never',
        context: {
          stage: STAGE,
          bundles: 'dist',
          bootstrap: false,
          ...(needsKmsSigningKey(project) && { signingKey: true }),
          certificateArn,
        },
      }),
      { name: 'serverless.yml', text: renderServerless(hasDomain ? 'http-api' : 'function-url') },
    ],
    ignored: ['/.serverless/'],
    steps: [
      {
        text: `With your AWS credentials in the environment, deploy the keys, functions and alarms to ${region}. The functions reserve 100 concurrent executions; in a new AWS account, first ask for a Lambda quota of 1000.`,
        commands: [DEPLOY],
      },
      ...(hasDomain
        ? [
            {
              text: `Point the DNS record of ${new URL(endpoint).host} at the output TokenDomainTarget.`,
              commands: ['npx osls info --verbose'],
            },
          ]
        : []),
    ],
  }
}
