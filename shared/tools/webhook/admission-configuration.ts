import { compareTexts } from '../../policy/types.ts'
import { IMAGE_POLICY_WEBHOOK, type ImagePolicyWebhookConfig } from './image-policy-webhook.ts'
import { type CallerCredential, toKubeconfigUser } from './kubeconfig-user.ts'
import type { WebhookTarget } from './types.ts'

export interface ServerOptions {
  /** What its webhooks call. */
  target: WebhookTarget
  /** Absolute path of the folder that holds these files on the API server's host. */
  folder: string
  /** How the API server authenticates to webhooks. */
  credentials: readonly CallerCredential[]
  /** Subfolders for manifest-based admission, by plugin. Absent when applying API objects. */
  manifests?: { mutating: string; validating: string; policies?: string }
  /** ImagePolicyWebhook's configuration. If absent, the plugin is not configured. */
  imagePolicy?: ImagePolicyWebhookConfig
}

/**
 * The kubeconfig that an API server uses to call webhooks, or undefined without credentials. It
 * holds file paths and no secrets. The API server looks users up by the webhook's host, including
 * the port unless that is 443.
 */
export function serverKubeconfig(options: ServerOptions): object | undefined {
  const { target, credentials } = options
  if (credentials.length === 0) return undefined
  const names = [...new Set(getHosts(target))].sort(compareTexts)
  const users = names.map((name) => ({ name, user: toKubeconfigUser(options) }))
  return { apiVersion: 'v1', kind: 'Config', users }
}

/** The kubeconfig user names for a target: each URL's host verbatim, or the Service's DNS name. */
function getHosts(target: WebhookTarget): string[] {
  if (target.kind === 'service') {
    const { name, namespace, port = 443 } = target
    return [userName(`${name}.${namespace}.svc`, String(port))]
  }
  const { base } = target
  const urls = typeof base === 'string' ? [base] : [base.mutate, base.validate]
  return urls.map((url) => {
    const { host = '', port } = AUTHORITY.exec(url)?.groups ?? {}
    return userName(host, port)
  })
}

/**
 * The API server tries `host:port`, then the bare host for port 443. When it adds the default port
 * itself, it brackets an IPv6 address a second time.
 */
function userName(host: string, port: string | undefined): string {
  if (host.startsWith('[')) return port === undefined ? `[${host}]:443` : `${host}:${port}`
  return port === undefined || port === '443' ? host : `${host}:${port}`
}

const AUTHORITY = /^https:\/\/(?<host>\[[^\]]*\]|[^/?#:]*)(?::(?<port>[0-9]+))?/i

/**
 * The AdmissionConfiguration that points to kubeconfigs and manifests; undefined when an API server
 * needs none.
 */
export function admissionConfiguration(options: ServerOptions): object | undefined {
  const plugins = [...webhookPlugins(options), ...imagePolicyWebhooks(options)]
  if (plugins.length === 0) return undefined
  return { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'AdmissionConfiguration', plugins }
}

function webhookPlugins({ folder, credentials, manifests }: ServerOptions): object[] {
  if (credentials.length === 0 && manifests === undefined) return []
  const kubeConfigFile = credentials.length === 0 ? '' : `${folder}/kubeconfig.yaml`
  const webhooks = (name: string, manifestsFolder: string | undefined) => ({
    name,
    configuration: {
      apiVersion: 'apiserver.config.k8s.io/v1',
      kind: 'WebhookAdmissionConfiguration',
      kubeConfigFile,
      ...(manifestsFolder !== undefined && { staticManifestsDir: `${folder}/${manifestsFolder}` }),
    },
  })
  return [
    webhooks('MutatingAdmissionWebhook', manifests?.mutating),
    webhooks('ValidatingAdmissionWebhook', manifests?.validating),
    ...(manifests?.policies === undefined
      ? []
      : [
          {
            name: 'ValidatingAdmissionPolicy',
            configuration: {
              apiVersion: 'apiserver.config.k8s.io/v1',
              kind: 'ValidatingAdmissionPolicyConfiguration',
              staticManifestsDir: `${folder}/${manifests.policies}`,
            },
          },
        ]),
  ]
}

function imagePolicyWebhooks({ imagePolicy }: ServerOptions): object[] {
  return imagePolicy === undefined
    ? []
    : [{ name: IMAGE_POLICY_WEBHOOK, configuration: { imagePolicy } }]
}
