locals {
  permissions     = flatten([for needs in local.build.functions : needs.permissions])
  unused_purposes = setsubtract(keys(var.permission_resources), local.permissions[*].purpose)

  # KMS can take five minutes to honour a new alias, so the module's own keys are also granted by ARN.
  own_key_permissions = {
    for name, needs in local.build.functions : name => flatten([
      for permission in needs.permissions : [
        for kind, alias in aws_kms_alias.this : {
          purpose    = permission.purpose
          actions    = permission.actions
          conditions = permission.conditions
          resources  = [aws_kms_key.this[kind].arn]
        } if contains(try(permission.aliases, []), alias.name)
      ]
      if length(setintersection(permission.resources, local.own_keys)) > 0 && !contains(keys(var.permission_resources), permission.purpose)
    ])
  }

  build_statements = {
    for name, needs in local.build.functions : name => [
      for permission in concat(needs.permissions, local.own_key_permissions[name]) : {
        Effect   = "Allow"
        Action   = permission.actions
        Resource = try(var.permission_resources[permission.purpose], permission.resources)
        Condition = {
          for test, conditions in {
            for condition in concat(permission.conditions, [
              for aliases in try([permission.aliases], []) :
              { test = "ForAnyValue:StringEquals", variable = "kms:ResourceAliases", values = aliases }
              if !contains(keys(var.permission_resources), permission.purpose)
            ]) : condition.test => condition...
          } : test => { for condition in conditions : condition.variable => condition.values }
        }
      }
    ]
  }

  network_actions = [
    "ec2:AssignPrivateIpAddresses", "ec2:CreateNetworkInterface", "ec2:DeleteNetworkInterface",
    "ec2:DescribeNetworkInterfaces", "ec2:DescribeSubnets", "ec2:UnassignPrivateIpAddresses",
  ]

  # Neither X-Ray nor Lambda's network interfaces can be limited to resources.
  platform_statements = {
    for name in local.functions : name => concat(
      [{
        Effect   = "Allow"
        Action   = ["logs:CreateLogStream", "logs:PutLogEvents"]
        Resource = ["arn:${local.partition}:logs:${local.region}:${local.account}:log-group:${aws_cloudwatch_log_group.this[name].name}:*"]
      }],
      [
        for mode in [var.tracing] :
        { Effect = "Allow", Action = ["xray:PutTraceSegments", "xray:PutTelemetryRecords"], Resource = ["*"] }
        if mode == "Active"
      ],
      [for vpc in var.vpc[*] : { Effect = "Allow", Action = local.network_actions, Resource = ["*"] }],
      # Lambda manages the interfaces with this role. Only calls of the function's code have this key.
      [
        for vpc in var.vpc[*] : {
          Effect    = "Deny"
          Action    = local.network_actions
          Resource  = ["*"]
          Condition = { ArnLike = { "lambda:SourceFunctionArn" = ["arn:*:lambda:*:*:function:*"] } }
        }
      ],
    )
  }

  function_policies = {
    for name in local.functions : name => replace(replace(replace(
      jsonencode({
        Version = "2012-10-17"
        Statement = [
          for statement in concat(local.platform_statements[name], local.build_statements[name]) :
          { for key, value in statement : key => value if value != {} }
        ]
      }),
    "$${AWS::Partition}", local.partition), "$${AWS::Region}", local.region), "$${AWS::AccountId}", local.account)
  }

  role_arns = merge(
    { for name, role in aws_iam_role.function : name => role.arn },
    { for role in aws_iam_role.scheduler : "scheduler" => role.arn },
    var.role_arns,
  )
}

resource "aws_iam_role" "function" {
  for_each = setsubtract(local.functions, keys(var.role_arns))

  # Roles are global, and a stage may be deployed to several regions.
  name                 = "${local.name}-${local.region}-${each.key}"
  permissions_boundary = var.permissions_boundary
  tags                 = var.tags

  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Principal = { Service = "lambda.amazonaws.com" }, Action = "sts:AssumeRole" }]
  })
}

resource "aws_iam_role_policy" "function" {
  for_each = aws_iam_role.function

  name   = "countersign"
  role   = each.value.name
  policy = local.role_policies[each.key]
}
