variable "build_dir" {
  description = "The output folder of `countersign build`."
  type        = string
  default     = "dist"
  nullable    = false

  validation {
    condition     = fileexists("${var.build_dir}/requirements.json")
    error_message = "${var.build_dir}/requirements.json does not exist. Run `countersign build --out ${var.build_dir}` first."
  }
}

variable "stage" {
  description = "Names the resources `countersign-STAGE-…` and the metrics `Countersign/STAGE`."
  type        = string
  default     = "prod"
  nullable    = false

  validation {
    condition     = can(regex("^[a-zA-Z0-9-]{1,24}$", var.stage))
    error_message = "Expected up to 24 letters, digits and hyphens, so that the roles' names fit IAM's limit."
  }
}

variable "front_door" {
  description = "`http-api` for an API at the config's `endpoint`, or `function-url` for URLs without a domain, client certificates or throttling."
  type        = string
  default     = "http-api"
  nullable    = false

  validation {
    condition     = contains(["http-api", "function-url"], var.front_door)
    error_message = "Expected http-api or function-url."
  }
}

variable "certificate_arn" {
  description = "The ACM certificate of the HTTP API's domain, in the same region."
  type        = string
  default     = null
}

variable "mtls" {
  description = "For clusters with `mtls`: the client CAs as `s3://BUCKET/KEY`, that object's version, and the certificate of their domain if it is not `certificate_arn`."
  type = object({
    truststore_uri     = string
    truststore_version = optional(string)
    certificate_arn    = optional(string)
  })
  default = null
}

variable "mtls_ownership_certificate_arn" {
  description = "If the certificate of the `mtls` domain is imported or from a private CA: a public one that ACM has issued for that domain, which proves that the domain is yours."
  type        = string
  default     = null
}

variable "throttle_rate" {
  description = "The HTTP API's limit in calls per second, for all clusters together."
  type        = number
  default     = 200
  nullable    = false

  validation {
    condition     = var.throttle_rate >= 1
    error_message = "Expected at least 1. With 0, the API refuses every call."
  }
}

variable "throttle_burst" {
  description = "The HTTP API's burst limit, in calls."
  type        = number
  default     = 400
  nullable    = false

  validation {
    condition     = var.throttle_burst >= 1
    error_message = "Expected at least 1. With 0, the API refuses every call."
  }
}

variable "create_keys" {
  description = "The KMS keys to create: any of `sealing`, `signing` and `policy`. Other keys that the config names must exist."
  type        = set(string)
  default     = ["sealing"]
  nullable    = false

  validation {
    condition     = length(setsubtract(var.create_keys, ["sealing", "signing", "policy"])) == 0
    error_message = "Expected any of sealing, signing and policy."
  }
}

variable "key_readers" {
  description = "Other AWS accounts that may read the created signing key."
  type        = list(string)
  default     = []
  nullable    = false
}

variable "environment" {
  description = "Environment variables that are not secret, because they are stored in the state. One that the build names goes only to the functions that need it."
  type        = map(string)
  default     = {}
  nullable    = false
}

variable "memory_size" {
  description = "Memory of each function in MB. 1769 gives a full vCPU."
  type        = number
  default     = 1024
  nullable    = false
}

variable "timeouts" {
  description = "Seconds, by function. By default 15 for `mutate` and `image-review`, 10 for `validate` and 600 for `controller`, or 5 more than the caller waits."
  type        = map(number)
  default     = {}
  nullable    = false

  validation {
    condition     = length(setsubtract(keys(var.timeouts), ["mutate", "validate", "image-review", "controller"])) == 0
    error_message = "Expected the keys mutate, validate, image-review or controller."
  }
}

variable "reserved_concurrency" {
  description = "Reserved executions of `mutate`, `validate` and `image-review`, by function. By default 50 each; -1 reserves none."
  type        = map(number)
  default     = {}
  nullable    = false

  validation {
    condition     = length(setsubtract(keys(var.reserved_concurrency), ["mutate", "validate", "image-review"])) == 0
    error_message = "Expected the keys mutate, validate or image-review."
  }

  validation {
    condition     = !contains(values(var.reserved_concurrency), 0)
    error_message = "With 0, the function never runs, and webhooks that fail open admit everything. Use -1 to reserve none."
  }
}

variable "keep_warm" {
  description = "Whether a ping every five minutes keeps one instance of `mutate`, `validate` and `image-review` warm, with its keys and logins."
  type        = bool
  default     = false
  nullable    = false
}

variable "provisioned_concurrency" {
  description = "Instances of `mutate`, `validate` and `image-review` that are always warm."
  type        = number
  default     = 0
  nullable    = false

  validation {
    condition     = var.provisioned_concurrency >= 0
    error_message = "Expected 0 or more."
  }
}

variable "tracing" {
  description = "`PassThrough`, or `Active` for X-Ray."
  type        = string
  default     = "PassThrough"
  nullable    = false

  validation {
    condition     = contains(["PassThrough", "Active"], var.tracing)
    error_message = "Expected PassThrough or Active."
  }
}

variable "vpc" {
  description = "Runs the functions in a VPC. Its subnets must reach the registries and AWS's APIs."
  type = object({
    subnet_ids         = list(string)
    security_group_ids = list(string)
  })
  default = null
}

variable "permission_resources" {
  description = "ARNs that replace those of the build's permissions, by `purpose` in `requirements.json`, such as `signing-keys` or `registry-read`."
  type        = map(list(string))
  default     = {}
  nullable    = false

  validation {
    condition     = alltrue([for arns in values(var.permission_resources) : length(arns) > 0])
    error_message = "Expected at least one ARN for each purpose."
  }

  validation {
    condition     = !anytrue([for arn in flatten(values(var.permission_resources)) : can(regex("^arn:[^:]+:kms:.*:alias/", arn))])
    error_message = "Expected the ARNs of keys. IAM does not follow aliases."
  }
}

variable "permissions_boundary" {
  description = "The ARN of the permissions boundary of the created roles."
  type        = string
  default     = null
}

variable "role_arns" {
  description = "Existing roles, by function, and `scheduler` for the controller's schedules. Give them the output `role_policies`."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition     = length(setsubtract(keys(var.role_arns), ["mutate", "validate", "image-review", "controller", "scheduler"])) == 0
    error_message = "Expected the keys mutate, validate, image-review, controller or scheduler."
  }
}

variable "log_retention_days" {
  description = "How long the functions' logs are kept."
  type        = number
  default     = 30
  nullable    = false
}

variable "alarm_topic_arns" {
  description = "Existing SNS topics for the alarms. Without any, one is created."
  type        = list(string)
  default     = []
  nullable    = false
}

variable "alarm_emails" {
  description = "Addresses to subscribe to the created topic, or to the first given one."
  type        = set(string)
  default     = []
  nullable    = false
}

variable "latency_alarm_ms" {
  description = "The p99 latency that raises an alarm, by function. By default 5000 for `mutate` and `image-review`, and 2500 for `validate`."
  type        = map(number)
  default     = {}
  nullable    = false

  validation {
    condition     = length(setsubtract(keys(var.latency_alarm_ms), ["mutate", "validate", "image-review"])) == 0
    error_message = "Expected the keys mutate, validate or image-review."
  }
}

variable "tags" {
  description = "Tags for all resources."
  type        = map(string)
  default     = {}
  nullable    = false
}
