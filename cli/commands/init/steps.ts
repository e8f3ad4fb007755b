import { SECRET_MODE } from '#cli/files/write.ts'
import {
  describeAddingClusters,
  describeDefaultDeny,
  describeTrust,
  GUIDE_INTRO,
  type NextStep,
  POLICY_FILE,
  PRIVATE_KEY_FILE,
  type Project,
  renderIgnored,
  STEPS_FILE,
} from './files.ts'
import type { InitOptions } from './options.ts'
import { COUNTERSIGN, createPackageJson, DEPLOY } from './package-json.ts'
import { choosePin } from './pin.ts'
import { setUpAws } from './targets/aws.ts'
import { setUpCloudflare } from './targets/cloudflare.ts'
import { setUpServer } from './targets/server.ts'
import { setUpTerraform } from './targets/terraform.ts'
import type { NewFile } from './write.ts'

const TARGETS = {
  aws: setUpAws,
  terraform: setUpTerraform,
  cloudflare: setUpCloudflare,
  server: setUpServer,
}

/** Returns a target's files and ignore patterns, and the steps up to registering the webhooks. */
export async function planDeployment(
  target: keyof typeof TARGETS,
  project: Project,
  options: InitOptions,
): Promise<{ files: NewFile[]; ignored: string; steps: NextStep[] }> {
  const { files, ignored, redeploy = [DEPLOY], ...setup } = await TARGETS[target](project, options)
  const pin = await choosePin(options.package)
  const packageJson = await createPackageJson(pin.spec, setup.tools, {
    ...setup.scripts,
    // npm appends the arguments of `npm run deploy -- …`, which are for the target's tool.
    deploy: `countersign deploy --target ${target} --`,
  })
  const packed = pin.files.map(({ name }) => name)
  const steps = [
    {
      text: `Install the pinned versions with Node 26, and commit ${[...packed, 'package-lock.json'].join(' and ')}.`,
      commands: [pin.install],
    },
    ...project.registries.steps,
    ...(setup.preparation ?? []),
    ...describeTrust(project, COUNTERSIGN),
    describeAddingClusters(project.cluster, COUNTERSIGN),
    ...setup.steps,
    { text: 'Register the webhooks in the clusters.', commands: [`${COUNTERSIGN} sync`] },
    { text: 'See that the clusters are protected.', commands: [`${COUNTERSIGN} status`] },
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
    controller: setup.controller,
    upgrade: [
      {
        text: 'Read the changelog of the new version, and pin it with this command.',
        commands: [pin.upgrade],
      },
      ...(setup.upgrade === undefined ? [] : [setup.upgrade]),
    ],
    secrets: ['tokens/', ...secrets],
  })
  return {
    files: [packageJson, ...pin.files, ...files, { name: STEPS_FILE, text: guide }],
    ignored: renderIgnored(patterns),
    steps,
  }
}

function renderSteps(
  project: Project,
  parts: {
    steps: readonly NextStep[]
    redeploy: readonly string[]
    controller: NextStep | undefined
    upgrade: readonly NextStep[]
    secrets: readonly string[]
  },
): string {
  const { publicKey, signer, kms, region, registries } = project
  const block = (commands: readonly string[], indent = '') =>
    ['```sh', ...commands, '```'].map((line) => `${indent}${line}`).join('\n')
  const steps = parts.steps.map(
    ({ text, commands }, index) =>
      `${index + 1}. ${text}${commands.length === 0 ? '' : `\n\n${block(commands, '   ')}`}`,
  )
  const controller =
    parts.controller === undefined
      ? ''
      : `## Run the controller\n\n${parts.controller.text}\n\n${block(parts.controller.commands)}\n\n`
  const key = publicKey === undefined ? `${kms.signing} --region ${region}` : PRIVATE_KEY_FILE
  const signing =
    signer === undefined
      ? `Sign your images with \`countersign sign --key ${key} IMAGE\`, or put your existing public key into \`${POLICY_FILE}\`.`
      : `Check that one of your signed images passes \`${POLICY_FILE}\` with \`countersign verify IMAGE\`.`
  return `${GUIDE_INTRO} Git ignores the secrets, so keep ${parts.secrets.map((name) => `\`${name}\``).join(', ')} in your secret store.

## Deploy

Run the commands in this folder. \`countersign\` stands for \`${COUNTERSIGN}\`, the version that \`package.json\` pins. Never install it by name, because the package of that name on the public registry is not this project.

The manual is installed with it. When a message names a page under \`docs/\`, look in \`node_modules/countersign/docs/\`.

${[...steps, ...registries.notes].join('\n\n')}

## Enforce

The policy starts with the action Audit. ${signing}

To deny unsigned images, set \`validationActions: [Deny]\` in that file. Before you deploy that change, list the workloads that it would deny. Sign or exempt their images, and repeat the command until it exits with 0:

${[block([`${COUNTERSIGN} audit --policies policies`]), ...describeDefaultDeny(project)].join('\n\n')}

After this and every other change, deploy and sync:

${block([...parts.redeploy, `${COUNTERSIGN} sync`, `${COUNTERSIGN} status`])}

${controller}## Upgrade

${parts.upgrade.map(({ text, commands }) => `${text}\n\n${block(commands)}`).join('\n\n')}

Then deploy and sync, as above. To go back, see node_modules/countersign/docs/guides/operations.md#go-back-to-an-earlier-version.
`
}
