import { isRecord } from '../../json.ts'
import { AUTOGEN_TEMPLATES, type AutogenVariant } from './autogen.ts'

const POD_FIELDS = /(object|oldObject)\.(spec|metadata)(?!\.namespace(?!\w))/g

/**
 * The variant of a ValidatingPolicy. Kyverno replaces `object.spec` and `object.metadata` as text in
 * the whole spec, messages included, and leaves other spellings such as `object.?spec` alone.
 * Policies in use rely on both, so the syntax tree is not used here.
 */
export function replaceAsText(written: unknown, variant: AutogenVariant): AutogenVariant {
  if (variant.config === 'extract' || !isRecord(written)) return variant
  const template = AUTOGEN_TEMPLATES[variant.config].join('.')
  const text = JSON.stringify(written).replace(POD_FIELDS, `$1.${template}.$2`)
  const { matchConstraints } = variant.spec
  return { ...variant, spec: { ...JSON.parse(text), matchConstraints } }
}
