/** What a denial or a warning of admission says. The API server passes on nothing but the text. */
export const ADMISSION_SAYS = {
  /** The message of the policy that `init` writes. */
  notSignedBy: (key: string) => `not signed by ${key}`,
  projectKey: 'the key of this project',
  signIt: 'sign the image as the policy requires',
  couldNotVerify: 'could not verify',
  keyServiceDown: 'the key service is unavailable',
  exceptionEnds: (name: string, time: string, exempt: string) =>
    `exception ${name} expires at ${time} and exempts ${exempt}: make it pass without the exception by then, or ask for an extension`,
  exceptionExpired: (name: string, time: string) => `exception ${name} expired at ${time}`,
  noPullSecret: (name: string) => `pull secret ${name} does not exist`,
  wouldBeChanged: 'would be changed by',
  whose: (attestor: string, image: string) => `(attestor ${attestor}, image ${image})`,
  noReplicas: 'has no replicas',
  staticPod: 'mirrors a static Pod',
  couldQuoteSecret: 'could quote a Secret',
  blocked: (policy: string) => `policy ${policy} fail (blocked)`,
  annotationsAreOurs: 'written by image verification alone',
  mutateFailedOpen: 'the mutate webhook did not answer',
}

/** The warnings about pinned tags. */
export const PINNING_SAYS = {
  moved: (tag: string) => `tag ${tag} has moved`,
  runsOldDigest: 'this rollout does not run what the tag points to',
  twoBuilds: 'the release runs two builds of it',
  setImage: (image: string) => `set the image to ${image}`,
  keepsDigestOf: (tag: string) => `still has the digest of ${tag}`,
  digestGone: 'is no longer in the registry',
  sharedField: 'share the image',
}
