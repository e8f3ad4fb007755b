apiVersion: v1
kind: Pod
metadata: {name: fixed, namespace: shop}
spec: {containers: [{name: main, image: "registry.example.com/web:1"}]}
---
apiVersion: v1
kind: Pod
metadata: {name: floating, namespace: shop}
spec: {containers: [{name: main, image: "registry.example.com/web:latest"}]}
---
apiVersion: v1
kind: Pod
metadata: {name: tool, namespace: shop}
spec: {containers: [{name: main, image: "registry.example.com/web:latest"}]}
---
apiVersion: v1
kind: Pod
metadata: {name: on-host, namespace: shop}
spec: {hostNetwork: true, containers: [{name: main, image: "registry.example.com/web:1"}]}
