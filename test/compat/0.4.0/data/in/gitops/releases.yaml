apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: flux, namespace: flux-system}
spec:
  interval: 1h
  targetNamespace: flux
  chart: {spec: {chart: gitops/charts/web, sourceRef: {kind: GitRepository, name: flux-system}}}
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: argo, namespace: argocd}
spec:
  project: default
  destination: {name: in-cluster, namespace: argo}
  source: {repoURL: "https://git.example.com/shop.git", path: gitops/charts/web}
---
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {name: stages, namespace: argocd}
spec:
  generators: [{list: {elements: [{stage: staging}]}}]
  template:
    metadata: {name: "web-{{stage}}"}
    spec:
      project: default
      destination: {name: in-cluster, namespace: "{{stage}}"}
      source: {repoURL: "https://git.example.com/shop.git", path: gitops/charts/web}
