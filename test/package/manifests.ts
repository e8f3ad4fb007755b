export const policy = (expression: string) => `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: frozen}
spec:
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [configmaps]}
  validations:
    - {expression: "${expression}", message: settings must be frozen}
    - {expression: "namespaceObject.metadata.labels.stage == 'prod'"}
`

export const settings = (immutable: boolean) => `apiVersion: v1
kind: ConfigMap
metadata: {name: settings, namespace: shop}
immutable: ${immutable} # on purpose
`

/** A repository that passes, and only because all three files are read. */
export const PASSING = {
  'policies/frozen.yaml': policy('object.immutable == true'),
  'deploy/namespace.yaml':
    'apiVersion: v1\nkind: Namespace\nmetadata: {name: shop, labels: {stage: prod}}\n',
  'deploy/my settings.yaml': settings(true),
}

export const BREACH = { 'deploy/my settings.yaml': settings(false) }

/** Only the built-in good practices object to this. */
export const WILDCARD_ROLE = {
  'deploy/role.yaml': `apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: all}
rules: [{apiGroups: [""], resources: [pods], verbs: ["*"]}]
`,
}

/** A chart that passes only with `envs/prod values.yaml`, and an overlay that passes. */
export const TO_RENDER = {
  'deploy/web/Chart.yaml': 'apiVersion: v2\nname: web\nversion: 1.0.0\n',
  'deploy/web/values.yaml': 'frozen: false\n',
  'deploy/web/templates/map.yaml': settings(true)
    .replace('settings', 'web')
    .replace('true', '{{ .Values.frozen }}'),
  'envs/prod values.yaml': 'frozen: true\n',
  'deploy/base/kustomization.yaml': 'resources: [map.yaml]\n',
  'deploy/base/map.yaml': settings(false).replace('settings', 'base'),
  'deploy/prod/kustomization.yaml': 'resources: [../base]\npatches: [{path: patch.yaml}]\n',
  'deploy/prod/patch.yaml': settings(true).replace('settings', 'base'),
}
