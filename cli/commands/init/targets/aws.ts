import { CONFIG_FILE, type Project } from '../files.ts'
import type { InitOptions } from '../options.ts'
import { createJsonFile } from '../templates.ts'
import type { TargetSetup } from './types.ts'

const STAGE = 'prod'

/** The CDK stack creates these keys. */
export const STACK_KEYS = {
  signing: `awskms:///alias/countersign-release-${STAGE}`,
  sealing: `awskms:///alias/countersign-seal-${STAGE}`,
}

const DEPLOY = 'npm run deploy'
/** The project refers to the installed templates, so that an upgrade brings new ones. */
const TEMPLATES = 'node_modules/countersign'

function renderServerless(frontDoor: string): string {
  return `# The functions, their roles and their alarms follow from the output of \`countersign build\`.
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
`
}

/** Sets up Lambda functions behind an HTTP API at the endpoint, or else behind Function URLs. */
export async function setUpAws(
  { region, publicKey, endpoint }: Project,
  { certificateArn }: InitOptions,
): Promise<TargetSetup> {
  const hasDomain = certificateArn !== undefined
  return {
    tools: ['aws-cdk', 'aws-cdk-lib', 'constructs', 'osls'],
    // The keys are in a stack of their own, which outlives the functions.
    scripts: {
      build: 'countersign build --target aws',
      deploy: 'npm run build && cdk deploy && osls deploy',
    },
    files: [
      createJsonFile('cdk.json', {
        app: `node ${TEMPLATES}/infra/stack/synth.mjs`,
        output: 'dist/cdk',
        requireApproval: 'never',
        context: {
          stage: STAGE,
          bundles: 'dist',
          bootstrap: false,
          ...(publicKey === undefined && { signingKey: true }),
          certificateArn,
        },
      }),
      { name: 'serverless.yml', text: renderServerless(hasDomain ? 'http-api' : 'function-url') },
    ],
    ignored: ['/.serverless/'],
    steps: [
      {
        text: `For images in private ECR, add \`registries: {credentials: [{provider: amazon, hosts: [HOST]}]}\` to ${CONFIG_FILE}. For a pull-through cache, add \`pullThroughCaches: [HOST/PREFIX]\` beside \`hosts\`. The roles follow from that. Then check the config.`,
        commands: ['npm run lint'],
      },
      {
        text: `With your AWS credentials in the environment, deploy the keys, functions and alarms to ${region}. The functions reserve 100 concurrent executions; a new AWS account needs a Lambda quota increase for that.`,
        commands: [DEPLOY],
      },
      {
        text: hasDomain
          ? `Point the DNS record of ${new URL(endpoint).host} at the output TokenDomainTarget.`
          : `Copy the outputs MutateUrl and ValidateUrl into ${CONFIG_FILE}, as \`endpoint: {mutate: URL, validate: URL}\`.`,
        commands: ['npx osls info --verbose'],
      },
    ],
    redeploy: [DEPLOY],
  }
}
