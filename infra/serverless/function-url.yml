# One Function URL per function. This is cheaper, but each has its own host, with no custom domain,
# no client certificates and no rate limit other than concurrency. API servers cannot sign AWS
# requests, so the function authenticates callers, as it always does.
#
# The config's `endpoint` then has one URL per function:
# {mutate: https://…, validate: https://…, imageReview: https://…}
# AWS assigns them on the first deployment and keeps them. Deploy once with any endpoint, copy the
# URLs from `osls info --verbose` into the config, then build and deploy again.
mutate:
  url: true
  events: []

validate:
  url: true
  events: []

imageReview:
  url: true
  events: []
  outputs:
    ImageReviewUrl:
      Description: Put /v1/<cluster>/<token>/image-review behind it.
      Value: !GetAtt ImageReviewLambdaFunctionUrl.FunctionUrl

stack:
  Outputs:
    MutateUrl:
      Description: Put /v1/<cluster>/<token>/ivpol/mutate behind it.
      Value: !GetAtt MutateLambdaFunctionUrl.FunctionUrl
    ValidateUrl:
      Description: Put /v1/<cluster>/<token>/ivpol/validate behind it.
      Value: !GetAtt ValidateLambdaFunctionUrl.FunctionUrl
