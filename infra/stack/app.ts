import { App } from 'aws-cdk-lib'
import { CountersignStack } from './stack.ts'

/**
 * The stack of one stage. Settings are CDK context, from the command line or `infra/cdk.json`: `cdk
 * deploy -c stage=prod -c signingKey=true -c certificateArn=…`. Unset ones are omitted or default
 * as CountersignStackProps describes.
 */
const app = new App()

function setting(name: string): string | undefined {
  const value: unknown = app.node.tryGetContext(name)
  return value === undefined || value === '' ? undefined : String(value)
}

const stage = setting('stage') ?? 'prod'
const [account, region] = [setting('account'), setting('region')]
const [certificateArn, alarmEmail] = [setting('certificateArn'), setting('alarmEmail')]
const readers = setting('keyReaders')

new CountersignStack(app, `countersign-infra-${stage}`, {
  description: `Countersign ${stage}: resources that outlive deployments of the functions`,
  env: { ...(account !== undefined && { account }), ...(region !== undefined && { region }) },
  stage,
  hasSigningKey: setting('signingKey') === 'true',
  hasPolicyKey: setting('policyKey') === 'true',
  ...(certificateArn !== undefined && { certificateArn }),
  ...(alarmEmail !== undefined && { alarmEmail }),
  ...(readers !== undefined && { keyReaders: readers.split(',') }),
})

app.synth()
