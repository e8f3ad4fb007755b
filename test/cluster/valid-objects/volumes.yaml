apiVersion: v1
kind: Pod
metadata: { name: volumes }
spec:
  containers:
    - name: web
      image: web:1
      volumeMounts:
        - { name: scratch, mountPath: /tmp, subPath: web }
        - { name: host, mountPath: /host, readOnly: true, recursiveReadOnly: Enabled }
      volumeDevices: [{ name: claim, devicePath: /dev/data }]
  volumes:
    - { name: scratch, emptyDir: { sizeLimit: 1Gi } }
    - { name: host, hostPath: { path: /var/log, type: Directory } }
    - { name: claim, persistentVolumeClaim: { claimName: data } }
    - { name: settings, configMap: { name: settings, items: [{ key: a, path: a, mode: 256 }] } }
    - { name: key, secret: { secretName: key } }
    - { name: share, nfs: { server: nfs.example.com, path: /data } }
    - { name: source, gitRepo: { repository: source, directory: . } }
    - { name: vault, csi: { driver: csi.example.com, nodePublishSecretRef: { name: key } } }
    - name: about
      downwardAPI:
        items:
          - { path: labels, fieldRef: { fieldPath: metadata.labels } }
          - { path: cpu, resourceFieldRef: { containerName: web, resource: limits.cpu } }
    - name: all
      projected:
        sources:
          - secret: { name: key, items: [{ key: a, path: a }] }
          - configMap: { name: settings, items: [{ key: b, path: b }] }
          - serviceAccountToken: { path: token, expirationSeconds: 3600 }
    - name: own
      ephemeral:
        volumeClaimTemplate:
          metadata: { labels: { app: web } }
          spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
---
# Before 1.35, the API server drops this volume.
apiVersion: v1
kind: Pod
metadata: { name: image-volume }
spec:
  containers: [{ name: web, image: web:1, volumeMounts: [{ name: model, mountPath: /model }] }]
  volumes: [{ name: model, image: { reference: model:1, pullPolicy: Always } }]
---
apiVersion: v1
kind: Pod
metadata: { name: drivers }
spec:
  containers: [{ name: web, image: web:1 }]
  volumes:
    - name: gcepersistentdisk
      gcePersistentDisk: { pdName: disk, partition: 1 }
    - name: awselasticblockstore
      awsElasticBlockStore: { volumeID: vol-1, partition: 1 }
    - name: iscsi
      iscsi:
        {
          targetPortal: "192.0.2.1:3260",
          iqn: "iqn.2001-04.com.example:disk",
          lun: 1,
          initiatorName: eui.0123456789abcdef,
          chapAuthSession: true,
          secretRef: { name: key },
        }
    - name: glusterfs
      glusterfs: { endpoints: gluster, path: data }
    - name: flocker
      flocker: { datasetName: data }
    - name: rbd
      rbd: { monitors: ["192.0.2.1:6789"], image: data, secretRef: { name: key } }
    - name: cinder
      cinder: { volumeID: vol-1, secretRef: { name: key } }
    - name: cephfs
      cephfs: { monitors: ["192.0.2.1:6789"], secretRef: { name: key } }
    - name: quobyte
      quobyte: { registry: "a.example.com:7861,b.example.com:7861", volume: data }
    - name: fc
      fc: { targetWWNs: [500a0982991b8dc5], lun: 1 }
    - name: flexvolume
      flexVolume: { driver: example.com/lvm, options: { size: 1g } }
    - name: azurefile
      azureFile: { secretName: key, shareName: data }
    - name: vspherevolume
      vsphereVolume: { volumePath: data.vmdk }
    - name: photonpersistentdisk
      photonPersistentDisk: { pdID: disk }
    - name: portworxvolume
      portworxVolume: { volumeID: vol-1 }
    - name: azuredisk
      azureDisk: { diskName: data, diskURI: /subscriptions/a/data, kind: Managed }
    - name: storageos
      storageos: { volumeName: data, secretRef: { name: key } }
    - name: scaleio
      scaleIO: { gateway: gateway, system: one, volumeName: data, secretRef: { name: key } }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: restored }
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 1Gi } }
  storageClassName: fast
  selector: { matchLabels: { tier: fast } }
  dataSource: { apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot, name: nightly }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: cloned }
spec:
  accessModes: [ReadWriteOncePod]
  resources: { requests: { storage: 1Gi } }
  dataSourceRef: { kind: PersistentVolumeClaim, name: restored }
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: glusterfs }
spec:
  accessModes: [ReadWriteMany]
  capacity: { storage: 1Gi }
  glusterfs: { endpoints: gluster, path: data }
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: rbd }
spec:
  accessModes: [ReadWriteMany]
  capacity: { storage: 1Gi }
  rbd: { monitors: ["192.0.2.1:6789"], image: data, secretRef: { name: key, namespace: default } }
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: cinder }
spec:
  accessModes: [ReadWriteMany]
  capacity: { storage: 1Gi }
  cinder: { volumeID: vol-1, secretRef: { name: key, namespace: default } }
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: cephfs }
spec:
  accessModes: [ReadWriteMany]
  capacity: { storage: 1Gi }
  cephfs: { monitors: ["192.0.2.1:6789"], secretRef: { name: key, namespace: default } }
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: flexvolume }
spec:
  accessModes: [ReadWriteMany]
  capacity: { storage: 1Gi }
  flexVolume: { driver: example.com/lvm, options: { size: 1g } }
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: storageos }
spec:
  accessModes: [ReadWriteMany]
  capacity: { storage: 1Gi }
  storageos: { volumeName: data, secretRef: { name: key, namespace: default } }
