# Environment variables of all functions: those that the config names in `…Env` and `env` keys, such
# as outcomes.key.secrets or registry credentials. Use references, which keep secrets out of this
# file and the template. CloudFormation resolves them at deploy time, so anyone who can read a
# function's configuration still sees the values.
#   COUNTERSIGN_SEAL_SECRET: "{{resolve:secretsmanager:countersign/seal}}"
#   EXAMPLE_EVENTS_TOKEN: "{{resolve:secretsmanager:countersign/example-events}}"
# A proxy goes here too: see docs/guides/networks.md.
#   HTTPS_PROXY: http://proxy.example.com:3128
{}
