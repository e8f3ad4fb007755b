locals {
  has_api       = var.front_door == "http-api"
  api_functions = toset([for name in local.webhooks : name if local.has_api])

  host = try(lower(regex("^https://([a-zA-Z0-9.-]+)/?$", local.build.endpoint)[0]), null)
  # Each domain maps to whether it requires client certificates.
  domains = {
    for host in distinct(compact(concat([local.host], local.build.mtlsHosts))) :
    host => host != local.host if local.has_api
  }

  all_routes = merge(
    {
      for route in setproduct(["ivpol", "nivpol"], ["mutate", "validate"], ["", "/{proxy+}"]) :
      "POST /v1/{cluster}/{token}/${route[0]}/${route[1]}${route[2]}" => route[1]
    },
    {
      for route in setproduct(["mpol", "nmpol"], ["", "/{proxy+}"]) :
      "POST /v1/{cluster}/{token}/${route[0]}/mutate${route[1]}" => "mutate"
    },
    {
      for route in setproduct(["vpol", "nvpol"], ["", "/{proxy+}"]) :
      "POST /v1/{cluster}/{token}/${route[0]}/validate${route[1]}" => "validate"
    },
    {
      "POST /v1/{cluster}/{token}/image-review" = "image-review"
      "GET /livez"                              = "validate"
      "GET /readyz"                             = "validate"
    },
  )
}

resource "aws_apigatewayv2_api" "this" {
  count = local.has_api ? 1 : 0

  name          = local.name
  protocol_type = "HTTP"
  tags          = var.tags

  # The default endpoint would bypass mutual TLS.
  disable_execute_api_endpoint = true
}

resource "aws_apigatewayv2_integration" "this" {
  for_each = local.api_functions

  api_id                 = aws_apigatewayv2_api.this[0].id
  integration_type       = "AWS_PROXY"
  integration_method     = "POST"
  integration_uri        = aws_lambda_alias.live[each.key].invoke_arn
  payload_format_version = "2.0"
}

resource "aws_apigatewayv2_route" "this" {
  for_each = { for route, name in local.all_routes : route => name if contains(local.api_functions, name) }

  api_id    = aws_apigatewayv2_api.this[0].id
  route_key = each.key
  target    = "integrations/${aws_apigatewayv2_integration.this[each.value].id}"
}

resource "aws_lambda_permission" "api" {
  for_each = local.api_functions

  statement_id  = "api"
  function_name = aws_lambda_alias.live[each.key].function_name
  qualifier     = aws_lambda_alias.live[each.key].name
  principal     = "apigateway.amazonaws.com"
  action        = "lambda:InvokeFunction"
  source_arn    = "${aws_apigatewayv2_api.this[0].execution_arn}/*"

  depends_on = [
    aws_lambda_function_url.this,
    aws_lambda_permission.url,
    aws_lambda_permission.invoke_by_url,
  ]
}

# The stage has no access log, because paths contain the clusters' tokens.
resource "aws_apigatewayv2_stage" "this" {
  count = local.has_api ? 1 : 0

  api_id      = aws_apigatewayv2_api.this[0].id
  name        = "$default"
  auto_deploy = true
  tags        = var.tags

  default_route_settings {
    detailed_metrics_enabled = true
    throttling_rate_limit    = var.throttle_rate
    throttling_burst_limit   = var.throttle_burst
  }
}

resource "aws_apigatewayv2_domain_name" "this" { # Clusters call this domain. See "Give up a URL or a key" in docs/guides/terraform.md.
  for_each = local.domains

  domain_name = each.key
  tags        = var.tags

  domain_name_configuration {
    certificate_arn = each.value ? try(coalesce(var.mtls.certificate_arn), var.certificate_arn) : var.certificate_arn
    endpoint_type   = "REGIONAL"
    security_policy = "TLS_1_2"

    ownership_verification_certificate_arn = each.value ? var.mtls_ownership_certificate_arn : null
  }

  dynamic "mutual_tls_authentication" {
    for_each = [for mtls in var.mtls[*] : mtls if each.value]

    content {
      truststore_uri     = mutual_tls_authentication.value.truststore_uri
      truststore_version = mutual_tls_authentication.value.truststore_version
    }
  }

  # A missing certificate is then reported by the check, which says what to do.
  depends_on = [terraform_data.checks]

  lifecycle {
    prevent_destroy = true
  }
}

resource "aws_apigatewayv2_api_mapping" "this" {
  for_each = local.domains

  api_id      = aws_apigatewayv2_api.this[0].id
  domain_name = aws_apigatewayv2_domain_name.this[each.key].id
  stage       = aws_apigatewayv2_stage.this[0].id
}
