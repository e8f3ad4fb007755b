import { SIGNER_ANNOTATION } from '#shared/policy/default-deny.ts'
import { keyAttestor, POD_RULE } from '#test/shared/policy/documents.ts'
import { AUDIT, createDocuments, exception, forEvery, PINNING } from '../setup.ts'
import type { Check } from './checks.ts'
import { type Folder, FUTURE, PAST, PROVENANCE, SCAN, type Supply } from './images.ts'

// A project is drawn as a description, from which both the documents and the right verdicts are made.

export const DEFAULT_DENY = 'default-deny'

/** The requests to which a policy applies. Only `zone` needs the labels of a namespace. */
export type Scope =
  | 'all'
  | 'zone'
  | 'shop by name'
  | 'strict by selector'
  | 'strict by condition'
  | 'pods'
  | 'by now'
  | 'one day'

/** Each of these changes the webhook of a policy, and not what the policy means. */
export type Quirk = 'timeout' | 'fails open' | 'exact' | 'condition' | 'selector'

export interface Placement {
  scope: Scope
  quirk?: Quirk | undefined
}

export interface Policy extends Placement {
  name: string
  /** Without one, the policy matches every image. */
  folder?: Folder | undefined
  checks: readonly Check[]
  isRequired: boolean
  /** `countersign.dev/signer` lists the provenance. */
  isAnnotated?: boolean
  isOnTrial?: boolean
  /** It is a namespaced policy of `shop`. */
  isNamespaced?: boolean
}

export interface Exception {
  name: string
  policies: readonly string[]
  /** Without these, the exception skips its policies. */
  folders?: readonly Folder[] | undefined
  namespace?: string | undefined
  isExpired: boolean
}

export interface Project {
  /** The functions can read the labels of a namespace. */
  hasApiLogin: boolean
  /** The policies have the match condition that `init` writes. */
  hasConditions: boolean
  defaultDeny: Placement & { pins: boolean }
  policies: readonly Policy[]
  exceptions: readonly Exception[]
}

const CONDITIONS: Partial<Record<Scope, string>> = {
  'strict by condition': "object.metadata.?labels.?tier.orValue('') == 'strict'",
  'by now': `time.now() > timestamp('${PAST}')`,
  'one day': `time.now() > timestamp('${FUTURE}')`,
}

const NAME_LABEL = 'kubernetes.io/metadata.name'

const CONSTRAINTS: Partial<Record<Scope, object>> = {
  zone: { namespaceSelector: { matchLabels: { zone: 'prod' } } },
  'shop by name': { namespaceSelector: { matchLabels: { [NAME_LABEL]: 'shop' } } },
  'strict by selector': { objectSelector: { matchLabels: { tier: 'strict' } } },
  pods: { resourceRules: [POD_RULE] },
}

const NEVER_SET = { matchExpressions: [{ key: 'never-set', operator: 'DoesNotExist' }] }

const ATTESTATIONS = [
  { name: 'provenance', intoto: { type: PROVENANCE } },
  { name: 'scan', intoto: { type: SCAN } },
]

/** Writes the project's policies and exceptions. */
export function renderDocuments(project: Project, { world, keys }: Supply): object[] {
  const { host } = world.registry
  const { signer, defaultDeny } = createDocuments(world)
  const usual = defaultDeny().spec

  function place({ scope, quirk }: Placement) {
    const own = CONDITIONS[scope]
    return {
      ...(scope === 'pods' && { autogen: { podControllers: { controllers: [] } } }),
      matchConstraints: {
        ...usual.matchConstraints,
        ...(quirk === 'selector' && { objectSelector: NEVER_SET }),
        ...(quirk === 'exact' && { matchPolicy: 'Exact' }),
        ...CONSTRAINTS[scope],
      },
      matchConditions: [
        ...(project.hasConditions ? usual.matchConditions : []),
        ...(own ? [{ name: 'scope', expression: own }] : []),
        ...(quirk === 'condition'
          ? [{ name: 'any', expression: "request.operation != 'CONNECT'" }]
          : []),
      ],
      ...(quirk === 'timeout' && { webhookConfiguration: { timeoutSeconds: 15 } }),
      ...(quirk === 'fails open' && { failurePolicy: 'Ignore' }),
    }
  }

  function renderPolicy(policy: Policy) {
    const { name, folder, checks } = policy
    const uses = (text: string) => checks.some((cel) => cel.includes(text))
    const document = signer(name, 'release', {
      ...place(policy),
      ...(policy.isOnTrial && AUDIT),
      matchImageReferences: [{ glob: folder ? `${host}/${folder}/*` : '*' }],
      attestors: Object.entries(keys)
        .filter(([key]) => uses(`attestors.${key}`))
        .map(([key, data]) => keyAttestor(key, { data })),
      attestations: ATTESTATIONS.filter((each) => uses(`attestations.${each.name}`)),
      validationConfigurations: { required: policy.isRequired },
      ...forEvery(...checks),
    })
    const annotations = { [SIGNER_ANNOTATION]: 'provenance' }
    const metadata = { name, ...(policy.isAnnotated && { annotations }) }
    return policy.isNamespaced
      ? { ...document, kind: `Namespaced${document.kind}`, metadata: { name, namespace: 'shop' } }
      : { ...document, metadata }
  }

  function renderException({ name, policies, folders, namespace, isExpired }: Exception) {
    const condition = { name: 'namespace', expression: `request.namespace == '${namespace}'` }
    const spec = {
      ...(folders && { images: folders.map((folder) => `${host}/${folder}/*`) }),
      ...(namespace && { matchConditions: [condition] }),
      ...(isExpired && { expiresAt: PAST }),
    }
    return exception(policies, spec, name)
  }

  return [
    defaultDeny({ ...place(project.defaultDeny), ...(project.defaultDeny.pins && PINNING) }),
    ...project.policies.map(renderPolicy),
    ...project.exceptions.map(renderException),
  ]
}

export function readsTime({ checks, scope }: Policy): boolean {
  return [CONDITIONS[scope], ...checks].some((cel) => cel?.includes('time.'))
}
