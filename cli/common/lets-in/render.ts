import type { Io } from '#cli/common/io.ts'
import type { LetsIn } from '#shared/tools/fleet/audit/lets-in.ts'
import { Printer, type Style } from '#shared/tools/reports/terminal/printer.ts'

export interface Line {
  label: 'lets in' | 'unclassified' | 'not compared'
  text: string
  isUnlimited: boolean
}

export function getHeading({ isNothingNew, changes }: LetsIn): string {
  if (isNothingNew) return 'Lets in nothing new'
  const isKnown = changes.some(({ type }) => type === 'loosening')
  return isKnown ? 'What this change lets in' : 'Cannot tell what this change lets in'
}

/** The lines under the heading. Every format has them all, since a reviewer relies on that. */
export function listLines({ changes, notCompared }: LetsIn): Line[] {
  return [
    ...changes.map(({ type, message, clusters, isUnlimited = false }): Line => {
      const where =
        clusters && `${clusters.length > 1 ? 'clusters' : 'cluster'} ${clusters.join(', ')}: `
      const label = type === 'loosening' ? 'lets in' : type
      return { label, text: (where ?? '') + message, isUnlimited }
    }),
    ...notCompared.map((text): Line => ({ label: 'not compared', text, isUnlimited: false })),
  ]
}

const STYLES: Readonly<Record<Line['label'], Style>> = {
  'lets in': 'yellow',
  unclassified: 'magenta',
  'not compared': 'magenta',
}

/** The text with which a what-if and a deployment start. */
export function renderLetsIn(letsIn: LetsIn, io: Pick<Io, 'colors' | 'columns'>): string {
  const { colors, columns } = io
  const out = new Printer({ hasColor: colors.isColorSupported, columns, isVerbose: true })
  out.heading(getHeading(letsIn))
  for (const { label, text, isUnlimited } of listLines(letsIn))
    out.line('  ', [STYLES[label], label], '  ', isUnlimited ? ['red', text] : text)
  return out.toString()
}
