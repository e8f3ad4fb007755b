an object needs a name:
  of: configMap
  with: { metadata.name: null }
  refused: name or generateName is required
most names are subdomains:
  of: configMap
  with: { metadata.name: Shop }
  refused: a lowercase RFC 1123 subdomain
a prefix is held to the same rule:
  of: configMap
  with: { metadata.generateName: Shop- }
  refused: 'metadata.generateName: Invalid value: "Shop-"'
the name of a Namespace has no dots:
  of: namespace
  with: { metadata.name: a.b }
  refused: must not contain dots
the name of a StatefulSet has no dots:
  of: statefulSet
  with: { metadata.name: a.b }
  refused: must not contain dots
the name of a Service starts with a letter:
  of: service
  with: { metadata.name: 1st }
  refused: a DNS-1035 label
the name of a Role may have colons and capitals:
  of: role
  with: { metadata.name: "shop:Reader" }
no name has a percent sign:
  of: role
  with: { metadata.name: a%b }
  refused: may not contain '%'
a dot in the name of a Pod is a warning:
  of: pod
  with: { metadata.name: a.b }
  warns: [a DNS label is recommended]
a dot in the name of a Deployment is a warning:
  of: deployment
  with: { metadata.name: a.b }
  warns: [Pod names and hostnames]
a label key has one slash at most:
  of: configMap
  with: { metadata.labels: { a/b/c: d } }
  refused: a qualified name must consist of
a label value has 63 characters at most:
  of: configMap
  with: { metadata.labels.a: x*64 }
  refused: must be no more than 63 characters
control characters are shown escaped:
  of: configMap
  with: { metadata.labels.a: "é\n\e\u200b" }
  refused: '"é\n\x1b\u200b"'
the prefix of an annotation may have capitals:
  of: configMap
  with: { metadata.annotations: { Example.com/a: b } }
annotations may fill 256 KiB:
  of: configMap
  with: { metadata.annotations.a: x*262143 }
annotations may not have a byte more:
  of: configMap
  with: { metadata.annotations.a: x*262144 }
  refused: "Too long: may not be more than 262144 bytes"
a finalizer needs a domain:
  of: configMap
  with: { metadata.finalizers: [keep] }
  refused: neither a standard finalizer name
a custom resource gets a warning for a finalizer without a domain:
  of: oven
  with: { metadata.finalizers: [keep, keep.example.com] }
  warns: [prefer a domain-qualified, prefer a domain-qualified]
two finalizers exclude each other:
  of: configMap
  with: { metadata.finalizers: [orphan, foregroundDeletion] }
  refused: cannot be both set
an owner needs a uid:
  of: configMap
  with: { metadata.ownerReferences.0.uid: null }
  refused: metadata.ownerReferences.uid
only one owner is the controller:
  of: configMap
  with:
    metadata.ownerReferences.1: { apiVersion: v1, kind: Pod, name: a, uid: two, controller: true }
  refused: Only one reference
an owner that is named twice is kept once:
  of: configMap
  with:
    metadata.ownerReferences.1:
      { apiVersion: apps/v1, kind: Deployment, name: shop, uid: one, controller: true }
  has: { metadata.ownerReferences.1: null }
  warns: [contains duplicate entries;]
an update cannot start a deletion:
  of: configMap
  update: { metadata.deletionTimestamp: "2030-01-01T00:00:00Z" }
  refused: field is immutable
