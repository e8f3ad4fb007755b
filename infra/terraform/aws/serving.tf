# `countersign deploy` writes this file in order to check the new versions before they get traffic, and
# leaves it beside a build that has not passed. Without the file, the aliases move.
# docs/reference/formats.md has its format.
locals {
  serving_file = "${var.build_dir}/terraform/serving.json"
  serving_text = fileexists(local.serving_file) ? file(local.serving_file) : "{}"
  serving = {
    for name in local.functions :
    name => try(jsondecode(local.serving_text)["${local.region}/${local.name}-${name}"], {})
  }

  new_statements = { for name, policy in local.function_policies : name => jsondecode(policy).Statement }

  # All versions share one role, so it keeps the rights that only the serving version needs.
  serving_statements = {
    for name in local.functions : name => [
      for index, old in try(local.serving[name].statements, []) : merge(old, {
        Sid = "Serving${index}"
        Resource = setsubtract(flatten([old.Resource]), flatten([
          for new in local.new_statements[name] : new.Resource
          if jsonencode([new.Effect, new.Action, try(new.Condition, null)]) == jsonencode([old.Effect, flatten([old.Action]), try(old.Condition, null)])
        ]))
      })
    ]
  }

  role_policies = {
    for name in local.functions : name => jsonencode({
      Version   = "2012-10-17"
      Statement = concat(local.new_statements[name], [for old in local.serving_statements[name] : old if length(old.Resource) > 0])
    })
  }
}

# Another deployment may have moved an alias since the file was written, and this plan would then move it
# back. Each alias is read after its refresh, so no move is missed. With a direct reference in the place
# of this local value, a pending change would put the reading off until after the apply.
locals {
  aliases = { for name, alias in aws_lambda_alias.live : name => { function = alias.function_name, name = alias.name } }
  moved_aliases = [
    for name, alias in data.aws_lambda_alias.serving : "${alias.function_name}:${alias.function_version}"
    if alias.function_version != local.serving[name].version
  ]
}

data "aws_lambda_alias" "serving" {
  for_each = toset([for name, entry in local.serving : name if can(entry.version)])

  function_name = local.aliases[each.key].function
  name          = local.aliases[each.key].name
}
