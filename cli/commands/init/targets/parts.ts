import { CONFIG_FILE, POLICY_FILE, PRIVATE_KEY_FILE, type Project } from '../files.ts'
import type { InitOptions } from '../options.ts'
import { type NewFile, SECRET_MODE } from '../write.ts'
import { aws } from './aws.ts'
import { cloudflare } from './cloudflare.ts'
import { server } from './server.ts'
import type { DeployTarget, NextStep } from './types.ts'

/** The steps of a project with a target, or in a repository that has a README of its own. */
export const STEPS_FILE = 'COUNTERSIGN.md'

const TARGETS: Readonly<Record<NonNullable<InitOptions['target']>, DeployTarget>> = {
  aws,
  cloudflare,
  server,
}

/** The files, ignore patterns and steps that take a project to a cluster that asks it. */
export async function deploymentParts(
  target: keyof typeof TARGETS,
  { project, token, options }: { project: Project; token: string; options: InitOptions },
): Promise<{ files: NewFile[]; ignored: string; steps: NextStep[] }> {
  const { files, ignored, again, connect = '', ...own } = await TARGETS[target](project, options)
  const tokenFile = { name: `${project.cluster}.token`, text: `${token}\n`, mode: SECRET_MODE }
  const cluster = `--cluster ${project.cluster} --token-file ${tokenFile.name}${connect}`
  const steps = [
    ...own.steps,
    { text: 'See what the cluster will meet.', commands: [`countersign doctor ${cluster}`] },
    {
      text: 'Register the webhooks in the cluster that kubectl points at.',
      commands: [`countersign webhooks ${cluster} | kubectl apply -f -`],
    },
  ]
  const secrets = [
    ...files.filter(({ mode }) => mode === SECRET_MODE).map(({ name }) => name),
    ...(project.publicKey === undefined ? [] : [PRIVATE_KEY_FILE]),
  ]
  // Anchored, so that the repository's own files of such names elsewhere stay tracked.
  const patterns = ['/.countersign/', '/*.token', ...secrets.map((name) => `/${name}`), ...ignored]
  const guide = stepsGuide(project, { steps, again, secrets: [tokenFile.name, ...secrets] })
  return {
    files: [...files, tokenFile, { name: STEPS_FILE, text: guide }],
    ignored: `# Countersign: secrets, and what its tools write.\n${patterns.join('\n')}\n`,
    steps,
  }
}

function stepsGuide(
  { publicKey, kms, region }: Project,
  parts: { steps: readonly NextStep[]; again: readonly string[]; secrets: readonly string[] },
): string {
  const block = (commands: readonly string[], indent = '') =>
    ['```sh', ...commands, '```'].map((line) => `${indent}${line}`).join('\n')
  const steps = parts.steps.map(
    ({ text, commands }, index) => `${index + 1}. ${text}\n\n${block(commands, '   ')}`,
  )
  const key = publicKey === undefined ? `${kms.signing} --region ${region}` : PRIVATE_KEY_FILE
  return `# Image verification

\`${CONFIG_FILE}\` says which clusters may call and where keys are, \`policies/\` what they are told. Git ignores the secrets: keep ${parts.secrets.map((name) => `\`${name}\``).join(', ')} in your secret store.

## Deploy

Run the commands in this folder.

${steps.join('\n\n')}

## Enforce

The policy only audits so far. Narrow its \`matchImageReferences\` to your registry, and sign your images with \`countersign sign --key ${key} IMAGE\`, or put the key that they are signed with into \`${POLICY_FILE}\`.

When \`countersign report\` shows nothing that should be let in, set \`validationActions: [Deny]\`. After this and any other change, deploy and then register the webhooks again:

${block(parts.again)}
`
}
