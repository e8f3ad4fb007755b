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

export const WEBHOOKS = z.strictObject({
  namespaceSelector: SELECTOR.exactOptional().describe(
    'Limits the webhooks to these namespaces. kube-system, kube-node-lease and namespaces labelled countersign.dev/break-glass are already excluded.',
  ),
  objectSelector: SELECTOR.exactOptional().describe(
    'Limits the webhooks to objects with these labels. Anyone who creates an object chooses its labels, and so can opt out.',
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
  caFile: file('endpoint-ca.pem')
    .exactOptional()
    .describe(
      'PEM file with the CAs of all hosts of the endpoint, relative to this one. Defaults to the public CAs.',
    ),
})
