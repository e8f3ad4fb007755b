import { describe, expect, test } from 'vitest'
import { validateConfiguration } from '#shared/tools/apiserver/configuration/validate.ts'
import { fieldErrorText } from '#shared/tools/apiserver/status.ts'

const RULE = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }
const WEBHOOK = {
  name: 'a.example.com',
  clientConfig: { url: 'https://a.example.com' },
  sideEffects: 'None',
  admissionReviewVersions: ['v1'],
}
const matchConstraints = { resourceRules: [RULE] }
const SPECS = {
  ValidatingAdmissionPolicy: { matchConstraints, validations: [{ expression: 'true' }] },
  MutatingAdmissionPolicy: {
    matchConstraints,
    reinvocationPolicy: 'Never',
    mutations: [
      { patchType: 'ApplyConfiguration', applyConfiguration: { expression: 'Object{}' } },
    ],
  },
  ValidatingAdmissionPolicyBinding: { policyName: 'p', validationActions: ['Deny', 'Audit'] },
  MutatingAdmissionPolicyBinding: { policyName: 'p' },
}

/** Without `prefix`, and without the long explanations of what a name consists of. */
function errorsOf(kind: string, fields: object, prefix = ''): string[] {
  const object = { apiVersion: 'admissionregistration.k8s.io/v1', kind, ...fields }
  return validateConfiguration(object, 34).map((error) =>
    fieldErrorText(error)
      .replace(prefix, '')
      .replace(/ must consist of .*/, '…'),
  )
}

const ofWebhook = (changes: object, prefix = '') =>
  errorsOf(
    'MutatingWebhookConfiguration',
    { webhooks: [{ ...WEBHOOK, ...changes }] },
    `webhooks[0].${prefix}`,
  )
const ofSpec = (kind: keyof typeof SPECS, changes: object) =>
  errorsOf(kind, { spec: { ...SPECS[kind], ...changes } }, 'spec.')
const paths = (errors: string[]) => errors.map((text) => text.split(':')[0]).join(' ')

type Row = [object, ...string[]]

test('a kind of another group is not checked, whatever its name', () => {
  expect(errorsOf('ValidatingAdmissionPolicy', { apiVersion: 'example.com/v1' })).toEqual([])
})

describe('the errors of a webhook', () => {
  test.each<Row>([
    [{ timeoutSeconds: 30, admissionReviewVersions: ['v9', 'v1beta1'] }],
    [{ name: '' }, 'name: Required value'],
    [{ name: 'a_b' }, 'name: Invalid value: "a_b": a lowercase RFC 1123 subdomain…'],
    [
      { failurePolicy: '' },
      'failurePolicy: Unsupported value: "": supported values: "Fail", "Ignore"',
    ],
    [
      { admissionReviewVersions: [] },
      'admissionReviewVersions: Required value: must specify one of v1, v1beta1',
    ],
  ])('with %j', (changes, ...expected) => {
    expect(ofWebhook(changes)).toEqual(expected)
  })

  test.each<Row>([
    [{ url: 'https://a', caBundle: 'AAAA' }],
    [
      { url: 'https://u:p@a/?q=1#f' },
      'url: Invalid value: "u:p": user information is not permitted in the URL',
      'url: Invalid value: "f": fragments are not permitted in the URL',
      'url: Invalid value: "q=1": query parameters are not permitted in the URL',
    ],
    [
      { url: 'https://a:b' },
      'url: Required value: url must be a valid URL: parse "https://a:b": invalid port ":b" after host; desired format: https://host[/path]',
    ],
    [
      { service: { namespace: 'a', port: 65_536, path: 'v/hook' } },
      'service.namespace: Required value',
      'service.port: Invalid value: 65536: port is not valid: must be between 1 and 65535, inclusive',
      `service.path: Invalid value: "v/hook": must start with a '/'`,
      'service.path: Invalid value: "v/hook": segment[0] may not be empty',
    ],
  ])('with the clientConfig %j', (clientConfig, ...expected) => {
    expect(ofWebhook({ clientConfig }, 'clientConfig.')).toEqual(expected)
  })

  test.each<Row>([
    [{ resources: ['jobs', '*', 'jobs/status', 'jobs/*'] }],
    [
      { resources: ['*', 'jobs'] },
      `resources: Invalid value: ["*","jobs"]: if '*' is present, must not specify other resources without subresources`,
    ],
    [
      { resources: ['jobs', '*/*'] },
      `resources: Invalid value: ["jobs","*/*"]: if '*/*' is present, must not specify other resources`,
    ],
    [
      { resources: ['*/status', 'jobs/*', 'jobs/status', ''] },
      `resources[2]: Invalid value: "jobs/status": if 'jobs/*' is present, must not specify jobs/status`,
      `resources[2]: Invalid value: "jobs/status": if '*/status' is present, must not specify jobs/status`,
      'resources[3]: Required value',
    ],
    [
      { operations: ['GET'], apiGroups: [], apiVersions: ['', '*'] },
      'operations[0]: Unsupported value: "GET": supported values: "*", "CONNECT", "CREATE", "DELETE", "UPDATE"',
      'apiGroups: Required value',
      `apiVersions: Invalid value: ["","*"]: if '*' is present, must not specify other API versions`,
      'apiVersions[0]: Required value',
    ],
  ])('with the rule %j', (changes, ...expected) => {
    expect(ofWebhook({ rules: [{ ...RULE, ...changes }] }, 'rules[0].')).toEqual(expected)
  })

  test("come in the API server's order", () => {
    const selector = { matchLabels: { a: '!' } }
    const errors = ofWebhook({
      admissionReviewVersions: [],
      clientConfig: {},
      failurePolicy: 'x',
      matchConditions: [{ expression: 'true' }],
      matchPolicy: 'x',
      name: 'x',
      namespaceSelector: selector,
      objectSelector: selector,
      reinvocationPolicy: 'x',
      rules: [{ ...RULE, scope: 'x' }],
      sideEffects: 'x',
      timeoutSeconds: 0,
    })
    expect(paths(errors)).toBe(
      'name rules[0].scope failurePolicy matchPolicy sideEffects timeoutSeconds namespaceSelector.matchLabels objectSelector.matchLabels reinvocationPolicy clientConfig matchConditions[0].name admissionReviewVersions',
    )
  })
})

describe.each(['ValidatingAdmissionPolicy', 'MutatingAdmissionPolicy'] as const)(
  'the errors of a %s',
  (kind) => {
    const param = (apiVersion: string, name = 'Limits') => ({
      paramKind: { apiVersion, kind: name },
    })
    test.each<Row>([
      [param('example.com/v1')],
      [param('', ''), 'paramKind.apiVersion: Required value', 'paramKind.kind: Required value'],
      [
        param('a/b/c'),
        'paramKind.apiVersion: Invalid value: "a/b/c": unexpected GroupVersion string: a/b/c',
      ],
      [param('a/'), 'paramKind.apiVersion: Invalid value: "a/": version must be specified'],
      [
        param('A/1', 'A.b'),
        'paramKind.apiVersion: Invalid value: "A": a lowercase RFC 1123 subdomain…',
        'paramKind.apiVersion: Invalid value: "1": a DNS-1035 label…',
        'paramKind.kind: Invalid value: "A.b": may have mixed case, but should otherwise match: a DNS-1035 label…',
      ],
      [
        { matchConditions: [{ expression: 'true' }], matchConstraints: null, failurePolicy: 'x' },
        'failurePolicy: Unsupported value: "x": supported values: "Fail", "Ignore"',
        'matchConstraints: Required value',
        'matchConditions[0].name: Required value',
      ],
      [
        {
          matchConstraints: {
            excludeResourceRules: [{ ...RULE, resourceNames: ['..', 'b', 'b'] }],
          },
        },
        `matchConstraints.excludeResourceRules[0].resourceNames[0]: Invalid value: "..": may not be '..'`,
        'matchConstraints.excludeResourceRules[0].resourceNames[2]: Duplicate value: "b"',
        'matchConstraints.resourceRules: Required value',
      ],
    ])('with %j', (changes, ...expected) => {
      expect(ofSpec(kind, changes)).toEqual(expected)
    })
  },
)

describe.each(['ValidatingAdmissionPolicyBinding', 'MutatingAdmissionPolicyBinding'] as const)(
  'the errors of a %s',
  (kind) => {
    test.each<Row>([
      [{ paramRef: { selector: {}, parameterNotFoundAction: 'Allow' }, matchResources: {} }],
      [
        { policyName: '', paramRef: {}, matchResources: { matchPolicy: 'x' } },
        'policyName: Required value',
        'paramRef: Required value: one of name or selector must be specified',
        'paramRef.parameterNotFoundAction: Required value',
        'matchResources.matchPolicy: Unsupported value: "x": supported values: "Equivalent", "Exact"',
      ],
      [
        { paramRef: { name: 'a/b', selector: {}, parameterNotFoundAction: 'x' } },
        `paramRef.name: Invalid value: "a/b": may not contain '/'`,
        'paramRef.name: Forbidden: name and selector are mutually exclusive',
        'paramRef.selector: Forbidden: name and selector are mutually exclusive',
        'paramRef.parameterNotFoundAction: Unsupported value: "x": supported values: "Deny", "Allow"',
      ],
    ])('with %j', (changes, ...expected) => {
      expect(ofSpec(kind, changes)).toEqual(expected)
    })
  },
)

const ON_DELETE = { resourceRules: [{ ...RULE, operations: ['DELETE'] }] }

test.each<[keyof typeof SPECS, object, string]>([
  [
    'MutatingAdmissionPolicy',
    { matchConstraints: ON_DELETE },
    'matchConstraints.resourceRules.operations',
  ],
  [
    'MutatingAdmissionPolicyBinding',
    { matchResources: ON_DELETE },
    'matchResources.resourceRules.operations',
  ],
  [
    'MutatingAdmissionPolicy',
    { reinvocationPolicy: '', mutations: [] },
    'mutations reinvocationPolicy',
  ],
  ['ValidatingAdmissionPolicyBinding', { validationActions: [] }, 'validationActions'],
  [
    'ValidatingAdmissionPolicyBinding',
    { validationActions: ['Warn', 'Log', 'Warn', 'Deny'] },
    'validationActions[1] validationActions[2] validationActions',
  ],
])('a %s with %j is refused for %s', (kind, changes, expected) => {
  expect(paths(ofSpec(kind, changes))).toBe(expected)
})
