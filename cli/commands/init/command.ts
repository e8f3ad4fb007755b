import { Command, Option } from 'commander'
import type { Cli } from '#cli/common/io.ts'
import { formatOption } from '#cli/common/output/print.ts'
import { copyExample, EXAMPLES } from './example.ts'
import { DEFAULT_DENY_FILE, PLACEHOLDER_CLUSTER, README_FILE, STEPS_FILE } from './files.ts'
import { type InitOptions, TARGET_NAMES } from './options.ts'
import { createProject } from './project.ts'
import { createSignerOptions, SIGNER_OPTIONS } from './signer-options.ts'

/** `countersign init` creates a project that is ready for `dev` and `build`. */
export function initCommand(cli: Cli): Command {
  const command = new Command('init')
    .description('Create a project with a config, a starter policy and next steps.')
    .argument('[folder]', 'the project folder; created if missing', '.')
    .addOption(
      new Option('--target <target>', 'also write deployment files for this platform').choices(
        TARGET_NAMES,
      ),
    )
    .option('--images <glob...>', 'the images that must be signed (default: all)')
    .option('--default-deny', 'also write a policy against images without a known signer')
  for (const option of createSignerOptions()) command.addOption(option)
  return command
    .option('--registry-login <host...>', 'registries that need a user name and a password')
    .option('--cluster <name>', 'name of the first cluster', PLACEHOLDER_CLUSTER)
    .option('--endpoint <url>', 'URL that clusters will call (default: a placeholder)')
    .option(
      '--region <region>',
      'region of the keys in AWS KMS (default: that of ECR in --images, of --public-key, or eu-central-1)',
    )
    .option('--certificate-arn <arn>', 'ACM certificate of the endpoint, for aws and terraform')
    .option(
      '--package <spec>',
      'the Countersign to install in the project: git+URL#COMMIT or a .tgz (default: this one)',
    )
    .addOption(
      new Option(
        '--local-key',
        'generate a local test key pair instead of using AWS KMS',
      ).conflicts(SIGNER_OPTIONS),
    )
    .addOption(
      new Option('--example <name>', 'copy an example with signed images, which works offline')
        .choices(EXAMPLES)
        .conflicts([
          'target',
          'images',
          'defaultDeny',
          'cluster',
          'endpoint',
          'region',
          'certificateArn',
          'package',
          'localKey',
          'registryLogin',
          ...SIGNER_OPTIONS,
        ]),
    )
    .addOption(formatOption())
    .addHelpText('after', HELP)
    .action(
      cli.action('init', (folder: string, options: InitOptions) =>
        options.example === undefined
          ? createProject(cli.io, folder, options)
          : copyExample(cli.io, folder, options.example, options.output),
      ),
    )
}

const HELP = `
If any of the files already exists, nothing is written. The next steps are saved to ${README_FILE},
or to ${STEPS_FILE} if the folder has a README. The project's secrets are added to .gitignore.
The first cluster's token is saved to tokens/NAME.token.

--images limits the policy to these globs, in which * also matches a slash. For ECR, Google's
registries, ACR and GHCR it adds the provider to the config, and a step for any login to save. A
registry that is not a public host is added to registries.allow. For any other private registry,
--registry-login adds a login to the config, and a step that saves its user name and password.

--default-deny needs --images. It adds ${DEFAULT_DENY_FILE}, which fails every image that no
other policy verifies and no exception exempts. Like the first policy, it starts with Audit.

If your images are signed already, name the signer, and no signing key is created. A signature by
--public-key passes with or without an entry in a transparency log. A keyless signature needs an
entry in Sigstore's public log. For GitHub Actions, the identity is
https://github.com/OWNER/REPOSITORY/.github/workflows/FILE@refs/heads/BRANCH, and the issuer is
https://token.actions.githubusercontent.com.

With --target, the project is ready to deploy and can live in an existing repository: the steps are
saved to ${STEPS_FILE}. Its package.json pins this Countersign: by the URL it was installed from,
or as a packed file.

  aws          Lambda and KMS keys. Uses Function URLs, or an HTTP API at --endpoint
  terraform    the same, with Terraform or OpenTofu
  cloudflare   a Worker and a local key pair. Uses workers.dev, or the host of --endpoint
  server       \`countersign serve\` at --endpoint, and a local key pair

Examples:
  $ countersign init
  $ countersign init admission --target terraform --images 'registry.example.com/shop/*'
  $ countersign init admission --target terraform --images 'registry.example.com/shop/*' \\
      --public-key cosign.pub --registry-login registry.example.com
  $ countersign init admission --images 'registry.example.com/shop/*' --default-deny
  $ countersign init --target aws --cluster prod-eu --region eu-west-1
  $ countersign init admission --target cloudflare --endpoint https://admission.example.com
  $ countersign init quick-start --example key
  $ countersign init /tmp/try --local-key
`
