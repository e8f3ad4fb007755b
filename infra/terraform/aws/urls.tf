locals {
  url_functions = toset([for name in local.webhooks : name if var.front_door == "function-url"])
}

# API servers cannot sign AWS requests, so the functions authenticate their callers themselves.
# A plan that prevent_destroy stops prints the next line, with its comment.
resource "aws_lambda_function_url" "this" { # Clusters call this URL. See "Give up a URL or a key" in docs/guides/terraform.md.
  for_each = local.url_functions

  function_name      = aws_lambda_alias.live[each.key].function_name
  qualifier          = aws_lambda_alias.live[each.key].name
  authorization_type = "NONE"

  lifecycle {
    prevent_destroy = true
    # AWS deletes the URL with its function or alias, which a plan would not show otherwise.
    replace_triggered_by = [aws_lambda_function.this[each.key].arn, aws_lambda_alias.live[each.key].arn]
  }
}

# A public URL needs both permissions. The provider adds them once, but would not notice their loss.
resource "aws_lambda_permission" "url" {
  for_each = local.url_functions

  statement_id           = "url"
  function_name          = aws_lambda_function_url.this[each.key].function_name
  qualifier              = aws_lambda_function_url.this[each.key].qualifier
  principal              = "*"
  action                 = "lambda:InvokeFunctionUrl"
  function_url_auth_type = "NONE"
}

resource "aws_lambda_permission" "invoke_by_url" {
  for_each = local.url_functions

  statement_id             = "invoke-by-url"
  function_name            = aws_lambda_function_url.this[each.key].function_name
  qualifier                = aws_lambda_function_url.this[each.key].qualifier
  principal                = "*"
  action                   = "lambda:InvokeFunction"
  invoked_via_function_url = true

  depends_on = [aws_lambda_permission.url]
}
