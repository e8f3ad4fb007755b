import { quoteForShell } from '#cli/common/output/shell.ts'
import type { Attestor } from '#shared/signature/types.ts'

type CosignAttestor = Exclude<Attestor, { kind: 'notary' }>

/** The command that signs an image for this attestor. Words in capitals stand for the signer's files. */
export function formatSignCommand(image: string, attestor: Attestor): string {
  if (attestor.kind === 'notary') return `notation sign ${quoteForShell(image)}`
  const { source, annotations = {} } = attestor
  const isUnlogged = needsNoService(attestor)
  const words = [
    ...listSignerFlags(attestor),
    ...Object.entries(annotations).flatMap((pair) => ['-a', pair.join('=')]),
    // Only the tags of cosign's older layout have a prefix.
    ...(source?.tagPrefix
      ? ['--new-bundle-format=false', `--attachment-tag-prefix=${source.tagPrefix}`]
      : []),
    // cosign 3 refuses its default signing config for that layout.
    ...(isUnlogged || source?.tagPrefix ? ['--use-signing-config=false'] : []),
    // An entry in the public log cannot be taken back, so none is made unless it is needed. cosign 3
    // deprecates this flag, but cosign 2 takes `--signing-config` only for the newer layout.
    ...(isUnlogged ? ['--tlog-upload=false'] : []),
    image,
  ]
  const variable = source?.repository && `COSIGN_REPOSITORY=${quoteForShell(source.repository)} `
  return `${variable ?? ''}cosign sign ${words.map(quoteForShell).join(' ')}`
}

function listSignerFlags(attestor: CosignAttestor): string[] {
  switch (attestor.kind) {
    case 'cosign-keyless':
      return []
    case 'cosign-key':
      return ['--key', 'kms' in attestor.key ? attestor.key.kms : 'KEY']
    case 'cosign-certificate':
      return ['--key', 'KEY', '--certificate', 'CERTIFICATE', '--certificate-chain', 'CHAIN']
  }
}

function needsNoService({ kind, trust }: CosignAttestor): boolean {
  return kind !== 'cosign-keyless' && (trust === undefined || trust.ignoreTlog === true)
}
