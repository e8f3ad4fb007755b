import { toBase64, utf8 } from '../../../../bytes.ts'
import { listAt, objectAt, objectsAt, withFields } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import type { TypeLookup } from '../../../../schema/go/types.ts'
import { fillIn, type RewriteTable } from '../defaults/rule.ts'
import { withAnnotations } from './annotations.ts'
import { autoscalerToV1, autoscalerToV2, withoutV1Annotations } from './autoscaler.ts'

const RETIRED_ANNOTATIONS = {
  'pod.alpha.kubernetes.io/init-containers': undefined,
  'pod.alpha.kubernetes.io/init-container-statuses': undefined,
  'pod.beta.kubernetes.io/init-containers': undefined,
  'pod.beta.kubernetes.io/init-container-statuses': undefined,
}

/** What changes when an object is converted to the API server's internal version and back. */
export function roundTrips(types: TypeLookup): RewriteTable {
  return {
    'core/v1.NodeSpec': (spec) => {
      const [first] = listAt(spec, 'podCIDRs')
      const { podCIDR = first } = spec
      return withFields(spec, podCIDR && podCIDR !== first ? { podCIDRs: [podCIDR] } : { podCIDR })
    },
    'core/v1.Pod': (pod) => withGracePeriod(withAnnotations(pod, RETIRED_ANNOTATIONS)),
    'core/v1.PodSpec': (spec) => {
      const name = spec.serviceAccountName ?? spec.serviceAccount
      return name ? { ...spec, serviceAccountName: name, serviceAccount: name } : spec
    },
    'core/v1.PodStatus': (status) => {
      const first = objectsAt(status, 'podIPs')[0]?.ip
      const { podIP = first } = status
      return withFields(status, podIP && podIP !== first ? { podIPs: [{ ip: podIP }] } : { podIP })
    },
    'core/v1.PodTemplateSpec': (template) => withAnnotations(template, RETIRED_ANNOTATIONS),
    // This matters for the claim templates of a StatefulSet.
    'core/v1.PersistentVolumeClaim': (claim) => ({
      ...claim,
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
    }),
    'core/v1.Secret': withStringData,
    'apiextensions/v1.CustomResourceConversion': (conversion) => {
      const { clientConfig, conversionReviewVersions } = objectAt(conversion, 'webhook')
      return clientConfig || conversionReviewVersions
        ? conversion
        : { ...conversion, webhook: null }
    },
    'apps/v1.RollingUpdateDaemonSet': (update) => ({ maxUnavailable: 0, maxSurge: 0, ...update }),
    'apps/v1.RollingUpdateDeployment': (update) => ({ maxUnavailable: 0, maxSurge: 0, ...update }),
    'apps/v1.RollingUpdateStatefulSetStrategy': (update) => ({ partition: 0, ...update }),
    'apps/v1.DaemonSet': (set) => ({
      ...set,
      metadata: fillIn(objectAt(set, 'metadata'), 'annotations', {
        'deprecated.daemonset.template.generation': '0',
      }),
    }),
    'autoscaling/v1.HorizontalPodAutoscaler': (autoscaler) =>
      autoscalerToV1(autoscalerToV2(autoscaler, types), types),
    'autoscaling/v2.HorizontalPodAutoscaler': withoutV1Annotations,
  }
}

function withGracePeriod(pod: JsonObject): JsonObject {
  const spec = objectAt(pod, 'spec')
  const isNegative = Number(spec.terminationGracePeriodSeconds) < 0
  return isNegative ? { ...pod, spec: { ...spec, terminationGracePeriodSeconds: 1 } } : pod
}

function withStringData({ stringData, ...secret }: JsonObject): JsonObject {
  const encoded = Object.entries(objectAt(stringData)).map(([key, text]) => [
    key,
    toBase64(utf8(`${text}`)),
  ])
  return { ...secret, data: { ...objectAt(secret, 'data'), ...Object.fromEntries(encoded) } }
}
