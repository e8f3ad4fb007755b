locals {
  namespace = "Countersign/${var.stage}"
  topics    = concat(aws_sns_topic.alarms[*].arn, var.alarm_topic_arns)

  # Most metrics are embedded in the functions' log lines. These filters count the rest.
  filter_patterns = {
    Inconclusive   = "($.event = \"decision\") && ($.cause = \"inconclusive\")"
    SealsAbsent    = "($.event = \"decision\") && ($.seal = \"absent\")"
    SealsRefused   = "($.event = \"decision\") && ($.seal = \"refused*\")"
    RefusedCallers = "$.event = \"refused\""
    Faults         = "($.event = \"start\") || ($.event = \"fault\") || ($.event = \"secret-stale\") || ($.event = \"secret-unavailable\")"
  }

  alarm_defaults = {
    namespace  = local.namespace
    dimensions = {}
    statistic  = "Sum"
    period     = 60
    periods    = 1
    threshold  = 1
    comparison = "GreaterThanOrEqualToThreshold"
    missing    = "notBreaching"
  }

  function_alarms = [
    for name in local.webhooks : {
      "${name}-errors" = {
        description = "${name} crashed or timed out. The API server treats that as a failed call, and ${name == "image-review" ? "defaultAllow of ImagePolicyWebhook" : "the webhook's failurePolicy"} decides."
        namespace   = "AWS/Lambda"
        metric      = "Errors"
        dimensions  = { FunctionName = aws_lambda_function.this[name].function_name }
      }
      "${name}-throttles" = {
        description = "${name} was throttled because it reached its reserved concurrency."
        namespace   = "AWS/Lambda"
        metric      = "Throttles"
        dimensions  = { FunctionName = aws_lambda_function.this[name].function_name }
      }
      "${name}-duration" = {
        description = "${name} latency exceeds half of the ${name == "image-review" ? "API server" : "webhook"} timeout."
        namespace   = "AWS/Lambda"
        metric      = "Duration"
        dimensions  = { FunctionName = aws_lambda_function.this[name].function_name }
        statistic   = "p99"
        periods     = 3
        threshold   = lookup(var.latency_alarm_ms, name, local.defaults[name].latency)
      }
      "${name}-inconclusive" = {
        description = "${name} denied a request because a registry, a key service or a cluster is unavailable."
        metric      = "Inconclusive"
        dimensions  = { Phase = name }
        period      = 300
        threshold   = 3
      }
    }
  ]

  caller_alarms = {
    for name in local.webhooks : "${name}-refused-callers" => {
      description = "Requests to ${name} fail authentication: a cluster has an outdated token or certificate, or the caller is unauthorized."
      metric      = "RefusedCallers"
      dimensions  = { Phase = name }
      period      = 300
      threshold   = 20
    }
  }

  shared_alarms = {
    faults = {
      description = "A variable that the config names is not set or cannot be read, or an internal error occurred outside a review: look for the events start, secret-stale, secret-unavailable and fault."
      metric      = "Faults"
    }
    refused-seals = {
      description = "Seals fail verification: they are forged or replayed, or the functions have different sealing keys. An invalid seal admits nothing."
      metric      = "SealsRefused"
      dimensions  = { Phase = "validate" }
      period      = 300
      threshold   = 5
    }
  }

  bundle_alarms = [
    for name in local.webhooks : {
      "${name}-policy-bundle-age" = {
        description = "${name} has not been able to refresh its policies for longer than policyBundle.maxAgeSeconds: look for \"event\":\"policy-bundle\"."
        metric      = "policyBundleAge"
        dimensions  = { phase = name }
        statistic   = "Maximum"
        period      = 300
        threshold   = local.build.policyBundle.maxAgeSeconds
      }
      "${name}-policy-bundle-faults" = {
        description = "${name} could not load the policy bundle, or rejected it, and keeps its current policies: look for \"event\":\"policy-bundle\"."
        metric      = "policyBundleFaults"
        dimensions  = { phase = name }
        period      = 900
        threshold   = 3
      }
    } if local.build.policyBundle != null
  ]

  api_alarms = [
    for api in aws_apigatewayv2_api.this : {
      api-faults = {
        description = "The API answered with 5xx. For the API server that is no answer, and the webhook's failurePolicy decides."
        namespace   = "AWS/ApiGateway"
        metric      = "5xx"
        dimensions  = { ApiId = api.id }
      }
      # Throttled requests never reach a function, so only this alarm reveals them.
      api-busy = {
        description = "The API has nearly as many calls as throttle_rate lets through. What is above gets no answer, and the webhook's failurePolicy decides."
        namespace   = "AWS/ApiGateway"
        metric      = "Count"
        dimensions  = { ApiId = api.id }
        threshold   = floor(var.throttle_rate * 60 * 80 / 100)
      }
    }
  ]

  # ACM renews a certificate 60 days before it expires. With 21 left, the renewal has failed.
  certificate_alarms = {
    for host in keys(local.domains) : "certificate-${host}" => {
      description = "The TLS certificate of the domain expires soon. After that, every webhook call fails."
      namespace   = "AWS/CertificateManager"
      metric      = "DaysToExpiry"
      dimensions  = { CertificateArn = aws_apigatewayv2_domain_name.this[host].domain_name_configuration[0].certificate_arn }
      statistic   = "Minimum"
      period      = 86400
      threshold   = 21
      comparison  = "LessThanOrEqualToThreshold"
    }
  }

  controller_alarms = [
    for cluster, schedule in local.schedules : {
      for kind, alarm in {
        run      = { is_on = true, metric = "controllerSuccess", periods = 3, text = "No run for ${cluster} has succeeded in three intervals", comparison = "LessThanThreshold", missing = "breaching" }
        drift    = { is_on = schedule.sync, metric = "webhookDrift", periods = 3, text = "The webhooks of ${cluster} keep differing from the policies" }
        policies = { is_on = schedule.sync, metric = "functionsUnhealthy", periods = 3, text = "The functions of ${cluster} are down, or run other policies" }
        findings = { is_on = schedule.audit, metric = "auditFindings", periods = 1, text = "Workloads in ${cluster} fail a policy or could not start again" }
        unknown  = { is_on = schedule.audit, metric = "auditUnknown", periods = 3, text = "Workloads in ${cluster} cannot be checked" }
        } : "controller-${cluster}-${kind}" => merge({
          description = "${alarm.text}: look for \"event\":\"controller\"."
          dimensions  = { cluster = cluster }
          statistic   = "Maximum"
          period      = schedule.intervalMinutes * 60
          missing     = "ignore"
      }, alarm) if alarm.is_on
    } if local.build.metrics
  ]

  alarms = merge(concat(
    local.function_alarms, local.bundle_alarms, local.api_alarms, local.controller_alarms,
    [local.caller_alarms, local.shared_alarms, local.certificate_alarms],
  )...)
}

resource "aws_cloudwatch_log_metric_filter" "this" {
  for_each = {
    for pair in setproduct(local.webhooks, keys(local.filter_patterns)) :
    "${pair[0]}-${pair[1]}" => { function = pair[0], metric = pair[1] }
    # Image reviews carry no seal.
    if !(pair[0] == "image-review" && startswith(pair[1], "Seals"))
  }

  name           = each.value.metric
  log_group_name = aws_cloudwatch_log_group.this[each.value.function].name
  pattern        = "{ ${local.filter_patterns[each.value.metric]} }"

  metric_transformation {
    namespace = local.namespace
    name      = each.value.metric
    value     = "1"
    unit      = "Count"
    # The lines of faults have no phase.
    dimensions = each.value.metric == "Faults" ? null : { Phase = "$.phase" }
  }
}

resource "aws_cloudwatch_metric_alarm" "this" {
  for_each = { for name, alarm in local.alarms : name => merge(local.alarm_defaults, alarm) }

  alarm_name          = "${local.name}-${each.key}"
  alarm_description   = each.value.description
  namespace           = each.value.namespace
  metric_name         = each.value.metric
  dimensions          = each.value.dimensions
  statistic           = each.value.statistic == "p99" ? null : each.value.statistic
  extended_statistic  = each.value.statistic == "p99" ? each.value.statistic : null
  period              = each.value.period
  evaluation_periods  = each.value.periods
  threshold           = each.value.threshold
  comparison_operator = each.value.comparison
  treat_missing_data  = each.value.missing
  alarm_actions       = local.topics
  tags                = var.tags
}

resource "aws_sns_topic" "alarms" {
  count = length(var.alarm_topic_arns) == 0 ? 1 : 0

  name         = "${local.name}-alarms"
  display_name = "Countersign ${var.stage}"
  tags         = var.tags
}

resource "aws_sns_topic_policy" "alarms" {
  count = length(aws_sns_topic.alarms)

  arn = local.topics[0]
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      for statement in [
        { Sid = "Alarms", Effect = "Allow", Principal = { Service = "cloudwatch.amazonaws.com" }, Condition = { StringEquals = { "aws:SourceAccount" = local.account } } },
        # EventBridge passes no condition keys to SNS topics.
        { Sid = "KeyChanges", Effect = "Allow", Principal = { Service = "events.amazonaws.com" } },
        { Sid = "TlsOnly", Effect = "Deny", Principal = "*", Condition = { Bool = { "aws:SecureTransport" = "false" } } },
      ] : merge(statement, { Action = "sns:Publish", Resource = local.topics[0] })
    ]
  })
}

resource "aws_sns_topic_subscription" "email" {
  for_each = var.alarm_emails

  topic_arn = local.topics[0]
  protocol  = "email"
  endpoint  = each.key
}

# This rule needs a CloudTrail trail. An UpdateAlias event names only the alias and its new key.
resource "aws_cloudwatch_event_rule" "key_changes" {
  count = length(var.create_keys) > 0 ? 1 : 0

  name        = "${local.name}-key-changes"
  description = "A Countersign key was disabled or scheduled for deletion, or its permissions changed"
  tags        = var.tags

  event_pattern = jsonencode({
    source      = ["aws.kms"]
    detail-type = ["AWS API Call via CloudTrail"]
    detail = {
      eventName = ["DisableKey", "ScheduleKeyDeletion", "PutKeyPolicy", "UpdateAlias", "DeleteAlias"]
      resources = { ARN = concat([for key in aws_kms_key.this : key.arn], [for alias in aws_kms_alias.this : alias.arn]) }
    }
  })
}

resource "aws_cloudwatch_event_target" "key_changes" {
  count = length(aws_cloudwatch_event_rule.key_changes) * length(local.topics)

  rule = aws_cloudwatch_event_rule.key_changes[0].name
  arn  = local.topics[count.index]
}
