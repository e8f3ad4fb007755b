output "endpoint" {
  description = "The value for `endpoint` in the config: one URL, or a Function URL for each function."
  value = [
    local.build.endpoint,
    { for name, url in aws_lambda_function_url.this : replace(name, "image-review", "imageReview") => trimsuffix(url.function_url, "/") },
  ][local.has_api ? 0 : 1]
}

output "domain_targets" {
  description = "For each domain of the HTTP API, the `name` and `zone_id` that its DNS record points at."
  value = {
    for host, domain in aws_apigatewayv2_domain_name.this : host => {
      name    = domain.domain_name_configuration[0].target_domain_name
      zone_id = domain.domain_name_configuration[0].hosted_zone_id
    }
  }
}

output "keys" {
  description = "For each created key, its `arn` and the `reference` for the config or a policy."
  value       = { for kind, key in aws_kms_key.this : kind => { arn = key.arn, reference = "awskms:///${aws_kms_alias.this[kind].name}" } }
}

output "given_key_arns" {
  description = "The existing keys behind the other aliases that the config and the policies name."
  value       = { for name, alias in data.aws_kms_alias.given : name => alias.target_key_arn }
}

output "function_names" {
  description = "The Lambda functions, by function. Callers use the alias `live`."
  value       = { for name, function in aws_lambda_function.this : name => function.function_name }

  # This check depends on the aliases, so in `terraform_data.checks` their errors would hide all others.
  precondition {
    condition     = length(local.moved_aliases) == 0
    error_message = "Another deployment has given the traffic to ${join(", ", local.moved_aliases)} since this build was made. Merge its changes, and run `npm run deploy` again."
  }
}

output "log_groups" {
  description = "The log groups, by function."
  value       = { for name, group in aws_cloudwatch_log_group.this : name => group.name }
}

output "role_arns" {
  description = "The roles, by function. `controller` is the principal of an EKS access entry."
  value       = local.role_arns
}

output "role_policies" {
  description = "The IAM policy that each role needs, as JSON."
  value       = merge(local.function_policies, local.scheduler_policies)
}

output "alarm_topic_arns" {
  description = "The SNS topics that alarms are sent to."
  value       = local.topics
}
