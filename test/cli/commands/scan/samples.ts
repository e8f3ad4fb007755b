/** Denies a ConfigMap that is not immutable, which has a certain fix. */
export const POLICY = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: { name: immutable }
spec:
  matchConstraints:
    resourceRules:
      - { apiGroups: [''], apiVersions: [v1], operations: ['*'], resources: [configmaps] }
  validations:
    - expression: object.immutable == true
      message: must be immutable
`

export function policyOf(expression: string): string {
  return POLICY.replace('object.immutable == true', JSON.stringify(expression))
}

export function good(name = 'app'): string {
  return `apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: ${name}\nimmutable: true # für immer\n`
}

export function bad(name = 'app'): string {
  return good(name).replace('true', 'false')
}

export const ENCODINGS: [name: string, encode: (text: string) => Buffer][] = [
  ['UTF-8', (text) => Buffer.from(text)],
  ['UTF-8 with a mark and CRLF', (text) => Buffer.from(`\uFEFF${text.replaceAll('\n', '\r\n')}`)],
  ['UTF-16LE', (text) => Buffer.from(`\uFEFF${text}`, 'utf16le')],
  ['UTF-16BE without a mark', (text) => Buffer.from(text, 'utf16le').swap16()],
]
