import picocolors from 'picocolors'
import { addPlainHttpHint } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { USE_EMPTY_SIGNING_CONFIG } from '#cli/common/output/cosign.ts'
import { escapePlain } from '#cli/common/output/terminal.ts'
import type { AdmissionError } from '#shared/errors.ts'
import { counted } from '#shared/numbers.ts'
import { PLATFORMS_ANNOTATION } from '#shared/policy/platforms.ts'
import type { AttestorReport, ImageReport, IndexReport, Status } from './report.ts'

/** The report for people. Its first and its last line have the verdict. */
export function formatReport(io: Io, report: ImageReport, error?: AdmissionError): string {
  const { bold, dim } = io.colors
  const {
    image,
    digest,
    verdict,
    reason = '',
    attestors,
    attestations = [],
    validations = [],
  } = report
  const parts = [
    ...[...attestors, ...attestations].map((each) => formatAttestor(io, each)),
    ...validations.map(({ policy, status, detail }) => [
      `${formatStatus(io, status)}  ${bold(policy)}  ${dim('validations')}`,
      ...(status === 'verified' ? [] : [`  ${detail}`]),
    ]),
  ]
  // Each part has its own reason.
  const because = parts.length === 0 ? `: ${error ? advise(reason, error) : reason}` : ''
  const head = [
    `${formatStatus(io, verdict)}: ${bold(image)}`,
    ...(digest === undefined ? [] : [dim(digest)]),
  ]
  const caveats = report.logChecked === false ? [['No transparency log was checked.']] : []
  return `${[head, ...parts, ...caveats, [`${formatStatus(io, verdict)}${because}`]].map((lines) => lines.join('\n')).join('\n\n')}\n`
}

/** Prints the report where standard output is for something else. */
export function printOnStderr(io: Io, report: ImageReport, error?: AdmissionError): void {
  const plain = { ...io, colors: picocolors.createColors(false) }
  io.err(escapePlain(formatReport(plain, report, error)))
}

function advise(reason: string, error: AdmissionError): string {
  if (error.code !== 'REGISTRY_UNAUTHORIZED') return addPlainHttpHint(reason, error)
  return error.reason === 'no-credential'
    ? `${reason}. Check the image name, then run \`docker login\` or see docs/guides/private-registries.md`
    : `${reason}. Check the image name and the login. \`docker login\` helps only if the config has no login for this registry: see docs/guides/private-registries.md#which-login-a-command-uses`
}

function formatStatus({ colors }: Io, status: Status): string {
  if (status === 'inconclusive') return colors.yellow('could not tell')
  return status === 'verified' ? colors.green(status) : colors.red(status)
}

function formatAttestor(io: Io, report: AttestorReport): string[] {
  const { bold, dim, green, red } = io.colors
  const { attestor, policy, attestation, type, key, status, detail, newest, signatures } = report
  const name = policy === undefined ? attestor : `${policy}/${attestor}`
  const what =
    attestation === undefined ? '' : `  attestation ${bold(attestation)} ${dim(`(${type})`)}`
  // The reason for each signature is listed below, so the summary omits it.
  const checked = `no valid ${attestation === undefined ? 'signature' : 'attestation'} (${signatures.length} checked)`
  // If some platforms of an index have verified, the detail names one that has not.
  const areAllBad = signatures.length > 0 && !signatures.some(({ verified }) => verified)
  const summary = status === 'rejected' && areAllBad ? checked : detail
  const aside = report.decides === false ? dim('  (does not affect the result)') : ''
  const lines = [
    `${formatStatus(io, status)}  ${bold(name)}  ${dim(key)}${what}${aside}`,
    `  ${summary}`,
  ]
  const mark = (isRight: boolean) => (isRight ? green('✓') : red('✗'))
  for (const { source, location, verified, detail: said, checks = [] } of signatures) {
    lines.push(
      `  ${mark(verified)} ${source.padEnd(8)} ${location}${location === newest ? '  (the newest)' : ''}`,
    )
    for (const { check, passed, detail: found } of checks) {
      lines.push(`      ${mark(passed)} ${check.padEnd(11)} ${found}`)
    }
    if (checks.length === 0) lines.push(`      ${said}`)
  }
  return report.index === undefined
    ? lines
    : [...lines, '', ...formatIndex(io, report, report.index)]
}

function formatIndex(
  { colors }: Io,
  { policy, attestation }: AttestorReport,
  { images, omitted = 0, command }: IndexReport,
): string[] {
  const verb = attestation === undefined ? 'signed' : 'attested'
  const words = { verified: verb, rejected: `not ${verb}`, inconclusive: 'could not tell' }
  const change =
    policy === undefined
      ? 'add --print-policy, which prints such a policy'
      : `give policy ${policy} the annotation "${PLATFORMS_ANNOTATION}: each"`
  const total = images.length + omitted
  const signed = images.filter(({ status }) => status === 'verified').length
  const which =
    signed < total ? `${signed} of the ${total} images` : total > 1 ? 'all images' : 'the image'
  const width = Math.max(...images.map(({ status }) => words[status].length))
  return [
    `  This is an image index. The attestor has ${verb} ${which} in it, but not the index itself:`,
    ...images.map(({ status, digest, platform }) =>
      `    ${words[status].padEnd(width)}  ${colors.dim(digest)}  ${platform ?? ''}`.trimEnd(),
    ),
    ...(omitted > 0 ? [`    ${counted(omitted, 'further image')} not checked`] : []),
    ...(command === undefined ? [] : adviseSigning(command, signed < total)),
    ...(signed < images.length
      ? []
      : [`  To verify each platform in place of the index, ${change}.`]),
  ]
}

function adviseSigning(command: string, hasOthers: boolean): string[] {
  const warning =
    '  A signature of the index admits every image in it, so first make sure that you trust the others.'
  return [
    ...(hasOthers ? [warning] : []),
    '  Only the signature of the index counts. Sign the index in the same way as those images, for example:',
    `    ${command}`,
    ...(command.includes(USE_EMPTY_SIGNING_CONFIG)
      ? ['  With cosign 2, pass --tlog-upload=false in place of the signing config.']
      : []),
  ]
}
