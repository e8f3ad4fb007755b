import { CREATE_EMPTY_SIGNING_CONFIG, USE_EMPTY_SIGNING_CONFIG } from '#cli/common/output/cosign.ts'
import { quoteForShell } from '#cli/common/output/shell.ts'
import type { Attestor } from '#shared/signature/types.ts'

type CosignAttestor = Exclude<Attestor, { kind: 'notary' }>

/** The command that signs an image for this attestor. Words in capitals stand for the signer's files. */
export function formatSignCommand(image: string, attestor: Attestor): string {
  if (attestor.kind === 'notary') return `notation sign ${quoteForShell(image)}`
  const { source, annotations = {} } = attestor
  // An entry in the public log cannot be taken back, so none is made unless it is needed.
  const isUnlogged = needsNoService(attestor)
  const needsConfig = isUnlogged && !source?.tagPrefix
  const words = [
    ...listSignerFlags(attestor),
    ...Object.entries(annotations).flatMap((pair) => ['-a', pair.join('=')]),
    ...(source?.tagPrefix ? listPrefixFlags(source.tagPrefix, isUnlogged) : []),
  ]
  return [
    ...(needsConfig ? [CREATE_EMPTY_SIGNING_CONFIG, '&&'] : []),
    ...(source?.repository ? [`COSIGN_REPOSITORY=${quoteForShell(source.repository)}`] : []),
    'cosign sign',
    ...words.map(quoteForShell),
    ...(needsConfig ? [USE_EMPTY_SIGNING_CONFIG] : []),
    quoteForShell(image),
  ].join(' ')
}

/**
 * Only the tags of cosign's older layout have a prefix, and that layout takes no signing config.
 * cosign 3.1 deprecates all of these flags, but has no other way to write such a tag.
 */
function listPrefixFlags(prefix: string, isUnlogged: boolean): string[] {
  return [
    '--new-bundle-format=false',
    `--attachment-tag-prefix=${prefix}`,
    '--use-signing-config=false',
    ...(isUnlogged ? ['--tlog-upload=false'] : []),
  ]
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
