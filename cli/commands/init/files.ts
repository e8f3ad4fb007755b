import { CREATE_EMPTY_SIGNING_CONFIG, USE_EMPTY_SIGNING_CONFIG } from '#cli/common/output/cosign.ts'
import { SIGNING_KEY, type Signer } from '#cli/common/sample-policies/init.ts'

/** The values substituted into the templates of a new project. */
export interface Project {
  /** The CA of the endpoint, if the target has a private one. */
  caFile?: string | undefined
  cluster: string
  /** SHA-256 of the first token, in hex. */
  tokenHash: string
  endpoint: string
  region: string
  registries: RegistrySetup
  /** References to AWS KMS keys. Without `sealing`, that key comes from an environment variable. */
  kms: { signing: string; sealing?: string }
  /** The PEM public key of a local key pair; absent if images are signed with a KMS key. */
  publicKey?: string
  /** The key or identity that already signs the team's images. With it, no signing key is created. */
  signer?: Signer
  /** Whether the project has a default-deny policy beside its first one. */
  hasDefaultDeny?: boolean
}

/** Whether the project's signing key is a new one in AWS KMS. */
export function needsKmsSigningKey({ publicKey, signer }: Project): boolean {
  return publicKey === undefined && signer === undefined
}

/** A step for the user: a description, and shell commands to run in the project. */
export interface NextStep {
  text: string
  commands: readonly string[]
}

/** What `--images` and `--registry-login` add to a project. */
export interface RegistrySetup {
  /** The sections `registries` and `secrets` of the config, as YAML. */
  yaml: string
  /** The steps that save the logins which those sections name. */
  steps: NextStep[]
  /** What the user has to know about the registries that got no login. */
  notes: string[]
}

/** `clusters add` replaces a cluster of this name. */
export const PLACEHOLDER_CLUSTER = 'my-cluster'
export const CONFIG_FILE = 'countersign.yaml'
export const POLICY_FILE = 'policies/signed-images.yaml'
export const DEFAULT_DENY_FILE = 'policies/default-deny.yaml'
export const README_FILE = 'README.md'
/** The next steps go here if the project has a target or already has a README. */
export const STEPS_FILE = 'COUNTERSIGN.md'
export const IGNORE_FILE = '.gitignore'
export const PRIVATE_KEY_FILE = 'image-signing.key'
export const PUBLIC_KEY_FILE = 'image-signing.pub'

export const SEALING_KEY = 'awskms:///alias/countersign-seal'
/** The environment variable that holds the sealing key if it is not in KMS. */
export const SEAL_VARIABLE = 'COUNTERSIGN_SEAL'

/** Renders a config with one cluster and one token. */
export function renderConfig({
  cluster,
  tokenHash,
  endpoint,
  region,
  kms,
  caFile,
  registries,
}: Project): string {
  const key =
    kms.sealing !== undefined
      ? `kms: ${kms.sealing}
kms:
  region: ${region}`
      : `secrets:
      # Set this environment variable to the output of \`openssl rand -base64 32\`.
      - id: '1'
        env: ${SEAL_VARIABLE}`
  return `# Countersign configuration. It contains no secrets. Check it with \`countersign lint\`.
policies: policies
# Pin images to their digests only in Pods, so that Helm, Terraform and GitOps tools see no drift.
pin: pods
# Whom developers can ask, such as a channel or a link. Each denial ends with it.
# contact: "#platform-team"
# The URL that clusters call.
endpoint: ${endpoint}
outcomes:
  # The key of the seal, which carries verification results from mutate to validate.
  key:
    ${key}
${registries.yaml}# Add clusters with \`countersign clusters add\`. Only the SHA-256 hashes of their tokens are stored.
${caFile === undefined ? '' : "# webhooks.caFile is the CA of the endpoint's certificate. Remove it for a public CA.\n"}clusters:
  - name: ${JSON.stringify(cluster)}
${caFile === undefined ? '' : `    webhooks:\n      caFile: ${caFile}\n`}    tokens:
      - "${tokenHash}"
    timeouts:
      mutateSeconds: 10
      validateSeconds: 5
`
}

/**
 * What Git must ignore in every project: each secret that the manual has users create there, or
 * that a command writes there. Ordinary names are anchored, since a project may share a repository.
 */
const IGNORED = [
  '*.key',
  '*.token',
  // A command that is killed while it replaces a token leaves this file.
  '*.token.*.tmp',
  '/secrets.env',
  '/controller.env',
  // Webhook configurations have the cluster's token in their URLs.
  '/applied.yaml',
  '/out/',
  '/.countersign/',
  '/dist/',
]

/** Renders the lines for .gitignore, with a target's own patterns. */
export function renderIgnored(more: readonly string[] = []): string {
  return `# Countersign: secrets and build output.\n${[...IGNORED, ...more].join('\n')}\n`
}

/** Both kinds of guide start with this text. */
export const GUIDE_INTRO = `# Image verification

\`${CONFIG_FILE}\` lists the clusters and keys, and \`policies/\` holds the image policies.`

/** The step that takes the project's clusters from the kubeconfig. */
export function describeAddingClusters(cluster: string, program: string): NextStep {
  return cluster === PLACEHOLDER_CLUSTER
    ? {
        text: 'Add the clusters of your kubeconfig. The command lists them and asks first. To add only some of them, give their names instead of --all.',
        commands: [`${program} clusters add --all`],
      }
    : {
        text: `Connect to the cluster of the kubectl context ${cluster}, and record its platform in the config. If the context has another name, add --context NAME.`,
        commands: [`${program} clusters add ${cluster}`],
      }
}

/** A keyless signature is verified against Sigstore's trusted root, and the shipped copy ages. */
export function describeTrust({ signer }: Project, program: string): NextStep[] {
  if (signer === undefined || !('identity' in signer)) return []
  const text = "Save Sigstore's current trusted root in the project, and commit it."
  return [{ text, commands: [`${program} trust`] }]
}

/** What takes the default-deny policy from its trial to Deny, if the project has one. */
export function describeDefaultDeny({ hasDefaultDeny }: Project): string[] {
  if (!hasDefaultDeny) return []
  return [
    `\`${DEFAULT_DENY_FILE}\` reports every image that no other policy verifies, and the audit lists those too. Give each vendor that signs a policy of its own: \`countersign audit --print-policies\` prints one for each signer that it can identify. Exempt the other images: \`countersign audit --print-exceptions --expires DATE\` prints an exception for each namespace that needs one. Set \`validationActions: [Deny]\` in that file last, because it then accepts only what a policy with Deny has verified.`,
  ]
}

/** Renders the next steps of a project without a target. */
export function renderGuide(project: Project): string {
  const { cluster, registries } = project
  const config = `--config ${CONFIG_FILE}`
  const inline = ({ text, commands }: NextStep) =>
    [text, ...commands.map((command) => `\`${command}\``)].join(' ')
  const steps = [
    ...describeTrust(project, 'countersign').map(inline),
    `Check the config and the policies: \`countersign lint ${config}\``,
    ...registries.steps.map(inline),
    `Run the webhooks locally: \`countersign dev ${config}\``,
    renderKeyStep(project),
    inline(describeAddingClusters(cluster, 'countersign')),
    `Build the functions: \`countersign build ${config} --out dist\`. Deploy them (\`countersign init --target\` writes deployment templates), and set \`endpoint\` to their URL.`,
    `Register the webhooks: \`countersign sync ${config}\``,
    `See that the clusters are protected: \`countersign status ${config}\``,
    `To deny unsigned images, set \`validationActions: [Deny]\` in \`${POLICY_FILE}\`. Then list the workloads that would be denied, and sign or exempt their images until the command exits with 0: \`countersign audit ${config} --policies policies\`. After that, build, deploy and sync again.`,
    ...describeDefaultDeny(project),
  ]
  return `${GUIDE_INTRO}

${steps.map((text, index) => `${index + 1}. ${text}`).join('\n')}

A cluster's token is part of its webhook URLs. Git ignores \`tokens/\`, so keep a copy in a secret store. If you lose a token, create another with \`countersign tokens rotate ${config} --cluster NAME\`.
`
}

const LOCAL_KEY_STEP = `Sign an image with the local test key: \`countersign sign --key ${PRIVATE_KEY_FILE} IMAGE@DIGEST\`. With cosign 3, run \`cosign import-key-pair --key ${PRIVATE_KEY_FILE}\` and \`${CREATE_EMPTY_SIGNING_CONFIG}\`, then \`cosign sign ${USE_EMPTY_SIGNING_CONFIG} --key import-cosign.key IMAGE@DIGEST\`. Verify the signature: \`countersign verify --key ${PUBLIC_KEY_FILE} IMAGE\`.

   Set \`${SEAL_VARIABLE}\` for the functions to the output of \`openssl rand -base64 32\`. In production, use keys in KMS.`

function renderKeyStep({ signer, publicKey, region }: Project): string {
  if (signer === undefined) return publicKey === undefined ? renderKmsStep(region) : LOCAL_KEY_STEP
  return `Check that one of your signed images passes: \`countersign verify IMAGE\`. Then create the key for the seal in AWS KMS. The functions need \`kms:GenerateMac\` on it.

   \`\`\`sh
${renderSealingCommands(region)}
   \`\`\``
}

function renderSealingCommands(region: string): string {
  return `   aws kms create-key --region ${region} --key-spec HMAC_256 --key-usage GENERATE_VERIFY_MAC --query KeyMetadata.KeyId --output text
   aws kms create-alias --region ${region} --alias-name alias/countersign-seal --target-key-id KEY_ID`
}

function renderKmsStep(region: string): string {
  return `Create two keys in AWS KMS, one to sign images and one for the seal.

   \`\`\`sh
   aws kms create-key --region ${region} --key-spec ECC_NIST_P256 --key-usage SIGN_VERIFY --query KeyMetadata.KeyId --output text
   aws kms create-alias --region ${region} --alias-name alias/image-signing --target-key-id KEY_ID
${renderSealingCommands(region)}
   \`\`\`

   The functions need \`kms:GetPublicKey\` on the first key and \`kms:GenerateMac\` on the second. Signing needs \`kms:GetPublicKey\` and \`kms:Sign\` on the first: \`countersign sign --key ${SIGNING_KEY} --region ${region} IMAGE@DIGEST\`. With cosign 3, run \`${CREATE_EMPTY_SIGNING_CONFIG}\`, then \`AWS_REGION=${region} cosign sign ${USE_EMPTY_SIGNING_CONFIG} --key ${SIGNING_KEY} IMAGE@DIGEST\`.`
}
