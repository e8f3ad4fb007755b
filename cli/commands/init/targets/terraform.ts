import { CONFIG_FILE, type Project } from '../files.ts'
import type { InitOptions } from '../options.ts'
import type { TargetSetup } from './types.ts'

const MODULE = './node_modules/countersign/infra/terraform/aws'
const BUILD = 'npm run build'

/** Sets up the package's Terraform module, with an HTTP API at the endpoint or else Function URLs. */
export async function setUpTerraform(
  project: Project,
  { certificateArn }: InitOptions,
): Promise<TargetSetup> {
  const hasDomain = certificateArn !== undefined
  const output = hasDomain ? 'domain_targets' : 'endpoint'
  return {
    tools: [],
    scripts: { build: 'countersign build --target terraform' },
    files: [{ name: 'main.tf', text: renderMain(project, certificateArn, output) }],
    ignored: ['/.terraform/', '/*.tfstate', '/*.tfstate.*'],
    steps: [
      {
        text: `With your AWS credentials in the environment, build and deploy to ${project.region}; \`terraform\` works like \`tofu\`. Git ignores the state, so add your backend to main.tf first. The functions reserve 100 concurrent executions; a new AWS account needs a Lambda quota increase for that.`,
        commands: [BUILD, 'tofu init', 'tofu apply'],
      },
      {
        text: hasDomain
          ? `Point the DNS record of ${new URL(project.endpoint).host} at this name.`
          : `Copy this output into ${CONFIG_FILE}, as \`endpoint\`.`,
        commands: [`tofu output -json ${output}`],
      },
    ],
    redeploy: [BUILD, 'tofu apply'],
  }
}

function renderMain(
  { region, publicKey }: Project,
  certificateArn: string | undefined,
  output: string,
): string {
  const keys = publicKey === undefined ? '["sealing", "signing"]' : '["sealing"]'
  const inputs =
    certificateArn === undefined
      ? `front_door  = "function-url"\n  create_keys = ${keys}`
      : `certificate_arn = "${certificateArn}"\n  create_keys     = ${keys}`
  return `# Deploys the output of \`countersign build\`. The module's README.md lists its inputs.
provider "aws" {
  region = "${region}"
}

module "countersign" {
  source = "${MODULE}"

  ${inputs}
}

output "${output}" {
  value = module.countersign.${output}
}
`
}
