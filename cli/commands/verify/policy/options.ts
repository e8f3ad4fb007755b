import { type Command, Option } from 'commander'
import { badInput } from '#cli/common/errors.ts'
import { checkGlob } from '#cli/common/image-glob.ts'
import { outputFileOption } from '#cli/common/output/file.ts'
import { refuseExistingFile } from '#cli/common/output/new-file.ts'
import { quoteForShell } from '#cli/common/output/shell.ts'
import { hasSignerFlags, type SignerOptions } from '../signer-options.ts'

export interface PrintOptions extends SignerOptions {
  printPolicy?: true
  addTo?: string
  requireBoth?: true
  images?: string[]
  outputFile?: string
}

/** The command with these options added. */
export function withPrintOptions(command: Command): Command {
  return command
    .addOption(
      new Option(
        '--print-policy',
        'if the image verifies, print a policy that trusts this signer',
      ).conflicts(['policies', 'attestor', 'any']),
    )
    .addOption(
      new Option(
        '--add-to <file>',
        'if the image verifies, add this signer or --images to the printed policy in the file',
      ).conflicts(['policies', 'attestor', 'any', 'outputFile']),
    )
    .option('--require-both', "write the policy even if another signer's policy matches the image")
    .option(
      '--images <glob...>',
      "the images that the policy covers (default: the image's repository)",
    )
    .addOption(outputFileOption())
}

/** Throws `CommandError` for what is wrong before any registry is asked. `format` is that of `--output`, if given. */
export function checkPrintOptions(options: PrintOptions, format: string | undefined): void {
  const { printPolicy, addTo, images, outputFile, key } = options
  if (!printPolicy && addTo === undefined) {
    if (options.requireBoth) throw badInput('--require-both needs --print-policy')
    if (images !== undefined) throw badInput('--images needs --print-policy or --add-to')
    if (outputFile !== undefined)
      throw badInput('--output-file needs --print-policy; to save the report, redirect it with >')
    return
  }
  const flag = addTo === undefined ? '--print-policy' : '--add-to'
  if (!hasSignerFlags(options) && (addTo === undefined || images === undefined)) {
    throw badInput(
      `${flag} needs ${addTo === undefined ? '' : '--images, or '}a signer: --key, --certificate-identity, --certificate or --notary-root`,
    )
  }
  if (format === 'json')
    throw badInput(`${flag} ${addTo === undefined ? 'prints' : 'writes'} YAML: leave out -o json`)
  if (key !== undefined && /^(?!https?:)[a-z0-9]+:\/\//i.test(key)) {
    throw badInput(
      `the policy has to hold the key itself. Run \`cosign public-key --key ${quoteForShell(key)} > vendor.pub\`, and use --key vendor.pub`,
    )
  }
  for (const glob of images ?? []) {
    const mistake = /^[*/:]+$/.test(glob)
      ? "every image would need this signer: name the vendor's repositories"
      : checkGlob(glob)
    if (mistake !== undefined) throw badInput(`--images ${JSON.stringify(glob)}: ${mistake}`)
  }
  refuseExistingFile(outputFile)
}
