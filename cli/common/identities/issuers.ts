import { GITHUB_ISSUER } from '#cli/common/sample-policies/init.ts'
import { compileRegex } from '#shared/cel/regex/engine.ts'
import { OPEN } from '#shared/tools/pattern-outlines.ts'
import { listChoices, showDots, toWholeText } from './accounts.ts'

// Sigstore's Fulcio accepts some issuers of which each customer has their own: see `meta-issuers` in
// https://github.com/sigstore/fulcio/blob/main/config/identity/config.yaml

interface IssuerFamily {
  /** Tells that a pattern is about this family, whichever region it names. */
  host: RegExp
  /** Tells that a pattern spells out one customer. */
  account: RegExp
  /** An issuer that is nobody's own. */
  sample: string
}

const UUID = '7c1e5a90-3b4d-4f26-9a8e-d05b6c2f1e37'

/** A whole name that ends the URL or a part of its path, or a UUID, which nobody can choose. */
const ACCOUNT = String.raw`/([\w-]+(/|$)|[\da-f]{8}(-?[\da-f]{4}){3}-?[\da-f]{12})`

const createFamily = (host: RegExp, beforeAccount: string, sample: string): IssuerFamily => ({
  host,
  account: new RegExp(beforeAccount + ACCOUNT, 'i'),
  sample,
})

const CLUSTERS = {
  EKS: createFamily(
    /\beks\b.*amazonaws|oidc\.eks\b/,
    '/id',
    'https://oidc.eks.us-east-1.amazonaws.com/id/7C1E5A903B4D4F269A8ED05B6C2F1E37',
  ),
  GKE: createFamily(
    /container\.googleapis/,
    '/projects',
    'https://container.googleapis.com/v1/projects/stranger/locations/us-east1/clusters/stranger',
  ),
  AKS: createFamily(
    /prod-aks/,
    String.raw`azure\.com`,
    `https://eastus.oic.prod-aks.azure.com/${UUID}/${UUID}/`,
  ),
}

/** By the public issuer whose identities they give out. */
const PIPELINES = {
  [GITHUB_ISSUER]: createFamily(
    /githubusercontent\.com\//,
    String.raw`githubusercontent\.com`,
    `${GITHUB_ISSUER}/stranger`,
  ),
  'https://oidc.circleci.com': createFamily(
    /oidc\.circleci\.com\//,
    '/org',
    `https://oidc.circleci.com/org/${UUID}`,
  ),
}

/** The clouds at which a stranger's cluster has an issuer that the pattern matches. */
export function listOpenClouds(pattern: string): string[] {
  return listOpen(CLUSTERS, pattern)
}

/** The public issuers at which a stranger's account has an issuer of its own that the pattern matches. */
export function listOpenServices(pattern: string): string[] {
  return listOpen(PIPELINES, pattern)
}

function listOpen(families: Readonly<Record<string, IssuerFamily>>, pattern: string): string[] {
  const regex = compileRegex(pattern)
  const texts = listChoices(pattern).map((each) => showDots(toWholeText(each)))
  const isOpen = ({ host, account, sample }: IssuerFamily) =>
    regex.test(sample) ||
    texts.some((each) => each.includes(OPEN) && host.test(each) && !account.test(each))
  return Object.entries(families).flatMap(([name, family]) => (isOpen(family) ? name : []))
}
