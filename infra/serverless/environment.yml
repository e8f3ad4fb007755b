# Environment variables of all functions: those that the config names by `…Env` and `env`, such as
# outcomes.key.secrets or registry logins. Use references, which keep secrets out of this file and
# of the template. CloudFormation resolves them when it deploys, so anyone who may read a function's
# configuration still sees the values.
#   COUNTERSIGN_SEAL_SECRET: "{{resolve:secretsmanager:countersign/seal}}"
{}
