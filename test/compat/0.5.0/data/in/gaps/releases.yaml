apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata: {name: vendor, namespace: flux-system}
spec: {interval: 1h, url: "https://charts.example.com"}
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: cache, namespace: flux-system}
spec:
  interval: 1h
  targetNamespace: cache
  chart: {spec: {chart: cache, version: "1.2.3", sourceRef: {kind: HelmRepository, name: vendor}}}
