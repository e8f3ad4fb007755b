apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: later, namespace: flux-system}
spec:
  interval: 1h
  targetNamespace: later
  chart: {spec: {chart: later, version: "1.2.3", sourceRef: {kind: HelmRepository, name: vendor}}}
