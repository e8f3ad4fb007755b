import * as z from 'zod'
import { ENDPOINT } from './endpoint.ts'
import { file, text } from './values.ts'

const LABEL_KEY = text(/^[A-Za-z0-9]([A-Za-z0-9._/-]*[A-Za-z0-9])?$/, 'expected the key of a label')
const LABEL_VALUE = text(
  /^([A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?)?$/,
  'expected the value of a label',
)

const REQUIREMENT = z.strictObject({
  key: LABEL_KEY.describe('Key of the label.'),
  operator: z.enum(['In', 'NotIn', 'Exists', 'DoesNotExist']).describe('How the label is tested.'),
  values: z.array(LABEL_VALUE).min(1).exactOptional().describe('For In and NotIn.'),
})

const SELECTOR = z.strictObject({
  matchExpressions: z
    .array(REQUIREMENT)
    .min(1)
    .describe(
      'Label requirements, as in Kubernetes. Use In with one value in place of matchLabels.',
    ),
})

const SERVICE_FORM = 'expected namespace/name, namespace/name:port or false'

export const WEBHOOKS = z.strictObject({
  flavour: z
    .enum(['url', 'static'])
    .exactOptional()
    .describe(
      'With static, the API server loads the webhooks from files: `countersign webhooks` writes those, and `countersign sync` applies nothing. Defaults to url, for webhooks that the cluster stores.',
    ),
  namespaceSelector: SELECTOR.exactOptional().describe(
    'Limits the webhooks to these namespaces. kube-system, kube-node-lease and namespaces labelled countersign.dev/break-glass are already excluded.',
  ),
  objectSelector: SELECTOR.exactOptional().describe(
    'Limits the webhooks to objects with these labels. Anyone who creates an object chooses its labels, and so can opt out. It does not apply to requests without labels, such as exec or scale.',
  ),
  excludeBootstrap: z
    .boolean()
    .exactOptional()
    .describe(
      'Exclude Nodes and certificate signing requests from webhooks that fail closed, whatever the policies match.',
    ),
  endpoint: ENDPOINT.exactOptional().describe(
    'Overrides endpoint for this cluster, for example with the domain that requires client certificates.',
  ),
  caFile: z
    .union([file('endpoint-ca.pem'), z.literal(false)], 'expected the name of a file, or false')
    .exactOptional()
    .describe(
      'PEM file with the CAs of all hosts of the endpoint, relative to this one. Defaults to the public CAs, as does false.',
    ),
  baseName: text(
    /^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$/,
    'expected a DNS name such as countersign.dev',
  )
    .exactOptional()
    .describe(
      'Suffix of the generated names, as --base-name. Defaults to countersign.dev; kyverno.svc gives the names that Kyverno uses.',
    ),
  service: z
    .union(
      [text(/^[a-z0-9-]+\/[a-z0-9-]+(:[0-9]{1,5})?$/, SERVICE_FORM), z.literal(false)],
      SERVICE_FORM,
    )
    .exactOptional()
    .describe(
      'Reach the endpoint through this Service, namespace/name or namespace/name:port, as --service. Defaults to its URL, as does false.',
    ),
  forceIgnore: z
    .boolean()
    .exactOptional()
    .describe('Fail open everywhere, whatever the policies say, as --force-ignore.'),
  companion: z
    .boolean()
    .exactOptional()
    .describe('Add native admission policies for the two annotations, as --companion.'),
  safeSelectors: z
    .boolean()
    .exactOptional()
    .describe(
      'Exclude kube-system, kube-node-lease and break-glass namespaces. Defaults to true; false is --no-safe-selectors.',
    ),
})
