import { textAt } from '#shared/json/fields.ts'
import { type JsonValue, stringifyJson } from '#shared/json.ts'
import { describeCentral } from '#shared/policy/compile/exception-advice.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { isPolicyKind } from '#shared/policy/document/kinds.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import { compareTexts, type WideException } from '#shared/policy/types.ts'
import { mayApply } from './kyverno/exception-flags.ts'
import { isLegacyException } from './kyverno/exception-notes.ts'
import type { writeValidating } from './kyverno/validate/write.ts'
import type { Origin } from './notes.ts'
import type { MigrationOptions } from './plan.ts'

/**
 * Returns the exceptions that may apply outside their namespace: of those that are
 * written, and of those in the input that the user is told to copy.
 */
export async function listWideExceptions(
  origins: readonly Origin[],
  written: Awaited<ReturnType<typeof writeValidating>>,
  options: MigrationOptions,
  load: LoadOptions,
): Promise<WideException[]> {
  const getKind = ({ object }: Origin) => textAt(object.value, 'kind') ?? ''
  const copied = origins.filter(
    (each) =>
      getKind(each) === 'PolicyException' &&
      !isLegacyException(each.object.value) &&
      mayApply(each, options),
  )
  const theirPolicies =
    copied.length > 0 ? origins.filter((each) => isPolicyKind(getKind(each))) : []
  const exempting = written.policies.filter(({ plan }) => plan.exemptions.length > 0)
  const texts = [
    ...[...exempting, ...written.exceptions].map(({ text }) => text),
    // The cast holds: the input has been read as JSON.
    ...[...theirPolicies, ...copied].map(({ object }) => stringifyJson(object.value as JsonValue)),
  ]
  const files = texts.map((text, at) => ({ name: `document ${at + 1}`, text }))
  const { wideExceptions = [] } = await loadPolicies(files, load)
  return wideExceptions.toSorted((a, b) => compareTexts(a.key, b.key))
}

/**
 * Says how a project loads them. What the central namespace does not cover is listed by name, because
 * its whole namespace would also let later exceptions reach further.
 */
export function describeWideExceptions(all: readonly WideException[]): string[] {
  if (all.length === 0) return []
  const [subject, object] =
    all.length === 1
      ? ['1 exception may apply outside its', 'it']
      : [`${all.length} exceptions may apply outside their`, 'them']
  const central = all.find((each) => each.central !== undefined)?.central
  const keys = all.filter((each) => each.central === undefined).map(({ key }) => key)
  const settings = [
    ...(central === undefined ? [] : [`central: "${central}"`]),
    ...(keys.length === 0 ? [] : [`clusterWide: [${keys.join(', ')}]`]),
  ]
  const effect = central === undefined ? '' : `. With central, ${describeCentral(central)}`
  return [
    `${subject} namespace, as in Kyverno. A project loads ${object} only if the config says so: add \`exceptions: { ${settings.join(', ')} }\`${effect}`,
  ]
}
