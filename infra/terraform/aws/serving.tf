# `countersign deploy` writes this file for one apply, in order to check the new versions before they
# get traffic. Without the file, the aliases move. docs/reference/formats.md has its format.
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
