# Environment variables of the controller alone: those that the config names under
# clusters[].controller. Use references, as in environment.yml.
#   PROD_CONTROLLER_TOKEN: "{{resolve:secretsmanager:countersign/prod-controller}}"
{}
