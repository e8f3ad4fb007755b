import { dns1035Label, labelValue, qualifiedName } from '../../../../cel/library/named-formats.ts'

export {
  dns1123Label as dnsLabelErrors,
  dns1123Subdomain as dnsSubdomainErrors,
} from '../../../../cel/library/named-formats.ts'

/** What is wrong with a label key, or any other `prefix/name`. */
export function qualifiedNameErrors(text: string): string[] {
  return qualifiedName(text).map(inOlderWords)
}

export function labelValueErrors(text: string): string[] {
  return labelValue(text).map(inOlderWords)
}

export function kindErrors(kind: string): string[] {
  const errors = dns1035Label(kind.toLowerCase()).join(',')
  return errors ? [`may have mixed case, but should otherwise match: ${errors}`] : []
}

/** CEL's formats have the wording of a later Kubernetes than the built-in types. */
function inOlderWords(message: string): string {
  return message.replace('a valid label key', 'a qualified name').replace(/bytes$/, 'characters')
}
