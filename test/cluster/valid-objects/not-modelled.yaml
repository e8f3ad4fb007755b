# The scan checks these only in part. It has to say so, and must not refuse what the server admits.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: rules.example.com }
spec:
  group: example.com
  scope: Cluster
  names: { plural: rules, kind: Rule }
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties:
            sizes:
              type: array
              maxItems: 10
              items: { type: integer, x-kubernetes-validations: [{ rule: self > 0 }] }
              x-kubernetes-validations: [{ rule: self == oldSelf, message: is immutable }]
---
apiVersion: v1
kind: Node
metadata: { name: node }
spec: { podCIDRs: [192.0.2.0/24], taints: [{ key: gpu, effect: NoSchedule }] }
---
apiVersion: v1
kind: Event
metadata: { name: started }
involvedObject: { kind: Pod, name: web, namespace: default }
---
apiVersion: events.k8s.io/v1
kind: Event
metadata: { name: pulled }
eventTime: "2024-01-02T03:04:05.000000Z"
regarding: { kind: Pod, name: web, namespace: default }
type: Normal
action: Pull
reason: Pulled
reportingController: example.com/agent
reportingInstance: one
---
apiVersion: certificates.k8s.io/v1
kind: CertificateSigningRequest
metadata: { name: shop }
spec:
  signerName: example.com/shop
  usages: [client auth]
  request: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlHT01FSUNBUUF3RHpFTk1Bc0dBMVVFQXd3RWMyaHZjREFxTUFVR0F5dGxjQU1oQURlc2J4U2VlUjJ3VXRtVwpNUVZzVFhFdENlOVUyRzBiOW1PcjJxUllKRXNYb0FBd0JRWURLMlZ3QTBFQVFPOGx1RjVCMkp3SXFVSHVoSFg1CnZLbVZMN0RydmZVcEdPeFhQWTB1VCs5UEF0Ukp4MGUwMGpZZzRWL29PeDlieStnTUJ1M1BtNkc2ZjN0eUZVY3UKQmc9PQotLS0tLUVORCBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0K
---
apiVersion: networking.k8s.io/v1
kind: ServiceCIDR
metadata: { name: more }
spec: { cidrs: [192.0.2.0/24] }
---
apiVersion: networking.k8s.io/v1
kind: IPAddress
metadata: { name: 192.0.2.1 }
spec: { parentRef: { resource: services, namespace: default, name: web } }
---
apiVersion: storage.k8s.io/v1
kind: CSINode
metadata: { name: node }
spec: { drivers: [{ name: csi.example.com, nodeID: one }] }
---
apiVersion: storage.k8s.io/v1
kind: CSIStorageCapacity
metadata: { name: west }
storageClassName: fast
capacity: 1Ti
---
apiVersion: storage.k8s.io/v1
kind: VolumeAttachment
metadata: { name: data }
spec: { attacher: csi.example.com, nodeName: node, source: { persistentVolumeName: data } }
---
apiVersion: resource.k8s.io/v1
kind: DeviceClass
metadata: { name: gpu }
spec: { selectors: [{ cel: { expression: device.driver == "gpu.example.com" } }] }
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: { name: gpu }
spec: { devices: { requests: [{ name: gpu, exactly: { deviceClassName: gpu } }] } }
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaimTemplate
metadata: { name: gpu }
spec: { spec: { devices: { requests: [{ name: gpu, exactly: { deviceClassName: gpu } }] } } }
---
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: { name: node }
spec:
  driver: gpu.example.com
  nodeName: node
  pool: { name: node, generation: 1, resourceSliceCount: 1 }
