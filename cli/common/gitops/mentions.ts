import { readFileSync } from 'node:fs'
import { decodeText } from '#cli/files/encoding.ts'
import { statIfThere } from '#cli/files/paths.ts'
import { MAX_EXPORT_BYTES } from '#shared/limits/inputs.ts'

const API_VERSION = String.raw`(?:^|[{,])[ \t-]*["']?apiVersion["']?: *["']?(?:(?:policies\.)?kyverno\.io|policy\.sigstore\.dev)/`

/** Matches a file that has a policy or an exception of the kinds that are migrated or reported. */
export const HAS_POLICY = new RegExp(API_VERSION, 'm')

/** Also matches what patches or installs one. Templates and patches cannot be parsed as objects. */
export const NAMES_POLICY = new RegExp(
  String.raw`${API_VERSION}|kind["']?: *["']?Cluster(?:Image)?Policy\b|kyverno[-/]policies|config-policy-controller`,
  'm',
)

/** The text of a regular file, or an empty one. Whoever needs the file reports why it is unreadable. */
export function readTextOrEmpty(file: string): string {
  const stats = statIfThere(file)
  if (!stats?.isFile() || stats.size > MAX_EXPORT_BYTES) return ''
  try {
    return decodeText(readFileSync(file))
  } catch {
    return ''
  }
}
