apiVersion: v1
kind: Service
metadata:
  name: web
  annotations:
    service.kubernetes.io/topology-mode: Auto
    service.kubernetes.io/topology-aware-hints: Auto
spec:
  selector: { app: web }
  ipFamilies: [IPv4]
  ipFamilyPolicy: SingleStack
  sessionAffinity: ClientIP
  sessionAffinityConfig: { clientIP: { timeoutSeconds: 60 } }
  ports:
    - { name: http, port: 80, targetPort: http, appProtocol: http }
    - { name: dns, port: 53, protocol: UDP }
---
apiVersion: v1
kind: Service
metadata:
  name: balanced
  annotations: { service.beta.kubernetes.io/load-balancer-source-ranges: 192.0.2.0/24 }
spec:
  type: LoadBalancer
  externalIPs: [192.0.2.1]
  externalTrafficPolicy: Local
  loadBalancerClass: example.com/edge
  ports: [{ name: http, port: 80 }]
---
apiVersion: v1
kind: Service
metadata: { name: headless }
spec: { clusterIP: None, clusterIPs: [None], ipFamilies: [IPv4, IPv6], ports: [{ port: 80 }] }
---
apiVersion: v1
kind: Service
metadata: { name: alias }
spec: { type: ExternalName, externalName: db.example.com }
---
apiVersion: v1
kind: Endpoints
metadata: { name: web }
subsets:
  - addresses: [{ ip: 192.0.2.1, hostname: one, nodeName: node }]
    notReadyAddresses: [{ ip: 192.0.2.2 }]
    ports: [{ name: http, port: 80 }, { name: dns, port: 53, protocol: UDP }]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: { name: web }
addressType: IPv4
ports: [{ name: http, port: 80 }]
endpoints:
  - addresses: [192.0.2.1]
    hints: { forZones: [{ name: west }], forNodes: [{ name: node }] }
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: { name: named }
addressType: FQDN
endpoints: [{ addresses: [db.example.com] }]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: { name: six }
addressType: IPv6
endpoints: [{ addresses: ["2001:db8::1"] }]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: web
  annotations: { kubernetes.io/ingress.class: edge }
spec:
  ingressClassName: edge
  defaultBackend: { resource: { apiGroup: example.com, kind: Bucket, name: web } }
  tls: [{ hosts: ["*.example.com"], secretName: web }]
  rules:
    - host: web.example.com
      http:
        paths:
          - { path: /, pathType: Prefix, backend: { service: { name: web, port: { number: 80 } } } }
          - {
              pathType: ImplementationSpecific,
              backend: { service: { name: web, port: { name: http } } },
            }
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: { name: edge }
spec:
  controller: example.com/edge
  parameters: { apiGroup: example.com, kind: Edge, name: edge, scope: Namespace, namespace: edge }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: web }
spec:
  podSelector: { matchExpressions: [{ key: app, operator: In, values: [web] }] }
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{ protocol: TCP, port: 80, endPort: 90 }, { port: http }]
      from: [{ podSelector: {}, namespaceSelector: { matchLabels: { team: shop } } }]
  egress: [{ to: [{ ipBlock: { cidr: 192.0.2.0/24, except: [192.0.2.16/28] } }] }]
