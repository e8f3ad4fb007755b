/** The flags of `cosign verify` 2.6 and 3.0 that this command does not take, and what to do instead. */
const REFUSED: readonly (readonly [flags: string, advice: string])[] = [
  ['--allow-http-registry', 'use --plain-http'],
  [
    '--allow-insecure-registry --registry-cacert',
    "name the registry's CA in registries.tls of the config, or use --plain-http for a registry without TLS",
  ],
  [
    '--registry-client-cert --registry-client-key --registry-server-name',
    'see docs/guides/private-registries.md for the ways to reach a registry',
  ],
  [
    '--registry-username --registry-password --registry-token --k8s-keychain',
    'run `docker login`, or add a login to the config',
  ],
  ['--attachment', 'give the reference of the attachment itself as the image'],
  ['--attachment-tag-prefix', 'set cosign.source.tagPrefix in a policy, and use --policies'],
  [
    '--ca-intermediates',
    'put the intermediate and root certificates into one file, and use --certificate-chain',
  ],
  ['--check-claims', 'leave it out, because a signature always has to name the image'],
  [
    '--experimental-oci11 --new-bundle-format',
    'leave it out, because signatures in every format are read',
  ],
  ['--local-image', 'push the image and its signatures to a registry'],
  ['--max-workers', 'leave it out'],
  [
    '--offline --rekor-url',
    'leave it out, because no log is ever called. For a log of your own, use --trusted-root',
  ],
  ['--payload --signature --sct', 'attach the signature to the image in its registry'],
  ['--private-infrastructure', 'use --insecure-ignore-tlog'],
  ['--sk --slot', 'export the key with `cosign public-key --sk`, and use --key'],
  [
    '--timestamp-certificate-chain --use-signed-timestamps',
    'set cosign.ctlog.tsaCertChain in a policy, and use --policies',
  ],
  ['-t --timeout', 'leave it out, because a verification always has two minutes'],
  ['-d --verbose', 'leave it out, because every check is listed'],
]

/** What to do instead of a flag of cosign, or undefined if cosign does not have it either. */
export function explainCosignFlag(flag: string): string | undefined {
  return REFUSED.find(([flags]) => flags.split(' ').includes(flag))?.[1]
}
