import {
  dns1035Label,
  dns1123Label,
  type LabelWords,
  labelValue,
  qualifiedName,
} from '../../../../cel/library/named-formats.ts'

export {
  dns1123Label as dnsLabelErrors,
  dns1123Subdomain as dnsSubdomainErrors,
} from '../../../../cel/library/named-formats.ts'

/** CEL's formats have the wording of a later Kubernetes than the built-in types. */
const OLDER_WORDS: LabelWords = { key: 'a qualified name', unit: 'characters' }

/** What is wrong with a label key, or any other `prefix/name`. */
export function qualifiedNameErrors(text: string): string[] {
  return qualifiedName(text, OLDER_WORDS)
}

export function labelValueErrors(text: string): string[] {
  return labelValue(text, OLDER_WORDS)
}

export function kindErrors(kind: string): string[] {
  const errors = dns1035Label(kind.toLowerCase()).join(',')
  return errors ? [`may have mixed case, but should otherwise match: ${errors}`] : []
}

/** The feature gate RelaxedServiceNameValidation is on from this version. */
const RELAXED_SERVICE_NAMES_SINCE = 36

export function getServiceNameRule(minor: number): (name: string) => string[] {
  return minor >= RELAXED_SERVICE_NAMES_SINCE ? dns1123Label : dns1035Label
}
