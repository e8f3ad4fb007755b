/** The flags of `cosign verify` 2.6 to 3.1 that this command does not take, and what to do instead. */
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
  ['--local-image', 'push the image and its signatures to a registry'],
  [
    '--rekor-url',
    'leave it out, because no log is ever called. For a log of your own, use --trusted-root',
  ],
  ['--payload --signature --sct', 'attach the signature to the image in its registry'],
  [
    '--policy',
    'give a file of policies with --policies. Rego and CUE are not evaluated, so write their conditions as validations of a policy, with extractPayload: see docs/guides/sbom.md',
  ],
  ['--private-infrastructure', 'use --insecure-ignore-tlog'],
  ['--sk --slot', 'export the key with `cosign public-key --sk`, and use --key'],
  [
    '--timestamp-certificate-chain --use-signed-timestamps',
    'set cosign.ctlog.tsaCertChain in a policy, and use --policies',
  ],
  ['-t --timeout', 'leave it out, because a verification always has two minutes'],
]

/** The spellings of Go's `strconv.ParseBool`. */
export const TRUE = /^(1|t|T|true|True|TRUE)$/
export const FALSE = /^(0|f|F|false|False|FALSE)$/
const BOOLEAN = new RegExp(`${TRUE.source}|${FALSE.source}`)

/**
 * The flags that change nothing here, with the values for which that holds. This command always
 * reads every format and a bundle's intermediates, lists every check, and calls no log.
 */
const NEEDLESS: ReadonlyMap<string, { values: RegExp; takesValue?: true }> = new Map([
  ['--allow-certificate-chain', { values: BOOLEAN }],
  ['--check-claims', { values: TRUE }],
  ['--experimental-oci11', { values: BOOLEAN }],
  ['--max-workers', { values: /^\d+$/, takesValue: true }],
  ['--new-bundle-format', { values: BOOLEAN }],
  ['--offline', { values: BOOLEAN }],
  ['--rekor-url', { values: /^(https:\/\/rekor\.sigstore\.dev\/?)?$/, takesValue: true }],
  ['--verbose', { values: BOOLEAN }],
  ['-d', { values: BOOLEAN }],
])

/** The words without cosign's needless flags, and with its short spellings of `--certificate…` in full. */
export function normalizeCosignFlags(words: readonly string[]): string[] {
  const kept: string[] = []
  const rest = [...words]
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    const [, flag = '', attached] = /^([^=]*)(?:=(.*))?$/s.exec(word) ?? []
    const { values, takesValue } = NEEDLESS.get(flag) ?? {}
    const value = attached ?? (takesValue ? rest[0] : 'true')
    if (value === undefined || !values?.test(value))
      kept.push(word.replace(/^--cert(?=(-chain|-identity|-oidc-issuer)?(=|$))/, '--certificate'))
    else if (takesValue && attached === undefined) rest.shift()
  }
  return kept
}

/** What to do instead of a flag of cosign, or undefined if cosign does not have it either. */
export function explainCosignFlag(flag: string): string | undefined {
  const advice = REFUSED.find(([flags]) => flags.split(' ').includes(flag))?.[1]
  return advice ?? (NEEDLESS.has(flag) ? 'its value is not valid, so leave it out' : undefined)
}
