# The HTTP API: routes for both policy kinds and for image reviews, on one domain that requires a
# token and one that also requires a client certificate.
mutate:
  url: false
  events:
    - httpApi: POST /v1/{cluster}/{token}/ivpol/mutate
    - httpApi: POST /v1/{cluster}/{token}/ivpol/mutate/{proxy+}
    - httpApi: POST /v1/{cluster}/{token}/nivpol/mutate
    - httpApi: POST /v1/{cluster}/{token}/nivpol/mutate/{proxy+}

validate:
  url: false
  events:
    - httpApi: POST /v1/{cluster}/{token}/ivpol/validate
    - httpApi: POST /v1/{cluster}/{token}/ivpol/validate/{proxy+}
    - httpApi: POST /v1/{cluster}/{token}/nivpol/validate
    - httpApi: POST /v1/{cluster}/{token}/nivpol/validate/{proxy+}
    - httpApi: GET /livez
    - httpApi: GET /readyz

imageReview:
  url: false
  events:
    - httpApi: POST /v1/{cluster}/{token}/image-review
  outputs: {}

stack:
  Conditions:
    HasMtls: !Not [!Equals ["${param:mtlsDomain}", ""]]
    PinsTruststore: !Not [!Equals ["${param:truststoreVersion}", ""]]

  Resources:
    TokenDomain:
      Type: AWS::ApiGatewayV2::DomainName
      Properties:
        # The host of https://host.
        DomainName: !Select [2, !Split ["/", "${file(infra/serverless/domain.cjs):endpoint}"]]
        DomainNameConfigurations:
          - CertificateArn: ${param:certificateArn}
            EndpointType: REGIONAL
            SecurityPolicy: TLS_1_2
    TokenMapping:
      Type: AWS::ApiGatewayV2::ApiMapping
      Properties:
        ApiId: !Ref HttpApi
        DomainName: !Ref TokenDomain
        Stage: !Ref HttpApiStage

    MtlsDomain:
      Type: AWS::ApiGatewayV2::DomainName
      Condition: HasMtls
      Properties:
        DomainName: ${param:mtlsDomain}
        DomainNameConfigurations:
          - CertificateArn: ${param:mtlsCertificateArn}
            EndpointType: REGIONAL
            SecurityPolicy: TLS_1_2
        MutualTlsAuthentication:
          TruststoreUri: ${param:truststoreUri}
          TruststoreVersion: !If [PinsTruststore, "${param:truststoreVersion}", !Ref AWS::NoValue]
    MtlsMapping:
      Type: AWS::ApiGatewayV2::ApiMapping
      Condition: HasMtls
      Properties:
        ApiId: !Ref HttpApi
        DomainName: !Ref MtlsDomain
        Stage: !Ref HttpApiStage

    ApiFaultsAlarm:
      Type: AWS::CloudWatch::Alarm
      Properties:
        AlarmDescription: The API answered with 5xx. For the API server that is no answer, and the webhook's failurePolicy decides.
        Namespace: AWS/ApiGateway
        MetricName: 5xx
        Dimensions:
          - { Name: ApiId, Value: !Ref HttpApi }
        Statistic: Sum
        Period: 60
        EvaluationPeriods: 1
        Threshold: 1
        ComparisonOperator: GreaterThanOrEqualToThreshold
        TreatMissingData: notBreaching
        AlarmActions: ["${param:alarmTopicArn}"]

    # Throttled requests never reach a function, so only this alarm reveals them.
    ApiBusyAlarm:
      Type: AWS::CloudWatch::Alarm
      Properties:
        AlarmDescription: >-
          The API has nearly as many calls as throttleRate lets through. What is above gets no answer, and the webhook's failurePolicy decides.
        Namespace: AWS/ApiGateway
        MetricName: Count
        Dimensions:
          - { Name: ApiId, Value: !Ref HttpApi }
        Statistic: Sum
        Period: 60
        EvaluationPeriods: 1
        Threshold: ${self:custom.checked.busyMinute}
        ComparisonOperator: GreaterThanOrEqualToThreshold
        TreatMissingData: notBreaching
        AlarmActions: ["${param:alarmTopicArn}"]

  Outputs:
    TokenDomainTarget:
      Description: What the token-only domain is a CNAME or alias of.
      Value: !GetAtt TokenDomain.RegionalDomainName
    MtlsDomainTarget:
      Description: What the domain with client certificates is a CNAME or alias of.
      Condition: HasMtls
      Value: !GetAtt MtlsDomain.RegionalDomainName

  extensions:
    HttpApiStage:
      Properties:
        DefaultRouteSettings:
          DetailedMetricsEnabled: true
          ThrottlingBurstLimit: ${param:throttleBurst}
          ThrottlingRateLimit: ${param:throttleRate}
