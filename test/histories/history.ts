// A history says what people do, in their own terms. `rules.ts` says what has to come of it, and
// `play/` has the product do it.

/** `vendor` signs with Notation, and has a certificate for each build. The others are keys of cosign. */
export type Key = 'release' | 'second' | 'builder' | 'scanner' | 'thief' | 'vendor'

/** It stands for a digest, as in `shop.example.com/app:1.0@b1`. */
export type Build = 'b1' | 'b2' | 'b3' | 'index' | 'index-amd64' | 'index-arm64'

/** What an attestation is about. A `test` has no date, so only the order of pushing tells the newest. */
export type Claim = 'provenance' | 'scan' | 'review' | 'result' | 'test'

/** Only `shop` has the label `zone`. */
export type Namespace = 'shop' | 'lab'

export interface History {
  files: Files
  steps: Step[]
  /** The one change with which the history is played a second time. */
  change?: Change
}

export type Change =
  | { of: 'trial'; add: Policy }
  | { of: 'strictness'; add?: Policy; remove?: string }
  | { of: 'list'; list: NonNullable<Config['list']> }

export interface Files {
  config: Config
  documents: Document[]
}

/** Without a member, the config is as `init` writes it. */
export interface Config {
  pin?: 'workloads'
  onMissing?: 'deny'
  mode?: 'audit'
  /** The verified list. With `tags` it has the digest map. */
  list?: 'digests' | 'tags'
  validHours?: number
  /** `cache.example.com` has copies of the images of `shop.example.com`. */
  hasCopies?: true
  hasApiLogin?: true
  sealsWithKms?: true
  timeoutSeconds?: number
  /** Only the exceptions of this namespace count. */
  exceptionsFrom?: Namespace
  /** The webhooks leave this namespace out. */
  excludes?: Namespace
  /** The webhooks select the objects with the label `app`, which every Pod and workload has. */
  selectsApps?: true
  /** So many more vendors have a policy, and run nothing. */
  vendors?: number
  /** No policy has the match condition or the extractor of `init`, as policies that were written for Kyverno have not. */
  isPlain?: true
  /** The functions load their policies from a bundle. */
  hasBundle?: true
  /** The cluster has `imageReview`, for all of its policies or for these. */
  reviews?: 'all' | string[]
  /** Nobody asks whether a certificate is revoked. */
  skipsRevocation?: true
  /** The registries are caches of such a kind. */
  cache?: 'fetches on the first pull' | 'changes content types'
}

export type Document = Policy | Exception
export type Policy = ImagePolicy | DefaultDeny | Block | Rule | Rewrite

/** A test of an image's name. `shop` is about its registry, and a build about the digest that it spells out. */
export interface NameTest {
  has: 'shop' | 'latest' | 'version' | 'digest' | Build
  isNegated?: true
  /** The test cuts off the digest first. */
  ignoresDigest?: true
}

/** A test of the name of the object itself. */
export interface ObjectNameTest {
  startsWith: string
  /** Nothing may follow, so no generated name passes. */
  isWhole?: true
  isNegated?: true
  /** By default it reads the object's name with `.?`. Without that, it ends in an error while there is no name. */
  reads?: 'request.name' | 'without .?'
}

/** The requests to which a policy applies, and what its webhooks are like. */
export interface Scope {
  name: string
  isOnTrial?: true
  failsOpen?: true
  timeoutSeconds?: number
  /** It is only for the namespace `shop`, in one of these ways. */
  inShop?: 'by name' | 'by label' | 'namespaced'
  /** It is only for objects with the label `strict`. The last way ends in an error for the others. */
  ifStrict?: 'by selector' | 'by condition' | 'by a careless condition'
  /** It is only for objects in which some container passes this test. */
  ifAny?: NameTest
  ifNamed?: ObjectNameTest
  /** It names only Pods, or has no autogen, or names Pods and debugging and leaves the rest to autogen. */
  leavesOut?: 'debug' | 'workloads' | 'rules for workloads'
  /** It has neither the match condition of `init` nor its extractor, which read what no ImageReview has. */
  isForReviews?: true
}

export type Check =
  /** One of the keys is enough. */
  | { signedBy: Key[] }
  | { notSignedBy: Key }
  /** The policy looks for the signature, and passes without it too. */
  | { maybeSignedBy: Key }
  /** The newest such attestation says that the image has passed. */
  | { passed: Claim; maxDays?: number }

export interface ImagePolicy extends Scope {
  kind: 'image policy'
  images: string[]
  checks: Check[]
  /** The annotation `countersign.dev/signer` lists the provenance. */
  namesSigner?: true
  eachPlatform?: true
  /** A further validation reads each image's config. `b2` and `index-arm64` run as root. */
  forbidsRoot?: true
  /** Its checks are only for the containers that an extractor selects by this test. */
  extracts?: NameTest
  /** Its validations check only the images that pass this test. */
  checksOnly?: NameTest
  /** A further validation wants every image to pass this test. */
  every?: NameTest
  /** Its globs are written as `${REGISTRY}/…`, which nothing fills in. */
  hasVariable?: true
  /** Without it, the policy pins tags and requires digests. */
  digests?: 'not needed' | 'by the author'
}

export interface DefaultDeny extends Scope {
  kind: 'default deny'
  pins?: true
}

export interface Block extends Scope {
  kind: 'block'
  build: Build
  repositories: string[]
}

/** A ValidatingPolicy. Without a test for every container, it wants the label `strict`. */
export interface Rule extends Scope {
  kind: 'rule'
  every?: NameTest
  /** The test is for ephemeral containers too, although its rule names only Pods. */
  readsDebug?: true
  /** It also reads the time, so the API server cannot evaluate it by itself. */
  needsFunctions?: true
  /** It is about the subresource `scale` of Deployments, and refuses every use of it. */
  forbidsScaling?: true
  /** It compares all containers with each other, which costs too much for a shared match condition. */
  isCostly?: true
}

/** A MutatingPolicy that sends the containers of `shop.example.com` to `cache.example.com`. */
export interface Rewrite extends Scope {
  kind: 'rewrite'
  allowsUnverified?: true
}

export interface Exception {
  kind: 'exception'
  name: string
  policies: string[]
  /** Without these, it skips its policies. */
  images?: string[]
  /** It applies only there. It is kept in that namespace, or else in `shop`. */
  namespace?: Namespace
  /** With a `namespace`, it is kept in that of `exceptions.central` instead. */
  isCentral?: true
  /** Without a `namespace`, the config lists it in `exceptions.clusterWide`: by default by its name. */
  listed?: 'by its namespace' | 'nowhere'
  ifStrict?: true
  /** It applies only if every container passes this test. */
  ifEvery?: NameTest
  ifNamed?: ObjectNameTest
  /** It expires so many hours after the history has begun. */
  endsAfterHours?: number
}

export type Outage =
  | { of: 'functions' | 'mutate' | 'validate'; how?: 'hang' }
  | { of: 'KMS' }
  | { of: 'registry'; host: string; how?: RegistryFault; onlySignatures?: true }

/** Without one, the registry refuses connections. */
export type RegistryFault =
  'answers 503' | 'answers 429' | 'shows a web page' | 'denies access' | 'hides all'

export interface Workload {
  name: string
  /** A Database is an operator's, and has Pods without a template. */
  kind: 'Deployment' | 'CronJob' | 'Job' | 'Database' | 'Pod'
  containers: string[]
  init?: string
  volume?: string
  /** Another webhook adds this container to the Pods. */
  sidecar?: string
  /** That webhook runs after Countersign's, which the API server then calls again. */
  isInjectedLate?: true
  /** Its `nodeSelector` asks for that architecture. */
  isOnAmd64?: true
  inLab?: true
  isStrict?: true
  /** The annotation `countersign.dev/pin`. */
  pin?: 'pods' | 'workloads'
}

export type RegistryStep =
  /** Without a build, the tag is deleted. A hasty pipeline starts the next step's rollout within a second. */
  | { do: 'tag'; image: string; build?: Build; isHasty?: true }
  | { do: 'sign' | 'unsign'; image: string; by: Key }
  | { do: 'attest'; image: string; claim: Claim; by: Key; hasFailed?: true; daysOld?: number }
  /** The vendor's CA revokes the certificate for this build, in every repository. */
  | { do: 'revoke'; image: string }
  /** It copies a tag of `shop.example.com` to `cache.example.com`. */
  | { do: 'copy'; image: string; withSignatures?: true }

export type WorkloadStep =
  /** It creates the workload, or updates the one with that name. */
  | ({ do: 'apply' } & Workload)
  | { do: 'restart' | 'replace Pod' | 'scale'; name: string }
  /** It gives the running Pod the label `strict`, or takes that away. */
  | { do: 'relabel'; name: string }
  | { do: 'debug' | 'set image'; name: string; image: string }
  /** Somebody creates a Pod with the owner and the annotations of this workload's Pod, and by default its containers. A bare one has no owner. */
  | {
      do: 'forge'
      name: string
      image?: string
      also?: string
      inLab?: true
      isStrict?: true
      isBare?: true
      /** It says that it mirrors a static Pod, or its seal is edited to name its own first image. */
      claims?: 'a node' | 'a seal'
    }

export type Step =
  | RegistryStep
  | WorkloadStep
  | { do: 'edit'; put?: Document[]; remove?: string[]; config?: Config }
  /** A deployment goes on even if its check fails, as with `--force`. */
  | { do: 'deploy'; isChecked?: true; only?: 'mutate' | 'validate' }
  /** It signs the policies as a bundle, and the running functions find that. */
  | { do: 'publish' }
  | { do: 'sync' | 'refresh' | 'audit' }
  /** The edited policies are in the project's own folder, or in another one. */
  | { do: 'what-if'; isInPlace?: true }
  | { do: 'wait'; hours: number }
  | ({ do: 'outage' } & Outage)
  | { do: 'recover' }
