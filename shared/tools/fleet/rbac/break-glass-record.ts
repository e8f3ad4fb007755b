import { BREAK_GLASS_LABEL, BREAK_GLASS_RECORDERS } from '../../webhook/selectors.ts'

// This file has the specs of the admission policies that write break-glass into the API server's
// audit log. Users keep those logs, so the annotations are a stored format: see
// docs/reference/formats.md. They are apart from the policy that guards the label, because an error
// in an audit annotation denies the request unless the whole policy fails open.

const HAS_LABEL = { matchExpressions: [{ key: BREAK_GLASS_LABEL, operator: 'Exists' }] }

/** The requests that can change the label, with the API server's defaults written out. */
export const LABEL_WRITES = {
  matchPolicy: 'Equivalent',
  namespaceSelector: {},
  // This selects a request if the old or the new object has the label.
  objectSelector: HAS_LABEL,
  // A write to either subresource can change the labels too.
  resourceRules: [matchWrites(['namespaces', 'namespaces/finalize', 'namespaces/status'])],
}

/** The selector keeps the API server from evaluating anything for a Pod in another namespace. */
const POD_WRITES = {
  matchPolicy: 'Equivalent',
  namespaceSelector: HAS_LABEL,
  objectSelector: {},
  resourceRules: [matchWrites(['pods', 'pods/ephemeralcontainers'])],
}

function matchWrites(resources: string[]) {
  const operations = ['CREATE', 'UPDATE']
  return { apiGroups: [''], apiVersions: ['v1'], operations, resources, scope: '*' }
}

const getLabel = (object: string) => `${object}.metadata.?labels[?'${BREAK_GLASS_LABEL}']`

/** Each image has its container's name, because a second container pulls a tag anew. */
function listImages(pod: string): string {
  return [
    `${pod}.spec.containers.map(c, [c.name, c.image])`,
    `${pod}.spec.?initContainers.orValue([]).map(c, [c.name, c.image])`,
    `${pod}.spec.?ephemeralContainers.orValue([]).map(c, [c.name, c.image])`,
    `${pod}.spec.?volumes.orValue([]).filter(v, has(v.image)).map(v, [v.name, v.image.reference])`,
  ].join(' + ')
}

/** The API server leaves out an annotation whose value is empty. */
function createSpec(
  matchConstraints: object,
  variables: Record<string, string>,
  annotations: Record<string, string>,
) {
  return {
    failurePolicy: 'Ignore',
    matchConstraints,
    matchConditions: [{ name: 'no-dry-run', expression: '!request.dryRun' }],
    variables: Object.entries(variables).map(([name, expression]) => ({ name, expression })),
    auditAnnotations: Object.entries(annotations).map(([key, valueExpression]) => ({
      key,
      valueExpression,
    })),
  }
}

/** Each names its object, because the audit event of a creation lacks a generated name. */
export const RECORDER_SPECS = {
  [BREAK_GLASS_RECORDERS.label]: createSpec(
    LABEL_WRITES,
    {
      change: [
        `oldObject == null || !${getLabel('oldObject')}.hasValue() ? 'added'`,
        `!${getLabel('object')}.hasValue() ? 'removed'`,
        `${getLabel('object')}.value() != ${getLabel('oldObject')}.value() ? 'changed' : ''`,
      ].join(' : '),
    },
    {
      change: 'string(variables.change)',
      namespace: "variables.change == '' ? '' : string(object.metadata.name)",
    },
  ),
  [BREAK_GLASS_RECORDERS.pods]: createSpec(
    POD_WRITES,
    {
      images: listImages('object'),
      before: `oldObject == null ? [] : ${listImages('oldObject')}`,
    },
    {
      // A new Pod is named even if its images cannot be listed, so that the report can say so.
      pod: "oldObject == null || variables.images != variables.before ? string(object.metadata.name) : ''",
      images: "variables.images.filter(i, !(i in variables.before)).map(i, i[1]).join(' ')",
    },
  ),
}
