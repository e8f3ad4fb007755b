CPU is counted in cores or thousandths:
  of: pod
  with:
    {
      spec.containers.0.env:
        [{ name: A, valueFrom: { resourceFieldRef: { resource: limits.cpu, divisor: "1Mi" } } }],
    }
  refused: "only divisor's values 1m and 1"
memory is counted in whole units:
  of: pod
  with:
    {
      spec.containers.0.env:
        [
          {
            name: A,
            valueFrom: { resourceFieldRef: { resource: requests.memory, divisor: "1m" } },
          },
        ],
    }
  refused: with the memory resource
so is ephemeral storage:
  of: pod
  with:
    {
      spec.containers.0.env:
        [
          {
            name: A,
            valueFrom: { resourceFieldRef: { resource: limits.ephemeral-storage, divisor: "2Mi" } },
          },
        ],
    }
  refused: with the local ephemeral storage resource
and so are huge pages:
  of: pod
  with:
    {
      spec.containers.0.env:
        [
          {
            name: A,
            valueFrom: { resourceFieldRef: { resource: limits.hugepages-2Mi, divisor: "2Mi" } },
          },
        ],
    }
  refused: with the hugepages resource
a divisor counts in its canonical form:
  of: pod
  with:
    {
      spec.containers.0.env:
        [
          {
            name: A,
            valueFrom: { resourceFieldRef: { resource: limits.memory, divisor: "1024Ki" } },
          },
        ],
    }
an external IP is not unspecified:
  of: service
  with: { spec.externalIPs: ["0.0.0.0"] }
  refused: may not be unspecified
an external IP is not unspecified in IPv6:
  of: service
  with: { spec.externalIPs: ["::"] }
  refused: may not be unspecified
an external IP is not a loopback address:
  of: service
  with: { spec.externalIPs: ["127.1.0.1"] }
  refused: loopback range
an external IP is not the loopback address of IPv6:
  of: service
  with: { spec.externalIPs: ["::1"] }
  refused: loopback range
an external IP is not link-local:
  of: service
  with: { spec.externalIPs: ["169.254.0.1"] }
  refused: link-local range
an external IP is not link-local in IPv6:
  of: service
  with: { spec.externalIPs: ["febf::1"] }
  refused: link-local range
an external IP is not link-local multicast:
  of: service
  with: { spec.externalIPs: ["224.0.0.5"] }
  refused: link-local multicast
an external IP is not link-local multicast in IPv6:
  of: service
  with: { spec.externalIPs: ["ff12::1"] }
  refused: link-local multicast
an external IP may be private:
  of: service
  with: { spec.externalIPs: ["10.1.2.3", "fd00::1", "224.0.1.1"] }
a credential spec has a name and a text:
  of: pod
  with:
    { spec.securityContext.windowsOptions: { gmsaCredentialSpecName: A_b, gmsaCredentialSpec: "" } }
  refused: cannot be an empty string
a Windows user name is not empty:
  of: pod
  with: { spec.containers.0.securityContext.windowsOptions: { runAsUserName: "" } }
  refused: cannot be an empty string
a Windows user name has no control characters:
  of: pod
  with: { spec.containers.0.securityContext.windowsOptions: { runAsUserName: "a\tb" } }
  refused: control characters
a Windows user name has one domain:
  of: pod
  with: { spec.containers.0.securityContext.windowsOptions: { runAsUserName: "a\\b\\c" } }
  refused: more than one backslash
a Windows user name has a domain in one of two formats:
  of: pod
  with: { spec.containers.0.securityContext.windowsOptions: { runAsUserName: ".a\\b" } }
  refused: NetBios nor the DNS format
a Windows user name has a user after its domain:
  of: pod
  with: { spec.containers.0.securityContext.windowsOptions: { runAsUserName: "corp\\" } }
  refused: User cannot be empty
a Windows user name is more than periods:
  of: pod
  with: { spec.containers.0.securityContext.windowsOptions: { runAsUserName: ". ." } }
  refused: only periods or spaces
a Windows user name is no mail address:
  of: pod
  with: { spec.containers.0.securityContext.windowsOptions: { runAsUserName: "a@b" } }
  refused: cannot contain the following
a Windows user name is short:
  of: pod
  with:
    {
      spec.containers.0.securityContext.windowsOptions:
        {
          runAsUserName: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa,
        },
    }
  refused: longer than 104
a Windows user name may have spaces and a domain:
  of: pod
  with: { spec.securityContext.windowsOptions: { runAsUserName: "NT AUTHORITY\\NETWORK SERVICE" } }
a host process needs the network of the host:
  of: pod
  with: { spec.securityContext.windowsOptions: { hostProcess: true } }
  refused: hostNetwork must be true
a host process may be a whole Pod:
  of: pod
  with: { spec.securityContext.windowsOptions: { hostProcess: true }, spec.hostNetwork: true }
a container is a host process if its Pod is:
  of: pod
  with:
    {
      spec.securityContext.windowsOptions: { hostProcess: true },
      spec.containers.0.securityContext.windowsOptions: { hostProcess: false },
      spec.hostNetwork: true,
    }
  refused: must be identical
a host process has no other containers beside it:
  of: pod
  with:
    {
      spec.containers.0.securityContext.windowsOptions: { hostProcess: true },
      spec.initContainers: [{ name: i, image: i }],
      spec.hostNetwork: true,
    }
  refused: all containers must be HostProcess
a container uses a claim of its Pod:
  of: pod
  with:
    {
      spec.resourceClaims:
        [{ name: gpu, resourceClaimName: a }, { name: nic, resourceClaimTemplateName: b }],
      spec.containers.0.resources.claims:
        [{ name: gpu, request: a }, { name: gpu, request: b }, { name: nic }],
    }
a container names no other claim:
  of: pod
  with:
    {
      spec.resourceClaims: [{ name: gpu, resourceClaimName: a }],
      spec.containers.0.resources.claims: [{ name: nic }],
    }
  refused: must be one of the names
nor one of a Pod that has none:
  of: pod
  with: { spec.containers.0.resources.claims: [{ name: nic }, { name: "" }] }
  refused: which is empty
a claim is used once:
  of: pod
  with:
    {
      spec.resourceClaims: [{ name: gpu, resourceClaimName: a }],
      spec.containers.0.resources.claims: [{ name: gpu }, { name: gpu, request: a }],
    }
  refused: Duplicate value
a request of a claim is used once:
  of: pod
  with:
    {
      spec.resourceClaims: [{ name: gpu, resourceClaimName: a }],
      spec.containers.0.resources.claims:
        [{ name: gpu, request: A }, { name: gpu, request: A }, { name: gpu }],
    }
  refused: Duplicate value
a claim has one source:
  of: pod
  with:
    {
      spec.resourceClaims:
        [{ name: a }, { name: b, resourceClaimName: A, resourceClaimTemplateName: B }],
    }
  refused: at most one of
claims have distinct labels as names:
  of: pod
  with:
    {
      spec.resourceClaims:
        [
          { name: gpu, resourceClaimName: a },
          { name: gpu, resourceClaimName: a },
          { name: G, resourceClaimName: a },
          { name: "", resourceClaimName: a },
        ],
    }
  refused: Duplicate value
a Job is managed by a path under a domain:
  of: job
  with: { spec.managedBy: kueue }
  refused: domain-prefixed path
that path is well formed and short:
  of: job
  with:
    { spec.managedBy: Example.com/a bcccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc }
  refused: Too long
a Job may be managed by a queue:
  of: job
  with: { spec.managedBy: kueue.x-k8s.io/multikueue }
a failure policy takes exit codes and conditions:
  of: job
  with:
    {
      spec.podFailurePolicy:
        {
          rules:
            [
              {
                action: FailJob,
                onExitCodes: { operator: In, values: [1, 42], containerName: app },
              },
              { action: FailIndex, onExitCodes: { operator: NotIn, values: [0] } },
              { action: Ignore, onPodConditions: [{ type: DisruptionTarget }] },
            ],
        },
    }
a rule has a known action:
  of: job
  with:
    {
      spec.podFailurePolicy:
        {
          rules:
            [
              { action: Retry, onPodConditions: [{ type: DisruptionTarget }] },
              { onPodConditions: [{ type: DisruptionTarget }] },
            ],
        },
    }
  refused: 'Unsupported value: "Retry"'
only a Job with a limit for each index fails an index:
  of: job
  with:
    {
      spec.backoffLimitPerIndex: null,
      spec.podFailurePolicy:
        { rules: [{ action: FailIndex, onPodConditions: [{ type: DisruptionTarget }] }] },
    }
  refused: requires the backoffLimitPerIndex
a rule has either exit codes or conditions:
  of: job
  with: { spec.podFailurePolicy: { rules: [{ action: Count }] } }
  refused: specifying one of
a rule does not have both:
  of: job
  with:
    {
      spec.podFailurePolicy:
        {
          rules:
            [
              {
                action: FailJob,
                onExitCodes: { operator: In, values: [1] },
                onPodConditions: [{ type: DisruptionTarget }],
              },
            ],
        },
    }
  refused: specifying both
exit codes are of a container of the Job:
  of: job
  with:
    {
      spec.podFailurePolicy:
        {
          rules:
            [
              { action: FailJob, onExitCodes: { operator: Is, values: [1], containerName: other } },
              { action: FailJob, onExitCodes: { operator: "", values: [1] } },
            ],
        },
    }
  refused: must be one of the container
exit codes are ordered, distinct and not zero:
  of: job
  with:
    {
      spec.podFailurePolicy:
        {
          rules:
            [
              { action: FailJob, onExitCodes: { operator: In, values: [2, 0, 2] } },
              { action: FailJob, onExitCodes: { operator: In, values: [] } },
            ],
        },
    }
  refused: must be ordered
a condition has a type and a status:
  of: job
  with:
    {
      spec.podFailurePolicy:
        { rules: [{ action: Count, onPodConditions: [{ type: a b, status: "Yes" }] }] },
    }
  refused: 'Unsupported value: "Yes"'
a failure policy has few rules:
  of: job
  with:
    {
      spec.podFailurePolicy:
        {
          rules:
            [
              &rule { action: FailJob, onExitCodes: { operator: In, values: [1] } },
              *rule,
              *rule,
              *rule,
              *rule,
              *rule,
              *rule,
              *rule,
              *rule,
              *rule,
              *rule,
              *rule,
              *rule,
              *rule,
              *rule,
              *rule,
              *rule,
              *rule,
              *rule,
              *rule,
              *rule,
            ],
        },
    }
  refused: Too many
a success policy takes indexes and counts:
  of: job
  with:
    {
      spec.completions: 5,
      spec.successPolicy:
        { rules: [{ succeededIndexes: "0,2-4", succeededCount: 4 }, { succeededCount: 1 }] },
    }
a success policy is for an indexed Job:
  of: job
  with:
    {
      spec.completionMode: NonIndexed,
      spec.backoffLimitPerIndex: null,
      spec.successPolicy: { rules: [{ succeededCount: 1 }] },
    }
  refused: requires indexed completion mode
a success policy has a rule:
  of: job
  with: { spec.completions: 5, spec.successPolicy: { rules: [] } }
  refused: at least one rules
a rule of success says something:
  of: job
  with: { spec.completions: 5, spec.successPolicy: { rules: [{}] } }
  refused: at least one of succeededCount
the indexes of a success are of the Job:
  of: job
  with:
    {
      spec.completions: 5,
      spec.successPolicy: { rules: [{ succeededIndexes: "5" }, { succeededIndexes: "1-5" }] },
    }
  refused: too large index
those indexes rise:
  of: job
  with:
    {
      spec.completions: 5,
      spec.successPolicy: { rules: [{ succeededIndexes: "2,1" }, { succeededIndexes: "3-3" }] },
    }
  refused: non-increasing order
those indexes are numbers and ranges:
  of: job
  with:
    {
      spec.completions: 5,
      spec.successPolicy:
        {
          rules:
            [{ succeededIndexes: a }, { succeededIndexes: "1-2-3" }, { succeededIndexes: "1-" }],
        },
    }
  refused: cannot convert string
a count of successes can be reached:
  of: job
  with:
    {
      spec.completions: 5,
      spec.successPolicy:
        {
          rules:
            [
              { succeededCount: 6 },
              { succeededCount: 2, succeededIndexes: "1" },
              { succeededCount: -1 },
            ],
        },
    }
  refused: must be less than or equal
no more indexes may fail than there are:
  of: job
  with: { spec.maxFailedIndexes: 3 }
  refused: must be less than or equal to completions
an indexed Job has a bounded parallelism:
  of: job
  with: { spec.parallelism: 100001 }
  refused: when completion mode is Indexed
a huge Job with a limit for each index bounds its failures:
  of: job
  with: { spec.completions: 100001, spec.parallelism: 10001 }
  refused: must be specified when completions is above
and that bound is low:
  of: job
  with: { spec.completions: 200000, spec.maxFailedIndexes: 100001 }
  refused: must be less than or equal to 10000
the name of an indexed Job gives host names:
  of: job
  with: { metadata.name: a.b }
  refused: invalid DNS label
the policies of a CronJob are those of a Job:
  of: cronJob
  with: { spec.jobTemplate.spec.podFailurePolicy: { rules: [{ action: Count }] } }
  refused: "spec.jobTemplate.spec.podFailurePolicy.rules[0]"
