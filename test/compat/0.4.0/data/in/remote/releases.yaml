apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata: {name: index, namespace: flux-system}
spec: {interval: 1h, url: "http://127.0.0.1:25114"}
---
apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata: {name: registry, namespace: flux-system}
spec: {interval: 1h, type: oci, url: "oci://127.0.0.1:25114/charts"}
---
apiVersion: source.toolkit.fluxcd.io/v1
kind: OCIRepository
metadata: {name: web, namespace: flux-system}
spec: {interval: 1h, url: "oci://127.0.0.1:25114/charts/web", ref: {tag: stable}}
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: exact, namespace: flux-system}
spec:
  interval: 1h
  targetNamespace: exact
  chart: {spec: {chart: web, version: "1.2.3", sourceRef: {kind: HelmRepository, name: index}}}
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: range, namespace: flux-system}
spec:
  interval: 1h
  targetNamespace: range
  chart: {spec: {chart: web, version: "~1.2", sourceRef: {kind: HelmRepository, name: index}}}
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: oci, namespace: flux-system}
spec:
  interval: 1h
  targetNamespace: oci
  chart: {spec: {chart: web, version: "1.2.3", sourceRef: {kind: HelmRepository, name: registry}}}
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: tag, namespace: flux-system}
spec:
  interval: 1h
  targetNamespace: tag
  chartRef: {kind: OCIRepository, name: web}
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: not-cached, namespace: flux-system}
spec:
  interval: 1h
  targetNamespace: not-cached
  chart: {spec: {chart: web, version: "9.0.0", sourceRef: {kind: HelmRepository, name: index}}}
