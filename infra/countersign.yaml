# yaml-language-server: $schema=./countersign.schema.json
#
# Countersign's configuration. `countersign build` validates this file and embeds it, with the
# policies, in the functions. It contains no secrets, only the names of the environment variables
# (Lambda, Node) or bindings (Workers) that hold them.

# Folder with the policy documents, relative to this file.
policies: policies

# Pin images to their digests only in Pods, so that Helm, Terraform and GitOps tools see no drift.
# This is the default. With workloads, their templates are pinned too. See docs/guides/pinning.md.
pin: pods

# Where the clusters reach the functions. A webhook calls <endpoint>/v1/<cluster>/<token>/ivpol/<mutate|validate>/…
endpoint: https://admission.example.com
# Or one URL for each function, as with Function URLs:
# endpoint:
#   mutate: https://abc.lambda-url.eu-central-1.on.aws
#   validate: https://def.lambda-url.eu-central-1.on.aws
#   # Required if a cluster has imageReview.
#   imageReview: https://ghi.lambda-url.eu-central-1.on.aws

outcomes:
  # Mutate passes its results to validate in a seal. The sealing key is derived hourly from an
  # HMAC_256 key in KMS.
  key:
    kms: awskms:///alias/countersign-seal
  # Without KMS, use secrets. The first creates seals, and any of them can verify one. Each variable
  # holds at least 32 random bytes in base64 (`openssl rand -base64 32`).
  # key:
  #   secrets:
  #     - id: '1'
  #       env: COUNTERSIGN_SEAL_SECRET
  # How long a seal is valid, at most 300.
  lifetimeSeconds: 120
  # What validate does with an image that no seal covers: verify it, or deny it.
  onMissing: verify

kms:
  # Region of awskms:// references that are not ARNs.
  region: eu-central-1
  # Region of the replica to use for a multi-region key (mrk-…) whose ARN is in another region.
  # preferRegion: eu-central-1
  # Endpoints an awskms:// reference may name. Signed requests go there, so list only your own.
  # endpoints: [https://kms.eu-central-1.amazonaws.com]
  # Also have the key service verify each signature, for its audit trail and so that disabling a key
  # takes effect sooner.
  # verifyRemotely: true
  # The transit engine for hashivault:// and openbao:// keys. tokenEnv names a variable with a token
  # that may read them. For a private CA on Lambda, set NODE_EXTRA_CA_CERTS, which all hosts share.
  # vault:
  #   address: https://vault.example.com:8200
  #   tokenEnv: VAULT_TOKEN # or aws: { role: NAME }, or kubernetes: { role: NAME }
  #   mount: transit
  #   namespace: admin/eu
# registries:
#   # Non-public hosts that may be contacted. All others are refused.
#   allow: [registry.internal]
#   # Development registries without TLS.
#   plainHttp: [localhost:5000]
#   # Registries that answer the path of the referrers API with a page.
#   noReferrersApi: [registry.example.com]
#   credentials:
#     - host: ghcr.io
#       usernameEnv: GHCR_USERNAME
#       passwordEnv: GHCR_TOKEN
#     - dockerConfigEnv: DOCKER_CONFIG_JSON
#     # Cloud credentials are sent only to that cloud's own registries.
#     - provider: amazon # ECR, with the role of the function: ecr:GetAuthorizationToken
#     - provider: google # Artifact and Container Registry
#       serviceAccountKeyEnv: GOOGLE_KEY # or workloadIdentityProvider, or metadataServer
#     - provider: azure # Container Registry, with an application
#       tenantEnv: AZURE_TENANT_ID
#       clientIdEnv: AZURE_CLIENT_ID
#       clientSecretEnv: AZURE_CLIENT_SECRET # or tokenFileEnv, or awsRole: true
#       hosts: [shop.azurecr.io]
#     - provider: github # ghcr.io, with a token
#       tokenEnv: GITHUB_TOKEN
#   # Pull secrets that policies name in credentials.secrets and source.PullSecrets.
#   secrets:
#     - name: kyverno/regcred
#       dockerConfigEnv: REGCRED_JSON

# Sigstore trusted roots, which policies select by TUF mirror (cosign.tuf). The functions never
# contact a mirror: `countersign trust` refreshes the files, and adds the first entry. Without one,
# the bundled copy of the public-good root is used.
# trust:
#   - trustedRoot: trusted_root.json
#   - mirror: https://tuf-repo.github.com
#     trustedRoot: github.json
#     # The mirror's initial TUF root. Policies that name one must name the same.
#     root: github-root.json

# Hosts that policies may call with http.get and http.post. Without this section, none.
# http:
#   allow: [scans.example.com]
#   # Development hosts without TLS.
#   plainHttp: [localhost:8080]
#   # Allow namespaced policies too. Their authors can then send request data to these hosts.
#   namespacedPolicies: false

# Update policies without redeploying: the functions poll a file signed by `countersign bundle`.
# policyBundle:
#   # Or url: https://…, or for a Worker r2: {binding: POLICIES, key: bundles/prod.json}
#   s3: s3://countersign-policies/bundles/prod.json
#   # The signing key: a KMS key, or file: policies.pub with a PEM public key.
#   key:
#     kms: awskms:///alias/countersign-policies-prod
#   # How often to check for a new bundle. A review triggers the check but does not wait for it.
#   refreshSeconds: 60
#   # Raise an alarm if no refresh succeeds for this long. The policies stay in force.
#   maxAgeSeconds: 3600
#   # Until a bundle is loaded: use the embedded policies, or deny.
#   onUnavailable: embedded

# Show denials and findings as Events and reports in the clusters that have an `events` login.
# events:
#   sinks:
#     - kind: kubernetes

clusters:
  - name: example
    # SHA-256 of the token in the URL. This hash is a placeholder that matches no token:
    # `countersign tokens new --cluster example` replaces it. A rotation adds a second hash.
    tokens:
      - "0000000000000000000000000000000000000000000000000000000000000000"
    # SHA-256 of bearer tokens to require as well. Needs an AdmissionConfiguration.
    # bearer: []
    # Allowed source addresses, such as the NAT addresses of the control plane.
    # cidrs: [203.0.113.0/24, 2001:db8::/32]
    # Accepted client certificates, with mutual TLS. A certificate must match each list given.
    # mtls:
    #   fingerprints: [<SHA-256 of the certificate, 64 hex characters>]
    #   subjects: ['CN=kube-apiserver,O=example']
    # The policies and exceptions for this cluster. Both default to all.
    # policies: [signed-images]
    # exceptions: [shop/legacy-builds]
    # In audit mode, denials become warnings and audit annotations.
    # mode: enforce
    # limits:
    #   bodyBytes: 4000000
    #   # Per instance, best effort.
    #   concurrentReviews: 50
    # Version of the API server. Determines which features `countersign webhooks` uses.
    # kubernetes: '1.31'
    # timeoutSeconds of the two webhooks. Setting them here gives the functions one more second.
    timeouts:
      mutateSeconds: 10
      validateSeconds: 5
    # Read-only access to this cluster. Required for namespaceObject, resource.get, resource.list,
    # and namespaceSelector in namespaced policies and image reviews. The token belongs to a service
    # account that may get namespaces and whatever the policies read, for example:
    #   rules:
    #     - {apiGroups: [""], resources: [namespaces], verbs: [get]}
    #     - {apiGroups: [""], resources: [configmaps], verbs: [get, list]}
    # The results are not sealed. Namespaces are cached for 30 seconds, and everything else for one
    # review.
    # api:
    #   server: https://api.example.com:6443
    #   tokenEnv: EXAMPLE_CLUSTER_TOKEN
    #   # The cluster's CA in PEM, embedded at build time. Workers trust only public CAs.
    #   caFile: example-ca.pem
    # The login with which the kubernetes event sink writes Events and reports to this cluster. Use
    # a service account of its own.
    # events:
    #   server: https://api.example.com:6443
    #   tokenEnv: EXAMPLE_EVENTS_TOKEN
    #   caFile: example-ca.pem
    # Log in to registries with the imagePullSecrets of Pods. Needs bearer, mtls or cidrs.
    # pullSecrets:
    #   server: https://api.example.com:6443
    #   tokenEnv: EXAMPLE_PULL_SECRETS_TOKEN
    #   namespaces: [shop]
    # Settings for `countersign webhooks`. kube-system, kube-node-lease and namespaces labelled
    # countersign.dev/break-glass are already excluded.
    # webhooks:
    #   namespaceSelector:
    #     matchExpressions: [{key: tier, operator: NotIn, values: [sandbox]}]
    #   # Overrides endpoint for this cluster, such as with the mutual TLS domain.
    #   endpoint: https://mtls.example.com
    #   # Nodes and certificate requests never wait for a webhook.
    #   excludeBootstrap: true
    #   # The CA of the endpoint, if it is not a public one.
    #   caFile: endpoint-ca.pem
    # Serve ImagePolicyWebhook at <endpoint>/v1/<cluster>/<token>/image-review. An ImageReview has
    # only images, the namespace and *.image-policy.k8s.io/* annotations. If some policies need
    # more, list the others under policies.
    # imageReview: true
    # imageReview:
    #   # signed-images cannot be listed, because it reads volumes and the old Pod.
    #   policies: [reviewed-images]
    #   # How long the API server caches admissions and denials; 0 disables caching. Policy changes
    #   # are delayed by up to this long.
    #   allowTTLSeconds: 300
    #   denyTTLSeconds: 30
    # notAfter: 2027-12-31T00:00:00Z
