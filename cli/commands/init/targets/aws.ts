import { CONFIG_FILE, type Project } from '../files.ts'
import type { InitOptions } from '../options.ts'
import {
  INSTALL_TOOLS,
  jsonFile,
  type TemplateEdit,
  template,
  templatesIn,
  toolsFile,
} from './templates.ts'
import type { NextStep, TargetParts } from './types.ts'

const STAGE = 'prod'

/** The keys that the CDK stack makes. */
export const STACK_KEYS = {
  signing: `awskms:///alias/countersign-release-${STAGE}`,
  sealing: `awskms:///alias/countersign-seal-${STAGE}`,
}

const DEPLOY = ['countersign build', 'npx osls deploy']

const HEAD = `# The functions of \`countersign build\` on AWS: \`npx osls deploy\`. Keys, topic and certificate are read when it deploys, from the
# parameters that the stack of cdk.json writes under /countersign/<stage>/. Set the rest here in \`params\`, or with --param="name=value".
`

/** Lambda functions behind an HTTP API at the given endpoint, or else behind Function URLs. */
export async function aws(project: Project, { certificateArn }: InitOptions): Promise<TargetParts> {
  const { region, publicKey } = project
  const hasDomain = certificateArn !== undefined
  const signingKey = publicKey === undefined
  const edits: TemplateEdit[] = [
    [/^(#.*\n)+/, HEAD],
    ['config: infra/countersign.yaml', `config: ${CONFIG_FILE}`],
    [/(?<=^ +frontDoor: ).*/m, hasDomain ? 'http-api' : 'function-url'],
    [/(?<=^ +signingKeys: ).*/m, signingKey ? 'kms' : 'none'],
  ]
  return {
    files: [
      await toolsFile(['aws-cdk', 'aws-cdk-lib', 'constructs', 'esbuild', 'osls']),
      jsonFile('cdk.json', {
        app: 'node infra/stack/synth.mjs',
        output: 'dist/cdk',
        context: { stage: STAGE, region, signingKey, certificateArn },
      }),
      { name: 'serverless.yml', text: await template('serverless.yml', edits) },
      ...(await templatesIn('infra/serverless')),
      ...(await templatesIn('infra/stack')),
    ],
    ignored: ['/dist/', 'node_modules/', '/.serverless/'],
    steps: [
      INSTALL_TOOLS,
      {
        text: `With your AWS credentials in the environment, create the keys, a bucket and the alarms in ${region}.`,
        commands: ['npx cdk bootstrap', 'npx cdk deploy'],
      },
      {
        text: "Build and deploy the functions. They reserve 100 concurrent executions, for which a new account's Lambda quota has to be raised.",
        commands: DEPLOY,
      },
      addressStep(project, hasDomain),
    ],
    again: DEPLOY,
  }
}

function addressStep({ endpoint }: Project, hasDomain: boolean): NextStep {
  const text = hasDomain
    ? `Point the DNS record of ${new URL(endpoint).host} at the output TokenDomainTarget.`
    : `Put the outputs MutateUrl and ValidateUrl into ${CONFIG_FILE}, as \`endpoint: {mutate: URL, validate: URL}\`.`
  return { text, commands: ['npx osls info --verbose'] }
}
