apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: later, namespace: flux-system}
spec:
  interval: 1h
  targetNamespace: later
  chart: {spec: {chart: gitops/charts/web, sourceRef: {kind: GitRepository, name: flux-system}}}
