a selector matches its template:
  of: deployment
  with: { spec.template.metadata.labels.tier: db }
  refused: "`selector` does not match template `labels`"
a selector is required:
  of: replicaSet
  with: { spec.selector: null }
  refused: "spec.selector: Required value"
a selector has known operators:
  of: deployment
  with: { spec.selector.matchExpressions.0.operator: Is }
  refused: not a valid selector operator
a selector is immutable:
  of: daemonSet
  update: { spec.selector.matchLabels.a: b, spec.template.metadata.labels.a: b }
  refused: field is immutable
a template is validated like a Pod:
  of: podTemplate
  with: { template.spec.containers.0.name: App }
  refused: "template.spec.containers[0].name: Invalid value"
the image of a template may be a blank:
  of: deployment
  with: { spec.template.spec.containers.0.image: " " }
replicated Pods run forever:
  of: replicationController
  with: { spec.template.spec.restartPolicy: Never, spec.template.spec.activeDeadlineSeconds: 1 }
  refused: 'supported values: "Always"'
a rollout has to make progress:
  of: deployment
  with: { spec.strategy.rollingUpdate.maxUnavailable: 0% }
  refused: may not be 0 when `maxSurge` is 0
Recreate has no rolling update:
  of: deployment
  update: { spec.strategy.type: Recreate }
  refused: "spec.strategy.rollingUpdate: Forbidden"
a DaemonSet surges or is unavailable:
  of: daemonSet
  with: { spec.updateStrategy.rollingUpdate.maxSurge: 1 }
  refused: may not be set when maxUnavailable is non-zero
a Scale is not negative:
  of: deployment
  update: { spec.replicas: -1 }
  via: scale
  refused: must be greater than or equal to 0
a StatefulSet mounts its claims:
  of: statefulSet
  with: { spec.template.spec.containers.0.volumeMounts: [{ name: data, mountPath: /data }] }
a StatefulSet mounts nothing that is undeclared:
  of: statefulSet
  with: { spec.template.spec.containers.0.volumeMounts: [{ name: logs, mountPath: /logs }] }
  refused: 'Not found: "logs"'
the claims of a StatefulSet are immutable:
  of: statefulSet
  update: { spec.volumeClaimTemplates.0.spec.resources.requests.storage: 2Gi }
  refused: updates to statefulset spec
a Job needs a restart policy:
  of: job
  with: { spec.template.spec.restartPolicy: null }
  refused: 'valid values: "OnFailure", "Never"'
a selector of a Job has to be declared manual:
  of: job
  with: { spec.selector.matchLabels.a: b, spec.template.metadata.labels.a: b }
  refused: "`selector` not auto-generated"
a copied Job has the labels of another:
  of: job
  with: { spec.template.metadata.labels: { controller-uid: other, job-name: other } }
  refused: "labels[controller-uid]: Invalid value"
the template of a Job is immutable:
  of: job
  update: { spec.template.spec.containers.0.image: app:2 }
  refused: field is immutable
a suspended Job can be placed:
  of: job
  with: { spec.suspend: true }
  update: { spec.template.spec.nodeSelector.zone: a }
a schedule has five fields:
  of: cronJob
  with: { spec.schedule: 0 0 0 * * * }
  refused: expected exactly 5 fields
Sunday is not 7:
  of: cronJob
  with: { spec.schedule: 0 0 * * 7 }
  refused: above maximum (6)
a schedule has no last day:
  of: cronJob
  with: { spec.schedule: 0 0 L * * }
  refused: failed to parse int from L
a schedule may be a word:
  of: cronJob
  with: { spec.schedule: "@daily" }
a schedule names no time zone:
  of: cronJob
  with: { spec.schedule: TZ=UTC 0 0 * * * }
  refused: use timeZone field instead
a time zone must exist:
  of: cronJob
  with: { spec.timeZone: Europe/Berln }
  refused: unknown time zone Europe/Berln
the case of a time zone counts:
  of: cronJob
  with: { spec.timeZone: europe/berlin }
  refused: unknown time zone europe/berlin
a time zone may have several names:
  of: cronJob
  with: { spec.timeZone: Asia/Kolkata }
  has: { spec.timeZone: Asia/Kolkata }
the name of a CronJob leaves room for a suffix:
  of: cronJob
  with: { metadata.name: x*53 }
  refused: no more than 52 characters
