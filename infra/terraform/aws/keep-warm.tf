locals {
  pinged = toset([for name in local.webhooks : name if var.keep_warm])
}

# A rule needs no role, unlike the controller's schedules. Each ping reads ahead for this interval.
resource "aws_cloudwatch_event_rule" "ping" {
  count = var.keep_warm ? 1 : 0

  name                = "${local.name}-ping"
  description         = "Keeps one instance of each Countersign function warm"
  schedule_expression = "rate(5 minutes)"
  tags                = var.tags
}

resource "aws_lambda_permission" "ping" {
  for_each = local.pinged

  statement_id  = "ping"
  function_name = aws_lambda_alias.live[each.key].function_name
  qualifier     = aws_lambda_alias.live[each.key].name
  principal     = "events.amazonaws.com"
  action        = "lambda:InvokeFunction"
  source_arn    = aws_cloudwatch_event_rule.ping[0].arn

  depends_on = [
    aws_lambda_function_url.this,
    aws_lambda_permission.url,
    aws_lambda_permission.invoke_by_url,
    aws_lambda_permission.api,
  ]
}

# Neither Lambda nor EventBridge repeats a ping that fails, because the next ping is the retry.
resource "aws_lambda_function_event_invoke_config" "ping" {
  for_each = local.pinged

  function_name                = aws_lambda_alias.live[each.key].function_name
  qualifier                    = aws_lambda_alias.live[each.key].name
  maximum_retry_attempts       = 0
  maximum_event_age_in_seconds = 60

  depends_on = [
    aws_lambda_function_url.this,
    aws_lambda_permission.url,
    aws_lambda_permission.invoke_by_url,
    aws_lambda_permission.api,
    aws_lambda_permission.ping,
  ]
}

resource "aws_cloudwatch_event_target" "ping" {
  for_each = local.pinged

  rule      = aws_cloudwatch_event_rule.ping[0].name
  target_id = each.key
  arn       = aws_lambda_alias.live[each.key].arn
  input     = jsonencode({ countersign = "ping" })

  retry_policy {
    maximum_retry_attempts       = 0
    maximum_event_age_in_seconds = 60
  }

  depends_on = [aws_lambda_permission.ping, aws_lambda_function_event_invoke_config.ping]
}
