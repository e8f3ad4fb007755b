apiVersion: v1
kind: Pod
metadata: {name: on-host, namespace: shop}
spec: {hostNetwork: true, containers: [{name: main, image: "registry.example.com/web:1"}]}
