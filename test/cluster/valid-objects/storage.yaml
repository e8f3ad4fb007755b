apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: data }
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 1Gi } }
  selector: { matchLabels: { tier: fast } }
  dataSource: { apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot, name: monday }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: clone }
spec:
  accessModes: [ReadWriteOncePod]
  resources: { requests: { storage: 1Gi } }
  dataSourceRef: { kind: PersistentVolumeClaim, name: data }
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: csi }
spec:
  accessModes: [ReadWriteOnce, ReadOnlyMany]
  capacity: { storage: 1Gi }
  claimRef: { name: data, namespace: default }
  volumeAttributesClassName: fast
  csi:
    driver: csi.example.com
    volumeHandle: one
    nodePublishSecretRef: { name: key, namespace: default }
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: local }
spec:
  accessModes: [ReadWriteOnce]
  capacity: { storage: 1Gi }
  local: { path: /mnt/disk }
  nodeAffinity:
    required:
      nodeSelectorTerms: [{ matchExpressions: [{ key: zone, operator: In, values: [west] }] }]
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: nfs }
spec:
  accessModes: [ReadWriteMany]
  capacity: { storage: 1Gi }
  nfs: { server: nfs.example.com, path: /data }
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: host }
spec: { accessModes: [ReadWriteOnce], capacity: { storage: 1Gi }, hostPath: { path: / } }
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: iscsi }
spec:
  accessModes: [ReadWriteOnce]
  capacity: { storage: 1Gi }
  iscsi:
    {
      targetPortal: "192.0.2.1:3260",
      iqn: "iqn.2001-04.com.example:disk",
      secretRef: { name: key },
    }
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: azurefile }
spec:
  accessModes: [ReadWriteOnce]
  capacity: { storage: 1Gi }
  azureFile: { secretName: key, shareName: data }
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: { name: fast }
provisioner: csi.example.com
parameters: { type: fast }
allowedTopologies: [{ matchLabelExpressions: [{ key: zone, values: [west] }] }]
---
apiVersion: storage.k8s.io/v1
kind: VolumeAttributesClass
metadata: { name: fast }
driverName: csi.example.com
parameters: { iops: "3000" }
---
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata: { name: csi.example.com }
spec:
  volumeLifecycleModes: [Persistent]
  tokenRequests: [{ audience: vault, expirationSeconds: 3600 }]
