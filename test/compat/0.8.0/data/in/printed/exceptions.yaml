apiVersion: policies.kyverno.io/v1
kind: PolicyException
metadata:
  name: default-deny-shop
  namespace: shop
spec:
  policyRefs:
    - kind: ImageValidatingPolicy
      name: default-deny
  matchConditions:
    - name: in-namespace
      expression: request.namespace == "shop"
  images:
    # Pod/exempt
    - "127.0.0.1:25110/acme/tools:unsigned"
  expiresAt: "2027-03-31T00:00:00Z"
