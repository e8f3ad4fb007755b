// What the play of a history records of each request, for the rules.
import type { Build, Claim, Files, Key, Namespace, Outage, Workload } from './history.ts'

/** What the registries hold. */
export interface Registry {
  /** By `REPOSITORY:TAG`. */
  tags: Readonly<Record<string, Build | undefined>>
  /** In the order of pushing. */
  evidence: readonly Evidence[]
}

/** A signature, or with `claim` an attestation. */
export interface Evidence {
  repository: string
  build: Build
  by: Key
  claim?: Claim
  hasFailed?: true
  isRevoked?: true
  /** Hours since the history has begun, as every time here. */
  time: number
}

export interface Image {
  /** As the user wrote it. In a template that was rewritten, it has the new repository. */
  name: string
  place: 'container' | 'init' | 'volume' | 'sidecar' | 'late sidecar' | 'debug'
  /** The digest that Countersign has added earlier, to the template or the object that is updated. */
  stored?: Build | undefined
  /** Only the old object has that digest, and the request has the tag. */
  isSentAsTag?: boolean
  /** The request updates a Pod, and leaves this container as it is. */
  isRunning?: boolean
  /** The Pod that this one replaces has the image from another repository. */
  wasRewritten?: boolean
}

/** A request for an object with images. */
export interface Request {
  kind: 'Pod' | 'workload' | 'debug' | 'scale'
  namespace: Namespace
  /** A generated name is given only up to its first `-`. */
  name: string
  isStrict: boolean
  isOnAmd64?: true
  owner?: Workload['kind'] | undefined
  /** The workload's annotation `countersign.dev/pin`. */
  pin?: Workload['pin'] | undefined
  isUpdate?: boolean
  /** The update changes only the label `strict`. */
  isRelabelled?: true
  /** It has the annotations of another Pod. */
  isForged?: true
  /** It comes from an API server that has ImagePolicyWebhook, and no webhooks. */
  isReview?: true
  images: readonly Image[]
}

/** How things stand when a request is made. Files are undefined before there is a Countersign. */
export interface Situation {
  now: number
  registry: Registry
  /** With a bundle, these two have its policies and the deployed config. */
  mutate: Files | undefined
  validate: Files | undefined
  synced: Files | undefined
  outage: Outage | undefined
  /** So many commands have done nothing, because their files did not load. */
  failedLoads: number
  /** The refreshes whose entries may still be on the verified list. */
  refreshes: readonly {
    files: Files
    registry: Registry
    time: number
    outage: Situation['outage']
  }[]
}

/** A request, and what the API server has made of it. */
export interface Attempt extends Situation {
  /** The same in both plays of a history, such as `7: the next Pod of web`. */
  title: string
  request: Request
  code: number
  message: string
  /** The names of the request's images in the admitted object. Undefined if it was refused. */
  admitted: readonly string[] | undefined
  /** The Pod was never sent, because its ReplicaSet or Job was refused. */
  isOwnerRefused?: boolean
  /** The command that has said that this request would be admitted. */
  foretoldBy?: 'audit' | 'what-if' | 'deploy' | 'outage forecast' | undefined
}
