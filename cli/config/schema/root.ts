import * as z from 'zod'
import { CLUSTER, PIN } from './cluster.ts'
import { CONTACT } from './contact.ts'
import { ENDPOINT } from './endpoint.ts'
import { EVENTS } from './events.ts'
import { KMS } from './kms.ts'
import { OUTCOMES } from './outcomes.ts'
import { POLICY_BUNDLE } from './policy-bundle.ts'
import { REGISTRIES } from './registries.ts'
import { RETIRED_KEYS } from './retired.ts'
import { SECRETS } from './secrets.ts'
import { REVOCATION, TRUST } from './signatures.ts'
import { checkFields, HOST, type Issue, integer, listBy, set, text } from './values.ts'

const NAMESPACE = text(
  /^(\*|[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)$/,
  'expected the name of a namespace, or *',
)

const WIDE_EXCEPTION = text(
  /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\/[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?)?$/,
  'expected namespace/name of a policy exception, or the name of a namespace',
)

const EXCEPTIONS = z.strictObject({
  namespaces: set(NAMESPACE)
    .exactOptional()
    .describe(
      'Namespaces that may have exceptions; `*` or absent means all. Exceptions elsewhere are skipped with a warning.',
    ),
  central: text(/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/, 'expected the name of a namespace')
    .exactOptional()
    .describe(
      'The namespace that holds exceptions for other namespaces. An exception in it needs a match condition that limits it to named namespaces, and applies only in those.',
    ),
  clusterWide: set(WIDE_EXCEPTION)
    .exactOptional()
    .describe(
      'Exceptions that may apply outside their own namespace, as namespace/name, or as a namespace for all exceptions in it. Any other exception to a cluster-wide policy needs a match condition that limits it to its own namespace, or to named namespaces if it is in the central one.',
    ),
  crossNamespace: z
    .boolean()
    .exactOptional()
    .describe('Let an exception apply to namespaced policies of other namespaces, as in Kyverno.'),
  maxDays: integer(1, 3650)
    .exactOptional()
    .describe(
      '`lint`, `build`, `deploy` and `bundle` refuse an exception that has no `expiresAt`, or that expires more than this many days from now. By default there is no limit.',
    ),
})

/** With that entry, an exception of the central namespace would load without any limit. */
function checkCentral({ central, clusterWide }: Record<string, unknown>): Issue[] {
  const at = Array.isArray(clusterWide) ? clusterWide.indexOf(central) : -1
  if (at === -1) return []
  const message = `lets every exception of the central namespace apply everywhere: remove it, and list those that need that as ${central}/NAME`
  return [{ path: ['clusterWide', at], message }]
}

/** Cloud metadata services, which hand out the machine's credentials. Kyverno blocks them too. */
const METADATA_HOST =
  /^(169\.254\.\d+\.\d+|metadata\.google\.internal|\[fd00:ec2::254\]|\[fe80:.*\])(:\d+)?$/

const HTTP_HOST = HOST.refine(
  (host) => !METADATA_HOST.test(host),
  'serves instance credentials and cannot be allowed',
)

const HTTP = z.strictObject({
  allow: set(HTTP_HOST).describe('Hosts that may be called over HTTPS, compared exactly.'),
  plainHttp: set(HTTP_HOST)
    .default([])
    .describe('Hosts that may be called over plain HTTP, for development.'),
  namespacedPolicies: z
    .boolean()
    .default(false)
    .describe(
      'Allow calls from namespaced policies too. Their authors can then send request data to these hosts.',
    ),
})

export const CONFIG = z
  .strictObject({
    policies: text(/\S/, 'expected a folder, such as policies').describe(
      'Folder with the policy documents, relative to this file.',
    ),
    ignoreOtherKinds: z
      .boolean()
      .exactOptional()
      .describe(
        'Skip documents of kinds that Countersign does not run, with a warning. By default they are errors. Kustomizations and tests need no key.',
      ),
    exceptions: EXCEPTIONS.check(checkFields(checkCentral))
      .exactOptional()
      .describe('Restricts which policy exceptions apply.'),
    pin: PIN.exactOptional().describe(
      'Where tags are pinned to digests. With pods, the images of a workload are left as written if the same policy pins its Pods. With workloads, Argo CD and Flux cannot apply a manifest that names a tag while the functions are down. Defaults to pods, and to workloads in a cluster that has replacements without tags.',
    ),
    deployCheck: z
      .enum(['stop', 'warn'])
      .exactOptional()
      .describe(
        'What `countersign deploy` does if the new version cannot use a key, a secret or a registry, denies a workload that the current version admits, or does not accept the calls of a cluster. With stop, the command fails, and the current version keeps the traffic if the platform allows that. Defaults to stop.',
      ),
    contact: CONTACT.exactOptional().describe(
      'Whom to ask about a denial: one line of up to 200 characters, such as a channel or a link. It ends each denial, the warnings of a trial and the report of a scan that fails. A change needs a deployment, and no sync.',
    ),
    endpoint: ENDPOINT.describe(
      'Where clusters reach the functions: one `https://host[:port][/path]` for all, or one for each function, as with Function URLs.',
    ),
    outcomes: OUTCOMES.describe(
      'Settings of the seal, which carries verification results from mutate to validate.',
    ),
    kms: KMS.prefault({}).describe(
      'Key services. Attestor keys can be in AWS KMS, Azure Key Vault, Google Cloud KMS, Vault or OpenBao, and the sealing key in AWS KMS.',
    ),
    registries: REGISTRIES.prefault({}).describe('Access to container registries.'),
    secrets: SECRETS.exactOptional().describe(
      'Read variables from AWS Secrets Manager or SSM Parameter Store at run time, in place of the environment.',
    ),
    trust: TRUST.exactOptional().describe(
      'Sigstore trusted roots, which policies select by TUF mirror. The public-good root is included; an entry without mirror replaces it.',
    ),
    revocation: REVOCATION.exactOptional().describe(
      'Revocation checks (OCSP and CRL) for Notary Project certificates. Without this section they are strict.',
    ),
    events: EVENTS.prefault({}).describe(
      'One event for each policy applied to a request, sent to the log and to sinks. Events never change a verdict.',
    ),
    metrics: z
      .boolean()
      .exactOptional()
      .describe(
        'Lambda: add metrics to the log line of each review, in CloudWatch embedded metric format, by cluster, phase and verdict. Defaults to true. CloudWatch bills each as a custom metric.',
      ),
    http: HTTP.exactOptional().describe(
      'Hosts that policies may call with http.get and http.post. Without this section they can call none.',
    ),
    policyBundle: POLICY_BUNDLE.exactOptional().describe(
      'Load policies at run time from a file signed by `countersign bundle`. Set one of url, s3 and r2.',
    ),
    clusters: listBy(['name'], CLUSTER)
      .min(1)
      .describe('The clusters that may call the functions.'),
  })
  .meta({
    title: 'countersign.yaml',
    description: 'Countersign: policies, keys, registries and clusters.',
  })

/** The config file with defaults applied. */
export type ConfigDocument = z.output<typeof CONFIG>

/** What `npm run generate:schema` publishes for editors. The annotation keeps it out of the command. */
export const CONFIG_SCHEMA = /* @__PURE__ */ createEditorSchema()

/** An editor marks a retired key as deprecated, where it would otherwise show an error. */
function createEditorSchema() {
  const schema = z.toJSONSchema(CONFIG, { io: 'input' })
  for (const [key, rule] of Object.entries(RETIRED_KEYS)) {
    const description = `Has no effect: ${rule}.`
    schema.properties = { ...schema.properties, [key]: { description, deprecated: true } }
  }
  return schema
}
