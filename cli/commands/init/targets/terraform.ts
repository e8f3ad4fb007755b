import { FULL_CPU_MEMORY_MB } from '#shared/limits/aws.ts'
import { needsKmsSigningKey, type Project } from '../files.ts'
import type { InitOptions } from '../options.ts'
import { DEPLOY } from '../package-json.ts'
import type { TargetSetup } from './types.ts'

const MODULE = './node_modules/countersign/infra/terraform/aws'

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
        text: `With your AWS credentials in the environment, deploy to ${project.region} with OpenTofu or Terraform. Git ignores the state, so add your backend to main.tf first. The functions reserve 100 concurrent executions; in a new AWS account, first ask for a Lambda quota of 1000.`,
        commands: [DEPLOY],
      },
      ...(hasDomain
        ? [
            {
              text: `Point the DNS record of ${new URL(project.endpoint).host} at the output ${output}, which the deployment has printed.`,
              commands: [],
            },
          ]
        : []),
    ],
  }
}

function renderMain(project: Project, certificateArn: string | undefined, output: string): string {
  const keys = needsKmsSigningKey(project) ? '["sealing", "signing"]' : '["sealing"]'
  const inputs =
    certificateArn === undefined
      ? `front_door  = "function-url"\n  create_keys = ${keys}`
      : `certificate_arn = "${certificateArn}"\n  create_keys     = ${keys}`
  return `# Deploys the output of \`countersign build\`. The module's README.md lists its inputs.
terraform {
  required_providers {
    aws = {
      source = "hashicorp/aws"
      # The module has not been tested with a later major version.
      version = "< 7"
    }
  }
}

provider "aws" {
  region = "${project.region}"
}

module "countersign" {
  source = "${MODULE}"

  ${inputs}

  # With this much memory, in MB, Lambda gives a function a full vCPU.
  memory_size = ${FULL_CPU_MEMORY_MB}
  # A ping every five minutes keeps one instance of each function warm, for under $1 a month.
  keep_warm = true
}

${certificateArn === undefined ? '# `npm run deploy` records this output in the config.\n' : ''}output "${output}" {
  value = module.countersign.${output}
}
`
}
