apiVersion: v1
kind: Pod
metadata:
  annotations:
    config.kubernetes.io/origin: |
      path: ../base/pod.yaml
  labels:
    stage: production
  name: web
  namespace: shop
spec:
  containers:
  - image: registry.example.com/web:1
    name: web
  hostPID: true
