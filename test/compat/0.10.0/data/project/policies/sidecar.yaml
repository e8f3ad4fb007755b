# The config lists this exception, so it applies in every namespace.
apiVersion: policies.kyverno.io/v1
kind: PolicyException
metadata: {name: sidecar, namespace: mesh}
spec:
  policyRefs: [{name: unknown-signers, kind: ImageValidatingPolicy}]
  images: ["127.0.0.1:25110/mesh/proxy:1"]
