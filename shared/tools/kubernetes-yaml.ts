import { Document, isMap, isSeq, visit } from 'yaml'
import { withoutCommands } from '#shared/ci-commands.ts'
import { escapeCharacter } from '#shared/text.ts'
import { DOLLAR_CODE, FLUX_DOLLAR } from './substitution.ts'

/**
 * Characters that Kubernetes' YAML parser rejects or reads as line breaks, even inside quotes, and
 * bidirectional overrides. Lower control characters are already escaped by the `yaml` package.
 */
const UNPRINTABLE = /[\u007f-\u009f\u2028\u2029\u202a-\u202e\u2066-\u2069\ufeff\ufffe\uffff]/g

/**
 * Serialises a value as YAML that Kubernetes reads back unchanged. Its parser follows YAML 1.1,
 * where `no` and `y` are booleans, and also reads `0o17` and `1e_3` as numbers. Strings that it
 * would misread are quoted.
 */
export function kubernetesYaml(value: unknown): string {
  return toYaml(value, {})
}

/** As `kubernetesYaml`, with every string on one line, so that none can pass for lines of a report. */
export function oneLineYaml(value: unknown): string {
  return toYaml(value, { escapesBreaks: true })
}

/**
 * As `oneLineYaml`, for a list whose items vary its first. Each of them takes one line, with an alias
 * for every object that it shares. The names of the anchors begin with `name`.
 */
export function variantsYaml(items: readonly object[], name: string): string {
  return toYaml(items, { escapesBreaks: true, anchorPrefix: `${name}-` })
}

/** As `kubernetesYaml`, for the text of a ConfigMap in which Flux may substitute variables. */
export function yamlWithoutVariables(value: unknown): string {
  return toYaml(value, { quoted: FLUX_DOLLAR }).replaceAll(FLUX_DOLLAR, DOLLAR_CODE)
}

interface Style {
  escapesBreaks?: boolean
  quoted?: RegExp
  anchorPrefix?: string
}

function toYaml(
  value: unknown,
  { escapesBreaks = false, quoted, anchorPrefix = '' }: Style,
): string {
  const aliasDuplicateObjects = anchorPrefix !== ''
  const document = new Document(value, { version: '1.1', aliasDuplicateObjects, anchorPrefix })
  if (aliasDuplicateObjects && isSeq(document.contents))
    for (const item of document.contents.items.slice(1)) if (isMap(item)) item.flow = true
  visit(document, {
    Scalar: (_, node) => {
      if (typeof node.value !== 'string') return
      const hasBreak = escapesBreaks && node.value.includes('\n')
      const isQuoted = quoted !== undefined && node.value.search(quoted) >= 0
      if (hasBreak || isQuoted || isMisread(node.value)) node.type = 'QUOTE_DOUBLE'
    },
  })
  const text = document.toString({ lineWidth: 0, doubleQuotedAsJSON: escapesBreaks })
  return withoutCommands(text.replaceAll(UNPRINTABLE, escapeCharacter))
}

function isMisread(text: string): boolean {
  // The parser strips underscores before it tries to read a number.
  const plain = text.replaceAll('_', '')
  return (
    text.search(UNPRINTABLE) >= 0 ||
    // Only double quotes can hold the escapes that keep a CI runner from obeying the text.
    withoutCommands(text) !== text ||
    // A block scalar takes its indentation from its first line, which therefore must not be blank
    // or start with a tab.
    (/^\s/.test(text) && text.includes('\n')) ||
    /^([-+]?0[bBoOxX][0-9a-fA-F]+|0b[-+][01]+)$/.test(plain) ||
    /^[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?$/.test(plain)
  )
}
