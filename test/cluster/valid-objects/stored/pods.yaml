apiVersion: v1
kind: ServiceAccount
metadata: { name: default, namespace: default }
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: { name: stored }
value: 1000
---
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata: { name: stored }
handler: runc
overhead: { podFixed: { cpu: 100m } }
