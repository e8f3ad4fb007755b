import {
  CONFIG_FILE,
  GUIDE_INTRO,
  POLICY_FILE,
  PRIVATE_KEY_FILE,
  type Project,
  renderIgnored,
  STEPS_FILE,
} from './files.ts'
import type { InitOptions } from './options.ts'
import { COUNTERSIGN, createPackageJson } from './package-json.ts'
import { choosePin } from './pin.ts'
import { setUpAws } from './targets/aws.ts'
import { setUpCloudflare } from './targets/cloudflare.ts'
import { setUpServer } from './targets/server.ts'
import { setUpTerraform } from './targets/terraform.ts'
import type { NextStep } from './targets/types.ts'
import { type NewFile, SECRET_MODE } from './write.ts'

const TARGETS = {
  aws: setUpAws,
  terraform: setUpTerraform,
  cloudflare: setUpCloudflare,
  server: setUpServer,
}

/** Returns a target's files and ignore patterns, and the steps up to registering the webhooks. */
export async function planDeployment(
  target: keyof typeof TARGETS,
  { project, token, options }: { project: Project; token: string; options: InitOptions },
): Promise<{ files: NewFile[]; ignored: string; steps: NextStep[] }> {
  const { files, ignored, redeploy, ...setup } = await TARGETS[target](project, options)
  const pin = await choosePin(options.package)
  const packageJson = await createPackageJson(pin.spec, setup.tools, setup.scripts)
  const packed = pin.files.map(({ name }) => name)
  const tokenFile = { name: `${project.cluster}.token`, text: `${token}\n`, mode: SECRET_MODE }
  const cluster = `--cluster ${project.cluster} --token-file ${tokenFile.name}`
  const steps = [
    {
      text: `Install the pinned versions, and commit ${[...packed, 'package-lock.json'].join(' and ')}.`,
      commands: [pin.install],
    },
    ...setup.steps,
    { text: 'Check the deployment.', commands: [`${COUNTERSIGN} doctor ${cluster}`] },
    {
      text: `Register the webhooks in the kubectl context ${project.cluster}. If the cluster's context has another name, set context in ${CONFIG_FILE} first.`,
      commands: [`${COUNTERSIGN} sync ${cluster}`],
    },
    { text: 'See that the cluster is protected.', commands: [`${COUNTERSIGN} status`] },
  ]
  const secrets = [
    ...files.filter(({ mode }) => mode === SECRET_MODE).map(({ name }) => name),
    ...(project.publicKey === undefined ? [] : [PRIVATE_KEY_FILE]),
  ]
  const patterns = [
    'node_modules/',
    ...ignored,
    // The repository may ignore packed files in general.
    ...(packed.length > 0 ? ['!/countersign-*.tgz'] : []),
  ]
  const guide = renderSteps(project, {
    steps,
    redeploy,
    upgrade: pin.upgrade,
    secrets: [tokenFile.name, ...secrets],
  })
  return {
    files: [packageJson, ...pin.files, ...files, tokenFile, { name: STEPS_FILE, text: guide }],
    ignored: renderIgnored(patterns),
    steps,
  }
}

function renderSteps(
  { publicKey, kms, region }: Project,
  parts: {
    steps: readonly NextStep[]
    redeploy: readonly string[]
    upgrade: string
    secrets: readonly string[]
  },
): string {
  const block = (commands: readonly string[], indent = '') =>
    ['```sh', ...commands, '```'].map((line) => `${indent}${line}`).join('\n')
  const steps = parts.steps.map(
    ({ text, commands }, index) => `${index + 1}. ${text}\n\n${block(commands, '   ')}`,
  )
  const key = publicKey === undefined ? `${kms.signing} --region ${region}` : PRIVATE_KEY_FILE
  return `${GUIDE_INTRO} Git ignores the secrets, so keep ${parts.secrets.map((name) => `\`${name}\``).join(', ')} in your secret store.

## Deploy

Run the commands in this folder. \`countersign\` stands for \`${COUNTERSIGN}\`, the version that \`package.json\` pins. Never install it by name: the package of that name on the public registry is not this project.

${steps.join('\n\n')}

## Enforce

The policy starts in Audit mode. Limit its \`matchImageReferences\` to your registry. If that has a private address, list it in \`registries.allow\` too. Sign your images with \`countersign sign --key ${key} IMAGE\`, or put your existing public key into \`${POLICY_FILE}\`.

Copy \`policies\` to \`policies-next\`, and set \`validationActions: [Deny]\` there. \`countersign audit\` then lists what runs, or waits to run, and would be denied. Sign or exempt that, until it exits with 0:

${block([`${COUNTERSIGN} audit --policies policies-next`])}

Put \`policies-next\` in the place of \`policies\`. After this and every other change, deploy:

${block(parts.redeploy)}

Then update the webhooks, and check the result:

${block([`${COUNTERSIGN} sync`, `${COUNTERSIGN} status`])}

## Upgrade

Read the changelog of the new version, and pin it with this command. Then deploy and register the webhooks again.

${block([parts.upgrade])}
`
}
