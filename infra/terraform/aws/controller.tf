locals {
  schedules   = { for schedule in local.build.schedules : schedule.cluster => schedule }
  controllers = setintersection(local.functions, ["controller"])

  scheduler_policies = {
    for name in local.controllers : "scheduler" => jsonencode({
      Version = "2012-10-17"
      Statement = [{
        Effect   = "Allow"
        Action   = ["lambda:InvokeFunction"]
        Resource = ["arn:${local.partition}:lambda:${local.region}:${local.account}:function:${local.name}-${name}:live"]
      }]
    })
  }
}

resource "aws_lambda_function_event_invoke_config" "controller" {
  for_each = local.controllers

  function_name = aws_lambda_alias.live[each.key].function_name
  qualifier     = aws_lambda_alias.live[each.key].name
  # The next run is the retry.
  maximum_retry_attempts = 0
}

resource "aws_iam_role" "scheduler" {
  for_each = setsubtract(keys(local.scheduler_policies), keys(var.role_arns))

  name                 = "${local.name}-${local.region}-${each.key}"
  permissions_boundary = var.permissions_boundary
  tags                 = var.tags

  assume_role_policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Principal = { Service = "scheduler.amazonaws.com" }
      Action    = "sts:AssumeRole"
      Condition = { StringEquals = { "aws:SourceAccount" = local.account } }
    }]
  })
}

resource "aws_iam_role_policy" "scheduler" {
  for_each = aws_iam_role.scheduler

  name   = "countersign"
  role   = each.value.name
  policy = local.scheduler_policies[each.key]
}

resource "aws_scheduler_schedule" "controller" {
  for_each = local.schedules

  # A name has at most 64 characters, so the hash keeps long cluster names apart.
  name                = "${substr("${local.name}-${each.key}", 0, 55)}-${substr(sha256(each.key), 0, 8)}"
  schedule_expression = "rate(${each.value.intervalMinutes} minute${each.value.intervalMinutes == 1 ? "" : "s"})"

  flexible_time_window {
    mode = "OFF"
  }

  target {
    arn      = aws_lambda_alias.live["controller"].arn
    role_arn = local.role_arns["scheduler"]
    input    = jsonencode({ cluster = each.key })
  }

  # Lambda would otherwise repeat a first run that fails.
  depends_on = [aws_lambda_function_event_invoke_config.controller]
}
